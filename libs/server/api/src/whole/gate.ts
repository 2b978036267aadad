/**
 * Which whole Calls go the direct way. It is made for the many: whatever needs a second look is opened, and
 * answered where all is known of learners, imports, tokens on their way and what metadata may ask for.
 */
import type { DecodeError } from '@conclave/wire';
import { mayBegin } from '../admission.js';
import type { SharedHead } from './direct-call.js';

/** For each Call, since it may change between two. Whoever must wait, or is refused, is opened. */
export function goesDirectly({ api, head, row }: SharedHead, timeoutMs: number | null): boolean {
  const { access, replica } = api;
  if (replica.isLearner || replica.machine.importPhase !== 'none') return false;
  if (timeoutMs !== null && timeoutMs <= 0) return false;
  return (!access.isOn && !access.isLoading) || mayBegin(api, row, head);
}

export function unreadable(error: DecodeError): string {
  return `grpc: error unmarshalling request: ${error.message}`;
}

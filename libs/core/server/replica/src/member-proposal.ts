import { type Caller, ROOT } from '@conclave/auth';
import type { Proposal } from './types.js';

/** Internal proposals run as root, a user that exists whenever authentication is enabled. */
const INTERNAL_CALLER: Caller = Object.freeze({ username: ROOT, revision: 0 });

/** Builds a proposal that the member makes itself, outside any session. */
export function proposal(field: number, body: Uint8Array): Proposal {
  return { field, body, session: 0n, sequence: 0, lowestUnanswered: 0, caller: INTERNAL_CALLER };
}

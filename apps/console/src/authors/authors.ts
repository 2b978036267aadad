/** Fetches and describes the authors of changes to a key. */
import type { Client } from '@conclave/sdk';
import {
  type Author,
  type AuthorsRequest,
  type AuthorsResponse,
  InsightService,
} from '@conclave/wire';

export type ChangeTone = 'good' | 'bad' | 'quiet';

/** Returns `created`, `changed`, `deleted` or `expired`, with the tone of its tag. */
export function describeChange({
  deleted,
  version,
  method,
}: Author): readonly [word: string, tone: ChangeTone] {
  if (deleted) return [method === 'LeaseExpire' ? 'expired' : 'deleted', 'bad'];
  return version === 1 ? ['created', 'good'] : ['changed', 'quiet'];
}

/** Returns '' if the author is unknown. */
export function authorName({ user, method, timeMs }: Author): string {
  if (method === 'LeaseExpire') return 'lease expiry';
  if (user !== '') return user;
  return timeMs === 0 ? '' : 'anonymous';
}

/** `10.0.0.7 via gateway g1` */
export function authorAddress({ address, gateway }: Author): string {
  const parts = [address, gateway === '' ? '' : `via gateway ${gateway}`];
  return parts.filter((part) => part !== '').join(' ');
}

// Fetches the authors of changes to a key.

/**
 * Retries once if a member did not respond in time, because only the member that served a write has
 * the client's address.
 */
export async function fetchAuthors(
  client: Pick<Client, 'request'>,
  request: Partial<AuthorsRequest>,
): Promise<AuthorsResponse> {
  const response = await client.request(InsightService.authors, request);
  return response.partial ? client.request(InsightService.authors, request) : response;
}

/** Sends one request to every member, and reports which members did not contribute. */
import { escapeText, hexId } from '@conclave/base';
import type { ClientError } from '@conclave/sdk';
import type { Member } from '@conclave/wire';

export interface MemberResponses<T> {
  readonly responses: readonly { readonly name: string; readonly response: T }[];
  /** Names the members that did not respond or run an older release. Empty if there are none. */
  readonly gaps: string;
}

export const REQUEST_TIMEOUT_MS = 4_000;

/** Rejects only if no member responds. Members that have never started are skipped. */
export async function requestFromMembers<T>(
  members: readonly Member[],
  request: (memberID: bigint) => Promise<T>,
): Promise<MemberResponses<T>> {
  const started = members.filter(({ clientURLs }) => clientURLs.length > 0);
  const results = await Promise.allSettled(started.map(({ ID }) => request(ID)));
  const responses: { name: string; response: T }[] = [];
  const failures: { name: string; error: ClientError }[] = [];
  for (const [i, result] of results.entries()) {
    const member = started[i] as Member;
    const name = escapeText(member.name) || hexId(member.ID);
    if (result.status === 'fulfilled') responses.push({ name, response: result.value });
    else failures.push({ name, error: result.reason as ClientError });
  }
  const older = failures.filter(({ error }) => error.code === 'unimplemented');
  const silent = failures.filter(({ error }) => error.code !== 'unimplemented');
  const cause =
    silent.find(({ error }) => error.code === 'permission-denied') ?? older[0] ?? silent[0];
  if (responses.length === 0 && cause !== undefined) throw cause.error;
  const list = (label: string, of: typeof failures): string =>
    of.length === 0 ? '' : `${label} ${of.map(({ name }) => name).join(', ')}. `;
  const gaps =
    list('No response from', silent) + list('Not reported by the older release on', older);
  return { responses, gaps: gaps.trimEnd() };
}

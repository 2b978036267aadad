/** Revocations are only ever added, so their copies can be merged in any order (ADR 44). */
import type { Revocations } from './generated/index.js';

/** The limit on the encoded revocations of a cluster. */
export const REVOCATIONS_BYTES_MAX = 512 * 1024;

/** A member's copy in its data directory, which a restore leaves in place. */
export const REVOCATIONS_FILE = 'revocations.json';

/** The start of an error message, on which `conclavectl` matches. */
export const CERTIFICATE_IN_USE = 'conclave: a member or gateway still uses the certificate';

/** A member's report for the checks that precede a revocation. */
export interface MemberSurvey {
  readonly id: bigint;
  /** Its clock, relative to that of the member that requested the report. */
  readonly aheadMs: number;
  /** Of its own certificates, and of those on its open peer connections. */
  readonly serials: readonly string[];
  /** Of its own certificates. */
  readonly ownSerials: readonly string[];
  /** Why authentication must not be enabled now. */
  readonly authObstacle?: string | undefined;
}

export const NO_REVOCATIONS: Revocations = { serials: [], users: [] };

/** Returns `known` itself if `added` has nothing new. Neither argument is modified. */
export function mergeRevocations(known: Revocations, added: Revocations): Revocations {
  const serials = new Set([...known.serials, ...added.serials]);
  const users = new Map(known.users.map((user) => [user.name, user]));
  let isChanged = serials.size > known.serials.length;
  for (const user of added.users) {
    if (user.untilMs <= (users.get(user.name)?.untilMs ?? 0)) continue;
    users.set(user.name, user);
    isChanged = true;
  }
  return isChanged ? { serials: [...serials], users: [...users.values()] } : known;
}

/** An empty name is invalid, because it would match the certificates of servers. */
export function areValidRevocations({ serials, users }: Revocations): boolean {
  return (
    serials.every((serial) => /^(0|[1-9a-f][\da-f]{0,63})$/.test(serial)) &&
    users.every(({ name }) => name !== '')
  );
}

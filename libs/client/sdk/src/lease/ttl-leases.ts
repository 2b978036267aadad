/**
 * The leases behind `put(key, value, { ttl })`. The protocol has no TTL for a key, so the client grants a
 * lease that it never renews and attaches the key to it. Puts of one transaction that have the same TTL
 * share a lease, and therefore expire in one revision.
 */
import { LeaseService } from '@conclave/wire';
import type { Caller } from '../calls/caller.js';
import type { RequestOptions } from '../calls/request-options.js';
import { ClientError } from '../client-error.js';
import { revokeLease } from './lease.js';

/** Lease ids by TTL in seconds. */
export type LeasesByTtl = ReadonlyMap<number, bigint>;

export const NO_LEASES: LeasesByTtl = new Map();

/**
 * Grants a lease for each TTL, calls `write`, and revokes the leases that no key was attached to.
 * `usedTtls` returns the TTLs that a successful write has used. `options.timeoutMs` covers all requests.
 */
export async function withTtlLeases<R>(
  caller: Caller,
  ttls: readonly number[],
  options: RequestOptions,
  write: (leases: LeasesByTtl, options: RequestOptions) => Promise<R>,
  usedTtls: (response: R) => readonly number[] = () => ttls,
): Promise<R> {
  const deadline = performance.now() + (options.timeoutMs ?? caller.settings.timeoutMs);
  const remaining = (): RequestOptions => ({
    ...options,
    timeoutMs: Math.max(1, deadline - performance.now()),
  });
  const leases = new Map<number, bigint>();
  let used: readonly number[] = [];
  try {
    for (const ttl of new Set(ttls)) {
      const request = { TTL: ttl, ID: 0n };
      const granted = await caller.call(LeaseService.leaseGrant, request, remaining(), {
        isRepeatable: true,
      });
      leases.set(ttl, granted.ID);
    }
    // Revoking a lease deletes its keys, so keep them all unless the outcome is known.
    used = ttls;
    const response = await write(leases, remaining());
    used = usedTtls(response);
    return response;
  } catch (error) {
    if (error instanceof ClientError && isRejection(error)) used = [];
    throw error;
  } finally {
    for (const [ttl, id] of leases) {
      // If this fails, the empty lease expires by itself.
      if (!used.includes(ttl)) revokeLease(caller, id).catch(() => {});
    }
  }
}

/** True if a server rejected the request without applying it. */
function isRejection({ code, outcomeUnknown }: ClientError): boolean {
  return !outcomeUnknown && (code === 'permission-denied' || code === 'invalid-argument');
}

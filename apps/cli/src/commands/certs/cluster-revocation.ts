/** The requests of `certs revoke`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import { PUBLISHED_LISTS_KEY, signedSerials } from '@conclave/certs';
import { CertificatesService, ClusterService, InsightService, KvService } from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { type RevocationPlan, casIn } from './certificate-directory.js';

/** The resolution of a certificate's time of issue. Gateways also receive a revocation within this time. */
const SETTLE_MS = 1_000;
/** A member rejects a caller whose clock differs by more. */
const SKEW_MS_MAX = 60_000;

/** Resolves once a certificate that this machine issues is newer than the revocation. */
export async function commitRevocation(
  cluster: Endpoints,
  { entries, users }: RevocationPlan,
  force: boolean,
): Promise<void> {
  const serials = entries.map(({ serial }) => BigInt(`0x${serial}`).toString(16));
  const { untilMs } = await cluster.request(CertificatesService.revoke, {
    serials,
    users,
    nowMs: Date.now(),
    force,
  });
  const behindMs = users.length === 0 ? 0 : Math.max(0, untilMs - Date.now());
  await sleep(SETTLE_MS + Math.min(behindMs, SKEW_MS_MAX));
}

/** The cluster cannot check the certificate of a member that is down. */
export async function requireAllMembers(cluster: Endpoints): Promise<void> {
  const { members } = await cluster.request(ClusterService.memberList, {});
  await Promise.all(
    members.map(({ ID }) => cluster.request(InsightService.gateways, { memberID: ID })),
  );
}

/** Returns the serial numbers of the signed lists that are stored in `PUBLISHED_LISTS_KEY`. */
export async function publishedSerials(cluster: Endpoints, directory: string): Promise<string[]> {
  const request = { key: encodeUtf8(PUBLISHED_LISTS_KEY), serializable: true };
  const [stored] = (await cluster.request(KvService.range, request)).kvs;
  return stored ? signedSerials(decodeUtf8(stored.value), casIn(directory).join('\n')) : [];
}

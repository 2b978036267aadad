/** The requests of `certs revoke`. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { decodeUtf8, encodeUtf8, escapeText } from '@conclave/base';
import {
  PUBLISHED_LISTS_KEY,
  mergeRevocationLists,
  signedRevocationLists,
  signedSerials,
} from '@conclave/certs';
import {
  CertificatesService,
  ClusterService,
  Compare,
  CompareTarget,
  InsightService,
  KvService,
  PutRequest,
  UPGRADE_NOT_FINALIZED,
} from '@conclave/wire';
import { type Endpoints, hasCode } from '../../shared/connection/endpoints.js';
import { failureText } from '../../shared/subcommand/errors.js';
import { type RevocationPlan, casIn, listIn } from './certificate-directory.js';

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

/** Returns the serial numbers that Compose hosts have published with `publishList`. */
export async function publishedSerials(cluster: Endpoints, directory: string): Promise<string[]> {
  const request = { key: encodeUtf8(PUBLISHED_LISTS_KEY), serializable: true };
  const [stored] = (await cluster.request(KvService.range, request)).kvs;
  return stored ? signedSerials(decodeUtf8(stored.value), casIn(directory).join('\n')) : [];
}

export function isUnsupported(error: unknown): boolean {
  return hasCode(error, 'unimplemented') || failureText(error) === UPGRADE_NOT_FINALIZED;
}

/** Lists the gateways that ignore the cluster's revocations. Finalization does not wait for them. */
export async function oldGateways(cluster: Endpoints): Promise<string[]> {
  const { gateways } = await cluster.request(InsightService.gateways, {});
  return gateways
    .filter(({ version }) => /^(0\.[0-5]\.|$)/.test(version))
    .map(({ name, address }) => escapeText(`${name} at ${address}`));
}

/** Adds the directory's list to the key that Compose hosts read until the upgrade is finalized. */
export async function publishList(cluster: Endpoints, directory: string): Promise<void> {
  const key = encodeUtf8(PUBLISHED_LISTS_KEY);
  const [stored] = (await cluster.request(KvService.range, { key })).kvs;
  const lists = `${stored ? decodeUtf8(stored.value) : ''}\n${readFileSync(listIn(directory), 'utf8')}`;
  const value = encodeUtf8(
    await mergeRevocationLists([await signedRevocationLists(lists, casIn(directory))]),
  );
  const targetUnion = { $case: 'modRevision', modRevision: stored?.modRevision ?? 0 } as const;
  const { succeeded } = await cluster.request(KvService.txn, {
    compare: [Compare.create({ key, target: CompareTarget.MOD, targetUnion })],
    success: [{ request: { $case: 'requestPut', requestPut: PutRequest.create({ key, value }) } }],
  });
  if (!succeeded) throw new Error('another host has published its list at the same time');
}

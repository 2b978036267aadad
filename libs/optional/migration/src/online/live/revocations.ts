/**
 * Copies the revoked certificates of one Conclave cluster to another during the switch (ADR 44).
 *
 * Only a snapshot returns them. The Revoke RPC can copy serial numbers, but it revokes a user up to the
 * current time, which would include the certificates that have replaced the revoked ones. So the operator
 * must copy the revocations of users, and the switch verifies that the target has them.
 */
import {
  CertificatesService,
  MaintenanceService,
  REVOCATIONS_FILE,
  type Revocations,
} from '@conclave/wire';
import type { RemoteCluster } from '../remote-cluster.js';
import { ConclaveTarget } from './conclave-target.js';
import { type SnapshotTaker, readCurrent } from './source-snapshot.js';

/** etcd has no revocations. */
export async function canCopyRevocations(
  source: RemoteCluster,
  target: RemoteCluster,
): Promise<boolean> {
  if ((await ConclaveTarget.stateOf(source)) === null) return false;
  return (await ConclaveTarget.stateOf(target)) !== null;
}

/**
 * Revokes the source's serial numbers on the target, and returns their number. Throws if the target lacks the
 * revocation of a user.
 */
export async function copyRevocations(
  source: RemoteCluster,
  target: RemoteCluster,
  snapshot: SnapshotTaker,
): Promise<number> {
  const { serials, users } = await revocationsOn(source, snapshot);
  await target.request(CertificatesService.revoke, { serials }).catch((error: Error) => {
    throw new Error(`--to rejected the revoked certificates of --from: ${error.message}`);
  });
  const held = users.length === 0 ? [] : (await revocationsOn(target, snapshot)).users;
  const heldUntil = new Map(held.map(({ name, untilMs }) => [name, untilMs]));
  const missing = users.filter(({ name, untilMs }) => untilMs > (heldUntil.get(name) ?? 0));
  if (missing.length === 0) return serials.length;
  const names = missing.map(({ name }) => JSON.stringify(name)).join(', ');
  throw new Error(
    `--to accepts certificates that --from has revoked for these users: ${names}. Stop a member of ` +
      `--to, copy ${REVOCATIONS_FILE} from a data directory of --from into its own, and start it. If ` +
      '--to has other CAs, revoke these users there with conclavectl certs revoke, and issue new certificates to them',
  );
}

async function revocationsOn(cluster: RemoteCluster, take: SnapshotTaker): Promise<Revocations> {
  // The status is local to a member, so a linearizable read first brings it up to date.
  await cluster.revision();
  const { raftAppliedIndex } = await cluster.request(MaintenanceService.status, {});
  return readCurrent(cluster, take, async (snapshot) =>
    (await snapshot.appliedIndex()) < raftAppliedIndex ? null : snapshot.revocations(),
  );
}

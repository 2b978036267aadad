/**
 * The checks before a member without `--auto-join` bootstraps a cluster. As in etcd, such members start
 * independently of each other, so a peer that is not running cannot block the bootstrap.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { StoreError } from '@conclave/backup/store';
import { type Probe, hexId } from '@conclave/base';
import { WaitLog } from '@conclave/member';
import { SYSTEM_CLOCK } from '@conclave/process';
import type { Tls } from '@conclave/sockets';
import type { NodeConfig } from '../config/node-config.js';
import { fetchCluster } from '../peers/peer-http.js';
import { chooseRestorePoint } from './restore-from.js';

const RETRY_MS = 2_000;

/**
 * Returns the backup that the member starts from, or null. Waits while a backup store is unreachable,
 * and throws if a peer or a backup shows that the cluster exists.
 */
export async function checkNewCluster(
  config: NodeConfig,
  { probe, peerTls }: { readonly probe: Probe; readonly peerTls: Tls | null },
): Promise<string | null> {
  if (config.initialClusterState === 'existing') return null;
  // The members could not agree on a point.
  if (config.restore !== null && config.initialCluster.length > 1) {
    throw new Error(
      '--restore-from requires --auto-join if the cluster has several members; alternatively, ' +
        'create each data directory with `conclavectl backup restore`',
    );
  }
  await rejectWipedMember(config, peerTls);
  const log = new WaitLog('waiting for the backup store', SYSTEM_CLOCK, probe);
  for (;;) {
    try {
      return await chooseRestorePoint(config, probe);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      log.report(error.message);
    }
    await sleep(RETRY_MS);
  }
}

/** Without this check, two wiped members could elect a leader before the third rejects them. */
async function rejectWipedMember(
  { name, initialCluster }: NodeConfig,
  tls: Tls | null,
): Promise<void> {
  const own = initialCluster.find((member) => member.name === name)?.peerURLs ?? [];
  const others = initialCluster.filter((member) => member.name !== name);
  const check = async ({ peerURLs }: (typeof others)[number]): Promise<void> => {
    const cluster = await fetchCluster(peerURLs, tls).catch(() => null);
    const previous = cluster?.members.find(
      (member) => member.hasStarted && member.peerURLs.some((url) => own.includes(url)),
    );
    if (previous === undefined) return;
    throw new Error(
      `member ${hexId(previous.id)} has a wiped data directory; remove the member and add it again: ` +
        `this member may have lost votes and log entries. The peer at ${peerURLs.join()} reports that ` +
        'it has run before. If its volume is missing, mount it and restart the member instead',
    );
  };
  await Promise.all(others.map(check));
}

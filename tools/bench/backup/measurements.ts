/** The measurements of the `backup` command. Each takes a running cluster. */
import { setTimeout as sleep } from 'node:timers/promises';
import { putEncoder } from '../isolation/requests.js';
import { integer } from '../kubernetes/requests.js';
import type { Figures } from '../report/results.cjs';
import { PUT, decodeMessage } from '../workload.cjs';
import type { BackupCluster } from './backup-cluster.js';
import { STEADY_RATE, VALUE_BYTES } from './load-settings.js';

const REQUESTS = 'conclave_archive_requests_total';
const LOSS_CLIENTS = 100;
const LOSS_KEYS = 100_000;

export interface Acknowledgment {
  readonly revision: number;
  readonly atMs: number;
}

/** Measures a closed loop and then an open loop, for `seconds` each. */
export async function measureWrites(system: BackupCluster, seconds: number): Promise<Figures> {
  const [requests, startMs] = [await system.total(REQUESTS), performance.now()];
  const saturated = await system.put({ seconds });
  // Uploads that are still in progress must not slow down the next measurement.
  await system.uploaded();
  const steady = await system.put({ seconds, rate: STEADY_RATE });
  const sent = (await system.total(REQUESTS)) - requests;
  const requestsPerSecond = (sent * 1_000) / (performance.now() - startMs);
  await system.uploaded();
  return {
    perSecond: saturated.perSecond,
    p99Ms: saturated.latencyMs.p99,
    steadyP99Ms: steady.latencyMs.p99,
    requestsPerSecond,
  };
}

/** The cluster's only full backup is that of its empty store, so every revision is replayed. */
export async function measureReplay(system: BackupCluster, revisions: number): Promise<Figures> {
  const fullBackups = 'conclave_archive_full_backups_total';
  const before = await system.total(fullBackups);
  await system.put({ total: revisions });
  await system.uploaded();
  if ((await system.total(fullBackups)) > before) {
    throw new Error('a full backup was taken during the writes, which would shorten the replay');
  }
  const expected = await system.revision();
  await system.kill();
  const { seconds, revision } = await system.restore();
  if (revision !== expected) throw new Error(`restored revision ${revision}, not ${expected}`);
  return { seconds };
}

/** Kills all members under load, and compares the acknowledged writes with the restored revision. */
export async function measureLoss(system: BackupCluster, seconds: number): Promise<Figures> {
  const { members } = system.cluster;
  const encodePut = putEncoder('/loss/', VALUE_BYTES);
  const acknowledged: Acknowledgment[] = [];
  let [next, isKilled] = [0, false];
  const write = async (client: number): Promise<void> => {
    const { channel } = members[client % members.length]!;
    try {
      for (;;) {
        const response = await channel.request(PUT, encodePut(next++ % LOSS_KEYS));
        const revision = Number(integer(decodeMessage(response.get(1) as Buffer), 3));
        acknowledged.push({ revision, atMs: performance.now() });
        if (isKilled) return;
      }
    } catch (error) {
      if (!isKilled) throw error;
    }
  };
  const writers = Promise.all(Array.from({ length: LOSS_CLIENTS }, (_, i) => write(i)));
  // The random part makes the kill independent of the upload schedule.
  await Promise.race([writers, sleep(1_000 * (seconds + Math.random()))]);
  isKilled = true;
  const killedMs = performance.now();
  await system.kill();
  for (const { channel } of members) channel.close();
  await writers;
  return lossOf(acknowledged, (await system.restore()).revision, killedMs);
}

/** The window starts at the first acknowledgment of a write that was not restored. */
export function lossOf(
  acknowledged: readonly Acknowledgment[],
  restoredRevision: number,
  killedMs: number,
): Figures {
  const lost = acknowledged.filter(({ revision }) => revision > restoredRevision);
  const firstMs = lost.reduce((first, { atMs }) => Math.min(first, atMs), killedMs);
  return { windowMs: killedMs - firstMs, lostWrites: lost.length };
}

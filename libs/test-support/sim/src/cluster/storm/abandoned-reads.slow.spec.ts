/** A read that is canceled while it is in progress must not delay other reads. */
import { encodeUtf8 } from '@conclave/base';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { KvService, prefixRange } from '@conclave/wire';
import { COST_MS, type ServerType, StormCluster } from './storm-cluster.js';

const SEED = 1;
const CLIENTS = 10;
/** Long enough for a cancellation to arrive before the response. */
const DISK_MS = 100;
const RAMP_MS = 4_000;
const MEASURED_MS = 4_000;
const RECOVERY_MS = 5_000;

type ReadType = 'get' | 'list';

sampledEach<[ReadType, ServerType, saturated: ServerType]>(
  test,
  [
    ['list', 'member', 'member'],
    ['list', 'gateway', 'member'],
    ['list', 'gateway', 'gateway'],
  ],
  [
    ['get', 'member', 'member'],
    ['get', 'gateway', 'gateway'],
  ],
)(
  'abandoned %ss do not delay others at a %s, while a %s is saturated',
  (type, server, saturated) => {
    const cluster = new StormCluster(SEED, server);
    const clients = Array.from({ length: CLIENTS }, () => cluster.connect());
    /** The limit of a read is its index. */
    const cancels: (() => void)[] = [];
    const served: { readonly startMs: number; readonly latencyMs: number }[] = [];
    const read = (): void => {
      const [limit, startMs] = [cancels.length, cluster.time.nowMs];
      const range = type === 'get' ? { key: encodeUtf8(`k/${limit}`) } : prefixRange('k/');
      const done = (outcome: string): void => {
        if (outcome === 'ok') served.push({ startMs, latencyMs: cluster.time.nowMs - startMs });
      };
      cancels.push(clients[limit % CLIENTS]!.call(KvService.range, { ...range, limit }, done));
    };
    /** Returns the number of reads. */
    const offer = (intervalMs: number, ms: number): number => {
      const count = Math.floor(ms / intervalMs);
      for (let i = 0; i < count; i++) cluster.time.after(i * intervalMs, read);
      cluster.advance(ms);
      return count;
    };

    // Two of three reads are canceled as soon as a store begins them.
    let started = 0;
    cluster.diskMs = DISK_MS;
    cluster.onRead = (limit) => {
      if (started++ % 3 !== 0) cancels[limit]?.();
    };
    // A gateway spreads reads over the members, and works only for those that are not canceled.
    const memberMs = COST_MS[type] / (server === 'gateway' ? cluster.members.length : 1);
    const workMs = saturated === 'gateway' ? 2 * COST_MS[type] : memberMs;
    if (saturated === 'gateway') cluster.responseMs = 3 * workMs;
    // Twice the capacity.
    offer(workMs / 2, RAMP_MS);
    const startedBefore = started;
    offer(workMs / 2, MEASURED_MS);
    const usedShare = ((started - startedBefore) * workMs) / MEASURED_MS;

    cluster.onRead = () => {};
    offer(8 * workMs, RECOVERY_MS);
    const { nowMs } = cluster.time;
    const count = offer(8 * workMs, 1_000);
    cluster.advance(1_000);
    const prompt = served.filter((one) => one.startMs >= nowMs && one.latencyMs < 2 * DISK_MS);
    expect(usedShare).toBeGreaterThan(0.5);
    expect(prompt.length).toBe(count);
  },
);

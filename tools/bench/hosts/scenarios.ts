/** The scenarios of the `hosts` command, and the rows of their tables. */
import { setTimeout as sleep } from 'node:timers/promises';
import { KvService, MaintenanceService } from '@conclave/wire';
import { type Connection, download, prefixRange } from '../connection.js';
import { Load, elapsedMs } from '../load.js';
import { type Figures, median } from '../results.js';
import { checkLimit } from './rig-check.js';
import type { Conditions, Fault } from './rig.js';
import { type Testbed, get, put, starve } from './testbed.js';

/** Lower is better. A row with a `chart` label is a latency in ms that the chart shows. */
export type Row = readonly [title: string, figure: string, limit: number, chart?: string];

export interface Scenario {
  readonly title: string;
  readonly members: number;
  /** They apply from the first start. */
  readonly conditions: Conditions;
  /** A long and light load runs on both stores at the same time. */
  readonly isConcurrent?: true;
  readonly rows: readonly Row[];
  run(testbed: Testbed): Promise<Figures>;
}

type Profile = { readonly roundTripMs: number; readonly syncMs: number };

const CLOUD = { roundTripMs: 1.5, syncMs: 3 };
const REGIONS = { roundTripMs: 40, syncMs: 3 };
const commitMs = ({ roundTripMs, syncMs }: Profile): number => roundTripMs + syncMs;
/** Enough that an open loop keeps its rate during a stall. */
const CLIENTS = 1_000;
/** The rates differ, so that gets arrive in every phase of a put. */
const MIXED = { putRate: 60, getRate: 61, seconds: 4 };
const SICK = { rate: 31, healthySeconds: 5, reactionSeconds: 15, seconds: 8 };
const FAR = { clientRoundTripMs: 150, keys: 500, valueBytes: 40_000, puts: 7, putBytes: 1e6 };
const SLOW_DISK = { bytesPerSecond: 5e6, rate: 30, total: 2_400, valueBytes: 20_000 };
const SLOW_DISK_PUT_MS = (1_000 * SLOW_DISK.valueBytes) / SLOW_DISK.bytesPerSecond;

const latencies = (name: string, load: Load): Figures => ({
  [`${name}P50`]: load.succeeded === 0 ? null : load.latencyMs(50),
  [`${name}P99`]: load.succeeded === 0 ? null : load.latencyMs(99),
});

const puts = (connection: Connection, rate: number, seconds: number): Load =>
  new Load({ clients: CLIENTS, rate, seconds }, (_, n) => put(connection, n));

async function mixedLoad(testbed: Testbed, profile: Profile): Promise<Figures> {
  const { putRate, getRate, seconds } = MIXED;
  const roles = await testbed.roles();
  const figures: Figures = {};
  for (const role of ['leader', 'follower'] as const) {
    const { connection } = roles[role];
    const [writes, reads] = await Promise.all([
      puts(connection, putRate, seconds).checked(),
      new Load({ clients: CLIENTS, rate: getRate, seconds }, () => get(connection)).checked(),
    ]);
    Object.assign(figures, latencies(`${role}Put`, writes), latencies(`${role}Get`, reads));
    figures[`${role}GetTrips`] = reads.latencyMs(50) / profile.roundTripMs;
  }
  if ((await testbed.roles()).term !== roles.term) throw new Error('a healthy leader was replaced');
  return figures;
}

async function sickLeader(testbed: Testbed, fault: Fault | 'cpu'): Promise<Figures> {
  const { rig, gateway } = testbed;
  const { leader, follower, term } = await testbed.roles();
  // A phase does not wait for its last responses, which would postpone the next one.
  const phase = async (seconds: number) => {
    const member = puts(follower.connection, SICK.rate, seconds);
    const proxied = puts(gateway, SICK.rate - 1, seconds);
    await sleep(1_000 * seconds);
    return [member, proxied] as const;
  };
  const healthy = await phase(SICK.healthySeconds);
  await Promise.all(healthy.map((load) => load.checked()));
  if ((await testbed.roles()).term !== term) throw new Error('a healthy leader was replaced');
  const endStarvation =
    fault === 'cpu' ? starve(leader) : void (await rig.set(CLOUD, leader, fault));
  const reaction = await phase(SICK.reactionSeconds);
  const sick = await phase(SICK.seconds);
  const loads = await Promise.all([...reaction, ...sick].map(({ done }) => done));
  endStarvation?.();
  return {
    ...latencies('healthy', healthy[0]),
    ...latencies('put', sick[0]),
    ...latencies('healthyGateway', healthy[1]),
    ...latencies('gateway', sick[1]),
    failed: loads.reduce((all, { failed }) => all + failed, 0),
    elections: Number((await follower.connection.status()).raftTerm) - term,
  };
}

const sickScenario = (title: string, fault: Fault | 'cpu'): Scenario => ({
  title,
  members: 3,
  conditions: CLOUD,
  isConcurrent: true,
  run: (testbed) => sickLeader(testbed, fault),
  rows: [
    ['Put at a healthy member, p50 (ms)', 'putP50', commitMs(CLOUD), `${title}: put`],
    ['Put at a healthy member, p99 (ms)', 'putP99', commitMs(CLOUD)],
    ['Put through a gateway, p99 (ms)', 'gatewayP99', commitMs(CLOUD)],
    ['Failed puts', 'failed', 0],
  ],
});

async function transfers({ cluster, gateway, gatewayUrl }: Testbed): Promise<Figures> {
  const { clientRoundTripMs, keys, valueBytes } = FAR;
  const { connection } = cluster.first;
  await new Load({ clients: 100, total: keys }, (_, n) => put(connection, n, valueBytes)).checked();
  const server = { urls: [gatewayUrl] };
  const transferMs = (receive: () => Promise<number>) =>
    elapsedMs(async () => checkLimit('the size of a transfer', await receive(), keys * valueBytes));
  const putTrips = async (to: Connection): Promise<number> => {
    const times: number[] = [];
    while (times.length < FAR.puts) times.push(await elapsedMs(() => put(to, 0, FAR.putBytes)));
    return median(times) / clientRoundTripMs;
  };
  return {
    listMs: await transferMs(() => download(server, KvService.range, prefixRange('k/'))),
    backupMs: await transferMs(() => download(server, MaintenanceService.snapshot, {})),
    putTrips: await putTrips(connection),
    gatewayPutTrips: await putTrips(gateway),
  };
}

async function slowDisk({ cluster }: Testbed): Promise<Figures> {
  const { rate, total, valueBytes } = SLOW_DISK;
  const load = await new Load({ clients: CLIENTS, rate, total }, (_, n) =>
    put(cluster.first.connection, n, valueBytes),
  ).done;
  return { ...latencies('put', load), putMax: load.latencyMs(100), failed: load.failed };
}

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  cloud: {
    title: 'One cloud region',
    members: 3,
    conditions: CLOUD,
    run: (testbed) => mixedLoad(testbed, CLOUD),
    rows: [
      ['Put at the leader, p50 (ms)', 'leaderPutP50', commitMs(CLOUD)],
      ['Put at a follower, p50 (ms)', 'followerPutP50', commitMs(CLOUD), 'One cloud region: put'],
      ['Put at a follower, p99 (ms)', 'followerPutP99', commitMs(CLOUD)],
      ['Get at the leader, p50 (ms)', 'leaderGetP50', CLOUD.roundTripMs],
      ['Get at a follower, p50 (ms)', 'followerGetP50', CLOUD.roundTripMs, 'One cloud region: get'],
      ['Get at a follower, p99 (ms)', 'followerGetP99', CLOUD.roundTripMs],
    ],
  },
  distance: {
    title: 'Members 40 ms apart',
    members: 3,
    conditions: REGIONS,
    run: (testbed) => mixedLoad(testbed, REGIONS),
    rows: [
      ['Put at the leader, p50 (ms)', 'leaderPutP50', commitMs(REGIONS)],
      ['Put at a follower, p50 (ms)', 'followerPutP50', commitMs(REGIONS), '40 ms apart: put'],
      ['Get at a follower, p50 (ms)', 'followerGetP50', REGIONS.roundTripMs, '40 ms apart: get'],
      ['Get at a follower (round trips)', 'followerGetTrips', 1],
      ['Get at the leader (round trips)', 'leaderGetTrips', 1],
    ],
  },
  'sick-delay': sickScenario('Leader delayed by 100 ms', { delayMs: 100 }),
  'sick-cpu': sickScenario('Leader starved of CPU', 'cpu'),
  'sick-loss': sickScenario('Leader loses 10% of packets', { loss: 0.1 }),
  'sick-disk': sickScenario('Leader syncs in 300 ms', { syncMs: 300 }),
  transfers: {
    title: 'Client 150 ms away',
    members: 1,
    conditions: { clientRoundTripMs: FAR.clientRoundTripMs },
    run: transfers,
    rows: [
      ['List of 20 MB (ms)', 'listMs', FAR.clientRoundTripMs, '150 ms away: list of 20 MB'],
      ['Backup of 20 MB (ms)', 'backupMs', FAR.clientRoundTripMs, '150 ms away: backup of 20 MB'],
      ['Put of 1 MB (round trips)', 'putTrips', 1],
      ['Put of 1 MB through a gateway (round trips)', 'gatewayPutTrips', 1],
    ],
  },
  'slow-disk': {
    title: 'Disk of 5 MB/s',
    members: 1,
    conditions: { diskBytesPerSecond: SLOW_DISK.bytesPerSecond },
    isConcurrent: true,
    run: slowDisk,
    rows: [
      ['Put of 20 KB, p50 (ms)', 'putP50', SLOW_DISK_PUT_MS],
      ['Put of 20 KB, p99 (ms)', 'putP99', SLOW_DISK_PUT_MS, 'Disk of 5 MB/s: put, p99'],
      ['Failed puts', 'failed', 0],
    ],
  },
};

/** The kinds of measurement in the `report` and `recovery` commands. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { KvService, LeaseService } from '@conclave/wire';
import { runCommand } from '../cluster.js';
import { type Connection, download, encode, ifUnchanged, withConnections } from '../connection.js';
import {
  KeySpace,
  type Request,
  type RoundShape,
  fill,
  loadFigures,
  runRound,
} from '../key-load.js';
import { Load, elapsedMs } from '../load.js';
import { cpuMeter, mainThreadSeconds, residentMib, threadSeconds } from '../resource-usage.js';
import { type Figures, median, sum } from '../results.js';
import { fanOut } from './fan-out.js';
import type { System } from './stage.js';

export const DEFAULT_SETTINGS = {
  rounds: 5,
  seconds: 1,
  warmupSeconds: 0.2,
  compileSeconds: 2,
  /** Covers the background work after a start, such as writing the code cache after 5 s. */
  settleSeconds: 12,
  clients: 1_000,
  conns: 100,
  rate: 0,
  /** The fraction of gets. */
  reads: 0,
  keys: 100_000,
  valueBytes: 256,
  watchers: 100_000,
  deliveries: 400_000,
};
export type Settings = typeof DEFAULT_SETTINGS;

export interface Measure {
  /** Returns the figures of one round. */
  run(system: System, settings: Settings, keys: KeySpace): Promise<Figures>;
  /** Unless set, the keys are written before the first round. */
  readonly isEmpty?: true;
  /** Precedes the first round with an unmeasured one, or with a pause of `settleSeconds`. */
  readonly prepare?: 'round' | 'pause';
  /** Measures all systems at the same time. */
  readonly isConcurrent?: true;
}

export const MEASURES = {
  load: { run: (system, s, keys) => measureLoad(system, s, keys.mix(s.reads)), prepare: 'round' },
  keepAlives: { run: keepAlives, prepare: 'round' },
  deletes: { run: deletes, isEmpty: true },
  fanOut: { run: fanOut, isEmpty: true },
  idle: { run: idle, isEmpty: true, prepare: 'pause', isConcurrent: true },
  start: { run: start, isEmpty: true, prepare: 'pause' },
  range: { run: range },
  join: { run: join },
  recovery: { run: recovery },
} satisfies Record<string, Measure>;

const CPU_PER_REQUESTS = 100_000;
/** Long enough that no lease expires during a run. */
const LEASE_TTL_SECONDS = 3_600;
const GETS_BESIDE_RANGE = { clients: 50, rate: 500 };
/** Enough clients to sustain the open-loop rate during a stall. */
const JOIN_LOAD = { clients: 2_000, conns: 30 };

async function measureLoad(system: System, shape: RoundShape, request: Request): Promise<Figures> {
  const { memberPids, gatewayPids } = system;
  let meters: (() => number)[] = [];
  const load = await runRound(system, shape, request, () => {
    meters = [cpuMeter(memberPids), cpuMeter(gatewayPids), cpuMeter(memberPids, mainThreadSeconds)];
  });
  if (load.succeeded === 0) await load.checked();
  const [members = 0, gateways = 0, mainThreads = 0] = meters.map(
    (cpu) => (cpu() * CPU_PER_REQUESTS) / load.succeeded,
  );
  return {
    ...loadFigures(load),
    cpu: members + gateways,
    memberCpu: members,
    mainThreadUs: (1e6 * mainThreads) / CPU_PER_REQUESTS,
    memoryMib: sum([...memberPids, ...gatewayPids].map((pid) => residentMib(pid))),
  };
}

/** Ensures that the leases with the IDs 1 to `count` exist. */
async function grantLeases(system: System, count: number): Promise<void> {
  const first = system.leases.count + 1;
  system.leases.count = Math.max(count, system.leases.count);
  await fill(system, count - first + 1, (connection, i) =>
    connection.send(LeaseService.leaseGrant, { ID: BigInt(first + i), TTL: LEASE_TTL_SECONDS }),
  );
}

/** Each client has its own lease and stream, as in client libraries. */
async function keepAlives(system: System, settings: Settings): Promise<Figures> {
  await grantLeases(system, settings.clients);
  const renewals: (() => Promise<unknown>)[] = [];
  const figures = await measureLoad(system, settings, (connection, _, client) =>
    (renewals[client] ??= keepAliveStream(connection, BigInt(client + 1)))(),
  );
  const { leases } = await system.cluster.first.connection.call(LeaseService.leaseLeases);
  if (leases.length < settings.clients) throw new Error(`only ${leases.length} leases remain`);
  return figures;
}

function keepAliveStream(connection: Connection, ID: bigint): () => Promise<unknown> {
  const request = encode(LeaseService.leaseKeepAlive, { ID });
  let pending: { resolve(response: Uint8Array): void; reject(error: Error): void };
  const call = connection.open(
    LeaseService.leaseKeepAlive.path,
    (response) => pending.resolve(response),
    (error) => pending.reject(error),
  );
  return () =>
    new Promise((resolve, reject) => {
      pending = { resolve, reject };
      call.send(request);
    });
}

/** Deletes keys one by one as kube-apiserver does. */
async function deletes(system: System, _: Settings, keys: KeySpace): Promise<Figures> {
  await keys.fill(system);
  const { connection: reader } = system.cluster.first;
  const { kvs } = await reader.call(KvService.range, { ...keys.range, keysOnly: true });
  const shape = { clients: 1, conns: 1, total: keys.count };
  const figures = await measureLoad(system, shape, (connection, i) => {
    const { key, modRevision } = kvs[i]!;
    const requestDeleteRange = KvService.deleteRange.request.create({ key });
    const operation = { $case: 'requestDeleteRange', requestDeleteRange } as const;
    return connection.measure(KvService.txn, ifUnchanged(key, modRevision, operation));
  });
  await keys.expectStored(system, 0);
  return figures;
}

async function idle({ memberPids }: System, { seconds }: Settings): Promise<Figures> {
  const cpu = cpuMeter(memberPids, threadSeconds);
  const ms = await elapsedMs(() => sleep(seconds * 1_000));
  return { cpuPerCent: (100_000 * cpu()) / memberPids.length / ms };
}

/** CPU time is read per thread, because a start is too short for the clock ticks of a process. */
async function start({ cluster }: System): Promise<Figures> {
  await cluster.kill(cluster.first, 'SIGTERM');
  const ms = await elapsedMs(() => cluster.restart(cluster.first, () => cluster.harness.ready()));
  return { cpuSeconds: threadSeconds(cluster.first.process.pid), seconds: ms / 1_000 };
}

/** Reads all keys in one request, while other clients get single keys. */
function range(system: System, _: Settings, keys: KeySpace): Promise<Figures> {
  return withConnections(system, 5, async (at) => {
    const gets = new Load(GETS_BESIDE_RANGE, (client) => keys.get(at(client)));
    const cpu = cpuMeter(system.memberPids);
    const bytes = await download(system, KvService.range, keys.range).finally(() => {
      void gets.finish();
    });
    const [cpuSeconds, seconds] = [cpu(), (performance.now() - gets.startMs) / 1_000];
    if (bytes < keys.count * keys.valueBytes) throw new Error(`the range had only ${bytes} bytes`);
    return { cpuSeconds, seconds, othersMaxMs: (await gets.checked()).latencyMs(100) };
  });
}

/** Reports the median p99 of the intervals of `seconds` in which a learner catches up. */
function join(system: System, { rate, seconds }: Settings, keys: KeySpace): Promise<Figures> {
  const { cluster } = system;
  return withConnections(system, JOIN_LOAD.conns, async (at) => {
    const write = (duration: number): Promise<Load> =>
      new Load({ ...JOIN_LOAD, rate, seconds: duration }, (client) => keys.put(at(client))).done;
    await write(seconds / 2);
    const { member, id } = await cluster.addLearner();
    const p99s: number[] = [];
    let isJoining = true;
    const measure = async (): Promise<void> => {
      while (isJoining) p99s.push((await write(seconds)).latencyMs(99));
    };
    const joined = elapsedMs(() => cluster.caughtUp(member)).finally(() => (isJoining = false));
    const [ms] = await Promise.all([joined, measure()]);
    await cluster.remove(member, id);
    return { p99Ms: median(p99s), seconds: ms / 1_000 };
  });
}

/** Times a backup and its restore with the system's own tools, and the restart of a follower. */
async function recovery({ cluster }: System, _: Settings, keys: KeySpace): Promise<Figures> {
  const { saveCommand, restoreCommand } = cluster.program;
  const directory = fs.mkdtempSync(path.join(cluster.harness.directory, 'backup-'));
  const file = path.join(directory, 'snapshot');
  const saveMs = await elapsedMs(() =>
    runCommand(...saveCommand, 'snapshot', 'save', file, `--endpoints=${cluster.first.clientUrl}`),
  );
  const restoreMs = await elapsedMs(() =>
    runCommand(...restoreCommand, 'snapshot', 'restore', file, `--data-dir=${directory}/data`),
  );
  fs.rmSync(directory, { recursive: true });
  const { leader } = await cluster.leadership();
  const member = cluster.members.find((one) => one !== leader)!;
  await cluster.kill(member, 'SIGTERM');
  const hasAllKeys = async (): Promise<void> => {
    const found = await member.connection.count(keys.range, true);
    if (found !== keys.count) throw new Error(`it has ${found} of ${keys.count} keys`);
  };
  const restartMs = await elapsedMs(() => cluster.restart(member, hasAllKeys));
  await cluster.harness.ready();
  return {
    saveSeconds: saveMs / 1_000,
    restoreSeconds: restoreMs / 1_000,
    restartSeconds: restartMs / 1_000,
  };
}

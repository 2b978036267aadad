/**
 * Lagging members catch up from a 48 MiB snapshot under load: after a kill, after a pause, and when
 * the receiver or the sender is killed during the transfer or the installation.
 */
import { createCipheriv } from 'node:crypto';
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { Random, encodeUtf8 } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import type { MemberSlot } from '../testing/cluster/cluster.js';
import {
  FullWatcher,
  Incrementer,
  SLOW_PAUSE_MS,
  Writer,
  counterValue,
  hashesAt,
  missingWrites,
} from '../testing/cluster/load.js';
import { type TestProcess, until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';

const exhaustiveTest = exhaustiveOnly(test);

const SEED = testSeed(process.env);
const MIB = 1024 * 1024;
const VALUE_BYTES = 64 * 1024;
const VALUES = 768;
/** Beyond the receiver's first flush at 32 MiB, and before the end. */
const STALL_BYTES = 36 * MIB;
/** The state is flushed and the log is truncated every 10 s. */
const CUT_MS_MAX = 60_000;
/** Detects a hang; a busy machine must not reach it. */
const CATCH_UP_MS_MAX = 120_000;
const FLAGS = ['--snapshot-count', '10', '--snapshot-catchup-entries', '5'];

interface Line {
  readonly msg: string;
  readonly [field: string]: unknown;
}

let cluster: TestCluster;
let writers: Writer[] = [];
let counter: Incrementer;
let watchers: FullWatcher[] = [];
let clients: RawClient[] = [];
let gateway: string;

beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 3,
    gateways: 1,
    flags: FLAGS,
    proxied: new Random(SEED),
  });
  gateway = (cluster.gateways[0] as { clientUrl: string }).clientUrl;
  clients = cluster.members.map((m) => new RawClient(m.clientUrl, { deadlineMs: 20_000 }));
  const revision = await fill(new RawClient(gateway, { deadlineMs: 20_000 }));
  writers = ['w0', 'w1'].map((prefix) => new Writer(prefix, gateway, SLOW_PAUSE_MS).start());
  counter = new Incrementer('counter', gateway, SLOW_PAUSE_MS).start();
  watchers = cluster.members.map((m) => new FullWatcher(m.clientUrl, revision));
});

afterAll(async () => {
  await Promise.all([...writers, counter].map((load) => load.stop()));
  for (const watcher of watchers) watcher.close();
  for (const client of clients) client.close();
  await cluster.stop();
});

/** Writes incompressible values and leased keys, and returns the revision. */
async function fill(client: RawClient): Promise<number> {
  const random = new Random(SEED);
  const key = Uint8Array.from({ length: 16 }, () => random.below(256));
  const noise = createCipheriv('aes-128-ctr', key, key);
  let next = 0;
  const putSome = async (): Promise<void> => {
    while (next < VALUES) {
      const i = next++;
      const value = noise.update(new Uint8Array(VALUE_BYTES));
      await client.put({ key: encodeUtf8(`large/${String(i).padStart(5, '0')}`), value });
    }
  };
  await Promise.all(Array.from({ length: 8 }, putSome));
  let revision = 0;
  for (const lease of [101n, 102n, 103n]) {
    await client.leaseGrant(lease, 3_600);
    const key = encodeUtf8(`leased/${lease}`);
    revision = (await client.put({ key, value: key, lease })).header?.revision ?? 0;
  }
  client.close();
  return revision;
}

function lines(process: TestProcess, msg: string): Line[] {
  return process.output
    .split('\n')
    .filter((line) => line.includes(`"msg":"${msg}"`) && line.endsWith('}'))
    .map((line) => JSON.parse(line) as Line);
}

async function leader(): Promise<MemberSlot> {
  let found: MemberSlot | null = null;
  await until('a leader', async () => {
    for (const [i, member] of cluster.members.entries()) {
      if (member.process.exit !== null) continue;
      const status = await (clients[i] as RawClient).status().catch(() => null);
      if (status !== null && status.leader === status.header?.memberId) found = member;
    }
    return found !== null;
  });
  return found as unknown as MemberSlot;
}

async function someFollower(): Promise<MemberSlot> {
  const leading = await leader();
  return cluster.members.find((m) => m !== leading) as MemberSlot;
}

/**
 * Waits until the other members have truncated their logs past the last entry of `absent`. Each
 * truncates on its own timer. A follower that still had the missing entries would send them instead
 * of a snapshot after becoming the leader.
 */
async function waitForTruncation(absent: MemberSlot): Promise<void> {
  const others = cluster.members.filter((m) => m !== absent);
  const leading = await leader();
  const client = clients[cluster.members.indexOf(leading)] as RawClient;
  const { raftIndex } = await client.status();
  const isTruncated = ({ process }: MemberSlot): boolean =>
    lines(process, 'compacted Raft logs').some((line) => Number(line['compact-index']) > raftIndex);
  await until('the log is truncated', () => others.every(isTruncated), CUT_MS_MAX);
}

async function logged(member: MemberSlot, msg: string): Promise<void> {
  await until(
    `${member.name} logs "${msg}"`,
    () => lines(member.process, msg).length > 0,
    CATCH_UP_MS_MAX,
  );
}

const applied = (member: MemberSlot): Promise<void> => logged(member, 'applied snapshot');

/** Stalls each connection to `member` after `bytesMax`, so that a test can act during a transfer. */
function stallAfter(member: MemberSlot, bytesMax: number): void {
  for (const { name } of cluster.members) cluster.mesh.set(name, member.name, { bytesMax });
}

/** Kills a follower, and restarts it once it needs a snapshot, which stalls after the first flush. */
async function stalledReceiver(): Promise<MemberSlot> {
  const victim = await someFollower();
  await victim.process.stop('SIGKILL');
  await waitForTruncation(victim);
  // Existing connections to the member ended with its process.
  stallAfter(victim, STALL_BYTES);
  cluster.startMember(victim);
  await logged(victim, 'flushed partial snapshot');
  return victim;
}

async function moveLeader(to: MemberSlot): Promise<void> {
  const from = await leader();
  const { header } = await (clients[cluster.members.indexOf(to)] as RawClient).status();
  const hex = (header?.memberId ?? 0n).toString(16);
  const moved = await etcdctl(from.clientUrl.replace('http://', ''), ['move-leader', hex]);
  expect([moved.code, moved.stderr]).toEqual([0, '']);
}

/** Returns the directories of a member's incoming and outgoing snapshots. */
function transferDirectories({ dataDir }: MemberSlot): string[] {
  return readdirSync(path.join(dataDir, 'member')).filter((name) =>
    /^(incoming|checkpoint)-/.test(name),
  );
}

/** Kills `target` as soon as `by` logs `msg`. */
function killOn(by: TestProcess, msg: string, target: TestProcess = by): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`never logged: ${msg}`)), CATCH_UP_MS_MAX);
    const look = (): void => {
      if (lines(by, msg).length === 0) return;
      clearTimeout(timer);
      target.kill('SIGKILL');
      resolve();
    };
    by.child.stdout?.on('data', look);
    by.child.stderr?.on('data', look);
  });
}

/**
 * Checks that all members have the same state, no acknowledged write is lost, and no watch has a
 * gap.
 */
async function verify(): Promise<void> {
  await cluster.ready(CATCH_UP_MS_MAX);
  const reader = new RawClient(gateway, { deadlineMs: 20_000 });
  try {
    for (const writer of writers) expect(await missingWrites(reader, writer)).toEqual([]);
    const revision = (await reader.range({ key: Uint8Array.of(1) })).header?.revision ?? 0;
    expect(new Set(await hashesAt(clients, revision, CATCH_UP_MS_MAX)).size).toBe(1);
    await until(
      'the watchers are at the head',
      () => watchers.every((w) => w.failure !== null || w.revision >= revision),
      CATCH_UP_MS_MAX,
    );
    expect(watchers.map((w) => w.failure)).toEqual([null, null, null]);
    const { acknowledged } = counter;
    const value = await counterValue(reader, counter.key);
    expect(value).toBeGreaterThanOrEqual(acknowledged);
    // One increment may be in flight.
    expect(value).toBeLessThanOrEqual(counter.acknowledged + counter.unknown + 1);
  } finally {
    reader.close();
  }
  const reported = await Promise.all(cluster.members.map((m) => describeCluster(m)));
  expect(new Set(reported).size).toBe(1);
  for (const text of ['m1', 'm2', 'm3', '101', '102', '103', 'leased/102']) {
    expect(reported[0]).toContain(text);
  }
}

/** Returns the members and leases that one member reports to etcdctl. */
async function describeCluster(member: MemberSlot): Promise<string> {
  const ask = async (...args: string[]): Promise<string> => {
    const result = await etcdctl(member.clientUrl.replace('http://', ''), args);
    expect([args, result.code, result.stderr]).toEqual([args, 0, '']);
    return result.stdout;
  };
  const members = await ask('member', 'list');
  const leases = await ask('lease', 'list');
  const lease = await ask('lease', 'timetolive', (102).toString(16), '--keys');
  const ids = leases.replace(/[0-9a-f]{16}/g, (id) => String(BigInt(`0x${id}`)));
  return `${members}${ids}${lease.replace(/remaining\(\d+s\)/, '')}`;
}

exhaustiveTest('a paused member catches up from a snapshot, and its watch continues', async () => {
  const victim = await someFollower();
  const watcher = watchers[cluster.members.indexOf(victim)] as FullWatcher;
  const { opened } = watcher;
  victim.process.kill('SIGSTOP');
  try {
    await waitForTruncation(victim);
  } finally {
    victim.process.kill('SIGCONT');
  }
  await applied(victim);
  await verify();
  expect(watcher.opened).toBe(opened);
});

test("a receiver resumes after a kill and a stop, can lead, and applies each session's writes once", async () => {
  const victim = await stalledReceiver();
  await victim.process.stop('SIGKILL');
  const [flushed] = lines(victim.process, 'flushed partial snapshot');
  const resumedAt = [{ chunks: flushed?.['chunks'], index: flushed?.['index'] }];
  expect(lines(victim.process, 'receiving snapshot')[0]).toMatchObject({ format: 'files' });

  stallAfter(victim, 4 * MIB);
  cluster.startMember(victim);
  await logged(victim, 'resuming snapshot transfer');
  const exit = await victim.process.stop('SIGTERM');
  expect(exit.signal).toBe('SIGTERM');
  expect(lines(victim.process, 'resuming snapshot transfer').slice(0, 1)).toMatchObject(resumedAt);

  cluster.mesh.heal(false);
  cluster.startMember(victim);
  await applied(victim);
  expect(lines(victim.process, 'resuming snapshot transfer').slice(0, 1)).toMatchObject(resumedAt);
  await until(
    'the checkpoint is removed',
    () => cluster.members.flatMap(transferDirectories).length === 0,
  );

  await cluster.ready(CATCH_UP_MS_MAX);
  await moveLeader(victim);
  const before = counter.acknowledged;
  await until('increments continue', () => counter.acknowledged > before + 20);
  await verify();
});

exhaustiveTest(
  'if the sender is killed during the transfer, another member sends a snapshot',
  async () => {
    const victim = await stalledReceiver();
    const sender = await leader();
    await sender.process.stop('SIGKILL');
    const [checkpoint] = transferDirectories(sender);
    expect(checkpoint).toMatch(/^checkpoint-/);
    cluster.mesh.heal(false);
    cluster.startMember(sender);
    await applied(victim);
    await verify();
    await until(
      'the checkpoint is removed',
      () => !transferDirectories(sender).includes(checkpoint ?? ''),
    );
  },
);

exhaustiveTest('a member that is killed at each step of the installation catches up', async () => {
  const victim = await someFollower();
  await victim.process.stop('SIGKILL');
  const current = path.join(victim.dataDir, 'member/current');
  let cutFor = '';
  for (const step of ['received snapshot', 'applying snapshot', 'applied snapshot']) {
    // If the kill came after the installation, make another snapshot necessary.
    const state = readFileSync(current, 'utf8');
    if (state !== cutFor) {
      // The leader would retain its log for 30 s, in case the member returns.
      const sender = await leader();
      const other = cluster.members.find((m) => m !== victim && m !== sender) as MemberSlot;
      if (cutFor !== '') await moveLeader(other);
      await waitForTruncation(victim);
    }
    cutFor = state;
    cluster.startMember(victim);
    await killOn(victim.process, step);
    await victim.process.ended;
  }
  cluster.startMember(victim);
  await verify();
});

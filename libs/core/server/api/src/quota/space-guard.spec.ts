import { encodeUtf8 } from '@conclave/base';
import { UNLIMITED_MEMORY, fixedMemory } from '@conclave/memory';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import {
  AlarmAction,
  AlarmType,
  EtcdError,
  ImportService,
  ImportStep,
  ImportVersion,
  KeyValue,
  KvService,
  Lease,
  MaintenanceService,
} from '@conclave/wire';
import { ApiCluster, startCall } from '../testing/api-cluster.js';
import { Bench } from '../testing/bench.js';

const SMALL = { heapBytes: 20_000, totalBytes: 30_000 };
const OK = '0 ';
const PUT = '/etcdserverpb.KV/Put';
const DELETE = '/etcdserverpb.KV/DeleteRange';
const GRANT = '/etcdserverpb.Lease/LeaseGrant';
const KEY = encodeUtf8('k');
const REFUSAL = `8 ${EtcdError.NO_SPACE}`;

class MemoryBench extends Bench {
  constructor(memoryHost = fixedMemory(SMALL)) {
    super({ memoryHost });
    this.replica.raiseFeature(FEATURE_SUPPORTED);
  }

  /** Repeats a call until it fails, and returns the number of successes and the failure. */
  fill(call: (i: number) => string): [number, string] {
    for (let i = 0; i < 10_000; i++) {
      const status = call(i);
      if (status !== OK) return [i, status];
    }
    throw new Error('nothing was refused');
  }

  /** Polls, and returns the number of alarms. */
  alarms(): number {
    this.api.poll();
    this.replica.tasks.run();
    return this.replica.machine.alarms.length;
  }

  compact(): void {
    const { store } = this.replica.machine;
    this.ok('/etcdserverpb.KV/Compact', { revision: store.revision });
    while (store.compactionStep()) this.replica.tasks.run();
  }

  disarm(): void {
    const fields = { action: AlarmAction.DEACTIVATE, memberID: 10n, alarm: AlarmType.NOSPACE };
    this.ok('/etcdserverpb.Maintenance/Alarm', fields);
  }
}

interface Leak {
  add(bench: MemoryBench, i: number): string;
  remove(bench: MemoryBench, i: number): void;
}

const LEAKS: Readonly<Record<string, Leak>> = {
  versions: { add: (bench) => bench.status(PUT, { key: KEY }), remove() {} },
  keys: {
    add: (bench, i) => bench.status(PUT, { key: encodeUtf8(`k${i}`) }),
    remove: (bench, i) => bench.ok(DELETE, { key: encodeUtf8(`k${i}`) }),
  },
  leases: {
    add: (bench, i) => bench.status(GRANT, { ID: BigInt(i + 1), TTL: 60 }),
    remove: (bench, i) => bench.ok('/etcdserverpb.Lease/LeaseRevoke', { ID: BigInt(i + 1) }),
  },
  'users-and-roles': {
    add: (bench, i) => bench.status('/etcdserverpb.Auth/RoleAdd', { name: `r${i}` }),
    remove: (bench, i) => bench.ok('/etcdserverpb.Auth/RoleDelete', { role: `r${i}` }),
  },
};

test.each(Object.entries(LEAKS))(
  '%s raise the alarm, and can be removed under it',
  (kind, leak) => {
    const bench = new MemoryBench();
    const [count, status] = bench.fill((i) => leak.add(bench, i));
    expect(count).toBeGreaterThan(50);
    expect(status).toBe(REFUSAL);
    expect(bench.api.context.memory.logFields).toMatchObject({ kind });
    expect(bench.alarms()).toBe(1);
    expect(bench.status(PUT, { key: KEY })).toBe(REFUSAL);
    bench.ok('/etcdserverpb.KV/Range', { key: KEY });
    bench.disarm();
    expect(bench.alarms()).toBe(1);
    for (let i = 0; i < count; i++) leak.remove(bench, i);
    bench.compact();
    expect(bench.status(PUT, { key: KEY })).toBe(REFUSAL);
    bench.disarm();
    expect(bench.alarms()).toBe(0);
    expect(leak.add(bench, count)).toBe(OK);
  },
);

test('a member that is full of deleted keys accepts the put that lets a compaction free them', () => {
  const bench = new MemoryBench();
  const put = (i: number): string =>
    bench.status(PUT, { key: encodeUtf8(`${i}`.padEnd(200, 'k')) });
  bench.fill(put);
  expect(bench.alarms()).toBe(1);
  bench.ok(DELETE, { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  bench.compact();
  bench.disarm();
  expect(bench.alarms()).toBe(0);
  expect(put(0)).toBe(OK);
  expect(put(1)).toBe(REFUSAL);
  bench.compact();
  expect(bench.alarms()).toBe(0);
  expect(put(1)).toBe(OK);
  expect(put(2)).toBe(OK);
});

function resizable(): { bench: MemoryBench; resize(factor: number): void } {
  let totalBytes = SMALL.totalBytes;
  const plan = () => fixedMemory({ heapBytes: Infinity, totalBytes }).plan();
  return {
    bench: new MemoryBench({ ...fixedMemory(), plan }),
    resize: (factor) => void (totalBytes *= factor),
  };
}

test.each(['a poll', 'a put'])('a raised limit applies to %s right after a disarm', (first) => {
  const { bench, resize } = resizable();
  bench.fill(() => bench.status(PUT, { key: KEY }));
  expect(bench.alarms()).toBe(1);
  resize(2);
  bench.disarm();
  if (first === 'a put') expect(bench.status(PUT, { key: KEY })).toBe(OK);
  expect(bench.alarms()).toBe(0);
});

test('a lowered limit raises the alarm', () => {
  const { bench, resize } = resizable();
  while (!bench.api.context.memory.isLow) bench.ok(PUT, { key: KEY });
  resize(0.5);
  bench.api.ledger.poll(0);
  expect(bench.alarms()).toBe(1);
});

test('a pending compaction prevents the alarm', () => {
  const bench = new MemoryBench();
  const { store } = bench.replica.machine;
  bench.fill(() => bench.status(PUT, { key: KEY }));
  bench.ok('/etcdserverpb.KV/Compact', { revision: store.revision });
  expect(bench.alarms()).toBe(0);
  while (store.compactionStep()) bench.replica.tasks.run();
  store.takeOps();
  store.opsDone();
  expect(bench.alarms()).toBe(0);
  expect(bench.status(PUT, { key: KEY })).toBe(OK);
  bench.fill(() => bench.status(PUT, { key: KEY }));
  expect(bench.alarms()).toBe(1);
});

test('a member that cannot confirm that its state is current raises no alarm', () => {
  const bench = new MemoryBench();
  bench.fill(() => bench.status(PUT, { key: KEY }));
  const propose = jest.spyOn(bench.replica, 'propose');
  bench.replica.failure = 'timeout';
  expect(bench.alarms()).toBe(0);
  expect(propose).not.toHaveBeenCalled();
  bench.replica.failure = null;
  expect(bench.alarms()).toBe(1);
});

test('a full member accepts a new password, but no oversized hash', () => {
  const bench = new MemoryBench();
  bench.ok('/etcdserverpb.Auth/UserAdd', { name: 'ann', password: 'old' });
  bench.fill(() => bench.status(PUT, { key: KEY }));
  const change = (fields: object): string =>
    bench.status('/etcdserverpb.Auth/UserChangePassword', { name: 'ann', ...fields });
  expect(change({ password: 'new' })).toBe(OK);
  expect(change({ hashedPassword: 'A'.repeat(80) })).toBe(OK);
  expect(change({ hashedPassword: 'A'.repeat(84) })).toBe(REFUSAL);
});

test('a full member accepts an import step that adds nothing, such as a compaction', () => {
  const bench = new MemoryBench();
  bench.fill(() => bench.status(PUT, { key: KEY }));
  const step = { id: 'a', step: ImportStep.FOLLOW };
  expect(bench.status(ImportService.step.path, step)).not.toContain(EtcdError.NO_SPACE);
  const leases = [Lease.create({ ID: 1n, TTL: 60 })];
  expect(bench.status(ImportService.step.path, { ...step, leases })).toBe(REFUSAL);
  const versions = [ImportVersion.create({ kv: KeyValue.create({ key: KEY }) })];
  expect(bench.status(ImportService.step.path, { ...step, versions })).toBe(REFUSAL);
});

test('the smallest member raises the alarm for writes that others accept, and all stay identical', () => {
  const cluster = new ApiCluster({ capacities: [UNLIMITED_MEMORY, UNLIMITED_MEMORY, SMALL] });
  const put = (): string =>
    cluster.outcome(
      startCall(cluster.clientPort(cluster.members[0]!), KvService.put, { key: KEY }),
    );
  let status = 'ok';
  for (let i = 0; status === 'ok' && i < 2_000; i++) {
    if (i % 20 === 0) cluster.advance(100);
    status = put();
  }
  expect(status).toBe(EtcdError.NO_SPACE);
  expect(cluster.ok(MaintenanceService.alarm).alarms.map(({ memberID }) => memberID)).toEqual([3n]);
  cluster.advance(500);
  expect(new Set(cluster.members.map(({ running }) => running.machine.store.revision)).size).toBe(
    1,
  );
  expect(cluster.members[2]!.lines).toContain('the stored data is filling the memory');
  expect(cluster.members[0]!.lines).not.toContain('the stored data is filling the memory');
});

import { NO_PROBE } from '@conclave/base';
import { TaskQueue } from '@conclave/testkit';
import { collectGarbage } from '@conclave/testkit/garbage';
import { EntryType, InternalRaftRequest, PutRequest } from '@conclave/wire';
import type { Entry } from '@conclave/wire';
import { ApplyLoop } from './apply-loop.js';
import type { ReplicaOptions, ReplicaPorts } from '../options.js';

/** An apply loop over a fake state machine in which each entry takes `costMs`. */
function setUp(costMs: number) {
  const tasks = new TaskQueue();
  const state = {
    nowMs: 0,
    applied: 0,
    overlayBytes: 0,
    slices: [] as number[],
    slow: 0,
    logged: [] as unknown[],
    observed: [] as unknown[],
  };
  const machine = {
    get appliedIndex() {
      return state.applied;
    },
    get overlayBytes() {
      return state.overlayBytes;
    },
    auth: { version: 0 },
    prefetch: (_entry: Entry, _ready: () => void) => true,
    readAhead: jest.fn((_entry: Entry) => true),
    apply: (entry: Entry) => {
      state.applied = entry.index;
      state.nowMs += costMs;
      return { operation: 'Put', result: { ok: entry.index % 2 === 1 } };
    },
  };
  const observe = (...what: unknown[]): void => void state.observed.push(what);
  const log = (...line: unknown[]): void => void state.logged.push(line[2]);
  const probe = { ...NO_PROBE, count: () => void state.slow++, observe, log };
  const clock = { monotonicMs: () => state.nowMs, wallMs: () => 0 };
  const pacer = {
    mustWait: false,
    shouldWait: false,
    wait: (resume: () => void) => tasks.yieldTo(resume),
  };
  const watches = { pacer, cork: () => undefined, uncork: () => undefined };
  const ports = { machine, watches, scheduler: tasks, clock, probe } as unknown as ReplicaPorts;
  const options = { overlayBytesMax: 1_000 } as unknown as ReplicaOptions;
  const loop = new ApplyLoop(
    options,
    { ...ports, traces: null },
    {
      applied: () => undefined,
      sliceDone: (index) => state.slices.push(index),
    },
  );
  return { tasks, state, machine, loop, pacer };
}

function entries(n: number): Entry[] {
  const data = new Uint8Array(0);
  return Array.from({ length: n }, (_, i) => ({
    term: 1,
    index: i + 1,
    type: EntryType.NORMAL,
    data,
  }));
}

test('records the duration of each entry by operation and success', () => {
  const { state, loop } = setUp(4);
  loop.push(entries(2));
  const name = 'etcd_server_apply_duration_seconds';
  expect(state.observed).toEqual([
    [name, 0.004, { version: 'v3', op: 'Put', success: 'true' }],
    [name, 0.004, { version: 'v3', op: 'Put', success: 'false' }],
  ]);
});

test('yields to the event loop after 10 ms', () => {
  const { tasks, state, loop } = setUp(4);
  loop.push(entries(7));
  expect(state.slices).toEqual([3]);
  tasks.run();
  expect(state.slices).toEqual([3, 6, 7]);
  expect(state.slow).toBe(0);
});

test('yields to the event loop after 256 entries', () => {
  const { tasks, state, loop } = setUp(0);
  loop.push(entries(600));
  expect(state.slices).toEqual([256]);
  tasks.run();
  expect(state.slices).toEqual([256, 512, 600]);
});

test('yields for a stream without credit only while the backlog is short', () => {
  const { tasks, state, loop, pacer } = setUp(0);
  pacer.shouldWait = true;
  loop.push(entries(300));
  expect(loop.backlog).toBe(256);
  pacer.shouldWait = false;
  tasks.run();
  expect(state.applied).toBe(300);
});

test('counts an entry that exceeds the warning threshold, and logs its key', () => {
  const { state, loop } = setUp(150);
  const put = PutRequest.create({ key: Uint8Array.of(0x61), value: Uint8Array.of(1) });
  const data = InternalRaftRequest.encode(InternalRaftRequest.create({ put }));
  loop.push(entries(1).map((entry) => ({ ...entry, data })));
  expect(state.logged).toMatchObject([{ request: 'put:<key:"a" value_size:1 >' }]);
  expect(state.slow).toBe(1);
});

test('pauses while the engine is too far behind, and resumes on run', () => {
  const { tasks, state, loop } = setUp(0);
  state.overlayBytes = 1_000;
  loop.push(entries(3));
  tasks.run();
  expect(state.applied).toBe(0);
  state.overlayBytes = 0;
  loop.run();
  expect(state.applied).toBe(3);
});

test('reads ahead for each later entry once while an entry waits for the engine', () => {
  const { state, machine, loop } = setUp(0);
  const waiting: (() => void)[] = [];
  machine.prefetch = (entry, ready) =>
    entry.index !== waiting.length + 1 || waiting.push(ready) < 0;
  loop.push(entries(200));
  waiting[0]?.();
  expect(state.applied).toBe(1);
  const indexes = machine.readAhead.mock.calls.map(([entry]) => entry.index);
  expect(indexes).toEqual(Array.from({ length: 129 }, (_, i) => i + 2));
});

test('releases applied entries while later ones are still queued', async () => {
  const { state, loop } = setUp(10);
  const [first] = ((queued) => {
    loop.push(queued);
    return queued.map((entry) => new WeakRef(entry));
  })(entries(3));
  await collectGarbage();
  expect([state.applied, loop.backlog]).toEqual([1, 2]);
  expect(first?.deref()).toBeUndefined();
});

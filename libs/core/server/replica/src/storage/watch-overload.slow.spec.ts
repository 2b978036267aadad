import { EMPTY_BYTES, encodeUtf8 } from '@conclave/base';
import type { WatchDispatcher, WatchSink } from '@conclave/watch';
import { PutRequest, RequestField, WatchCreateRequest } from '@conclave/wire';
import { MiniCluster } from '../testing/mini-cluster.js';

const WRITES = 600;
const VALUE = new Uint8Array(16 * 1024);

/** A simulated member with one watcher of all keys, with previous values. */
function setUp(send: WatchSink['send']) {
  const cluster = new MiniCluster({ members: 1, seed: 1, flushIntervalMs: 50 });
  cluster.until('a leader', () => cluster.leader !== undefined);
  const member = cluster.members[0]!;
  const seen = { acknowledged: 0, unsyncedMax: 0 };
  const writeAll = (): void => {
    for (let i = 0; i < WRITES; i++) {
      const body = PutRequest.encode(PutRequest.create({ key: encodeUtf8(`k${i}`), value: VALUE }));
      const proposal = {
        field: RequestField.PUT,
        body,
        session: 0n,
        sequence: 0,
        lowestUnanswered: 0,
      };
      member.running.propose(proposal, 7_000, ({ ok }) => (seen.acknowledged += Number(ok)));
    }
    cluster.advance(200);
  };
  writeAll();
  // After a restart, the previous values must come from the engine.
  cluster.advance(500);
  cluster.crash(member);
  cluster.start(member);
  cluster.until('a leader', () => cluster.leader !== undefined);
  const watches = member.running.watches as WatchDispatcher;
  const permissions = { checkCreate: () => null, checkExisting: () => null };
  const stream = watches.open({ send, fail() {} }, () => EMPTY_BYTES, permissions);
  const range = { key: encodeUtf8('k'), rangeEnd: encodeUtf8('l') };
  const createRequest = WatchCreateRequest.create({ ...range, prevKv: true });
  stream.request({ requestUnion: { $case: 'createRequest', createRequest } });
  seen.acknowledged = 0;
  cluster.afterTask = () => (seen.unsyncedMax = Math.max(seen.unsyncedMax, watches.unsyncedCount));
  return { cluster, member, seen, writeAll };
}

test('writers wait for slow reads of previous values, so that a fast watcher stays synced', () => {
  let events = 0;
  const { cluster, member, seen, writeAll } = setUp((_, count) => (events += count) >= 0);
  const { engine } = member;
  const get = engine.get.bind(engine);
  const delayed: (() => void)[] = [];
  jest.spyOn(engine, 'get').mockImplementation((...args) => void delayed.push(() => get(...args)));
  writeAll();
  expect(seen.acknowledged).toBeLessThan(WRITES);
  cluster.until('all events', () => {
    for (const read of delayed.splice(0)) read();
    return events === WRITES;
  });
  expect(seen).toEqual({ acknowledged: WRITES, unsyncedMax: 0 });
});

test('writers do not wait for a client that has stopped reading', () => {
  const { seen, writeAll } = setUp(() => false);
  writeAll();
  expect(seen).toEqual({ acknowledged: WRITES, unsyncedMax: 1 });
});

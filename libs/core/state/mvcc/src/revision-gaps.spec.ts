import { EMPTY_BYTES, Random, assert, encodeUtf8 } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  TxnRequest,
} from '@conclave/wire';
import { bumpedRevisionRow, readEtcdCompactions } from './index.js';
import { encodeNumber } from './encoding/rows.js';
import { GAPS_ROW, RevisionGaps, decodeGaps } from './revision-gaps.js';
import { StoreHarness } from './testing/store-harness.js';

const END = 12_000_000_000_000;
const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

function put(harness: StoreHarness, key: string, value = EMPTY_BYTES): number {
  const request = PutRequest.create({ key: encodeUtf8(key), value });
  harness.write({ type: 'put', request });
  return harness.store.revision;
}

/** Returns the keys at `revision` with their mod revisions, or the error code. */
function list(harness: StoreHarness, revision: number): string {
  const result = harness.range(RangeRequest.create({ ...ALL, revision }));
  if (!result.ok) return result.code;
  const { kvs } = RangeResponse.decode(result.body);
  return kvs.map(({ key, modRevision }) => `${String.fromCharCode(...key)}@${modRevision}`).join();
}

/** Returns the revision of every event from `lo` on, read as an unsynced watcher does. */
function eventRevisions(harness: StoreHarness, lo: number): number[] {
  const found: number[] = [];
  for (let next = lo, reads = 0; next <= harness.store.revision; reads++) {
    assert(reads < 1_000, 'the reads do not step through a gap');
    const ranges = [{ key: '', end: null }];
    const result = harness.history({ lo: next, ranges, limit: 3, prevKv: true });
    assert(result.ok, 'the history is not compacted');
    found.push(...result.events.map(({ main }) => main));
    ({ next } = result);
    expect(harness.store.gaps.canceling(next)).toBeNull();
  }
  return found;
}

/** A store that was recovered at revision 3. */
function recovered(): StoreHarness {
  const harness = new StoreHarness();
  put(harness, 'a');
  put(harness, 'b');
  harness.store.addGap(END);
  return harness;
}

function restart(harness: StoreHarness): void {
  harness.flush();
  harness.reopen();
}

test('a gap changes neither the revision, the hash nor the history until the next write', () => {
  const plain = new StoreHarness();
  for (const key of 'ab') put(plain, key);
  const harness = recovered();
  restart(harness);
  expect(harness.hashKv(0)).toEqual(plain.hashKv(0));
  expect(put(harness, 'c')).toBe(END + 1);
  expect(harness.hashKv(3)).toEqual({ ...plain.hashKv(3), revision: END + 1 });
  const lists = [2, 3, END, END + 1].map((revision) => list(harness, revision));
  expect(lists).toEqual(['a@2', 'a@2,b@3', 'a@2,b@3', `a@2,b@3,c@${END + 1}`]);
});

test.each([
  ['before', (): void => undefined],
  ['after', (harness: StoreHarness): void => void put(harness, 'c')],
])('a skipped revision counts as compacted %s the next write', (_when, prepare) => {
  const harness = recovered();
  prepare(harness);
  const compacted = { ok: false, code: 'compacted' };
  for (const revision of [4, END - 1]) {
    const requestRange = RangeRequest.create({ ...ALL, revision });
    const success = [{ request: { $case: 'requestRange', requestRange } } as const];
    const request = TxnRequest.create({ success });
    expect(list(harness, revision)).toBe('compacted');
    expect(harness.readTxn(request)).toEqual(compacted);
    expect(harness.write({ type: 'txn', request })).toEqual(compacted);
    expect(harness.hashKv(revision)).toEqual(compacted);
    expect(harness.store.compact(revision)).toEqual(compacted);
    expect(harness.store.changedSince(revision)).toBeNull();
  }
  expect(list(harness, END + 2)).toBe('future-revision');
});

test('a crossing without a write survives a restart', () => {
  const harness = recovered();
  harness.store.crossGap();
  restart(harness);
  expect([harness.store.revision, list(harness, 0)]).toEqual([END, 'a@2,b@3']);
  expect(put(harness, 'c')).toBe(END + 1);
});

test('a revision that --bump-revision moved into the gap can be read', () => {
  const harness = recovered();
  harness.flush();
  harness.engine.write([{ type: 'put', ...bumpedRevisionRow(1_000) }], () => undefined);
  harness.tasks.run();
  harness.reopen();
  expect([list(harness, 1_000), list(harness, 1_001)]).toEqual(['a@2,b@3', 'compacted']);
  expect(put(harness, 'c')).toBe(END + 1);
});

test('for etcd, the last gap is a compaction, which is finished if no write follows it', () => {
  const harness = recovered();
  const forEtcd = (): number[] => {
    harness.flush();
    return harness.waitFor((done) =>
      readEtcdCompactions(harness.engine, (_failure, ...revisions) => done(revisions)),
    );
  };
  expect(forEtcd()).toEqual([END, END]);
  put(harness, 'c');
  expect(forEtcd()).toEqual([END, -1]);
  harness.store.compact(END + 1);
  expect(forEtcd()).toEqual([END + 1, -1]);
});

test('for etcd, a store without a gap keeps its compactions, and a damaged row is an error', () => {
  const harness = new StoreHarness();
  for (const key of 'ab') put(harness, key);
  harness.store.compact(2);
  harness.flush();
  const forEtcd = (): unknown[] =>
    harness.waitFor((done) => readEtcdCompactions(harness.engine, (...results) => done(results)));
  expect(forEtcd().slice(0, 2)).toEqual([null, 2]);
  harness.engine.write([{ type: 'put', key: GAPS_ROW, value: EMPTY_BYTES }], () => undefined);
  harness.tasks.run();
  expect(forEtcd()).toEqual(['state: cannot read the revision gaps', -1, -1]);
});

test.each([
  ['get', 0],
  ['get', 1],
  ['scan', 0],
] as const)('for etcd, a failed %s (call %d) is an error, not a missing gap', (method, failing) => {
  const harness = recovered();
  harness.flush();
  const { engine } = harness;
  const reader = { get: engine.get.bind(engine), scan: engine.scan.bind(engine) };
  const read = reader[method] as (...args: unknown[]) => void;
  let calls = 0;
  reader[method] = (...args: unknown[]) => {
    if (calls++ !== failing) return read(...args);
    (args.at(-1) as (failure: object, rows: []) => void)({ code: 'EIO', message: 'failed' }, []);
  };
  const results = harness.waitFor((done) => readEtcdCompactions(reader, (...all) => done(all)));
  expect(results).toEqual([expect.stringMatching(/EIO|cannot read/), -1, -1]);
});

describe('the list of gaps', () => {
  const [FIRST, SECOND] = [
    { after: 3, end: 10 },
    { after: 10, end: 20 },
  ];
  const rowOf = (...numbers: number[]): Uint8Array =>
    Uint8Array.from(numbers.flatMap((n) => [...encodeNumber(n)]));

  test('cancels a watch only if its client has seen a skipped revision', () => {
    const gaps = new RevisionGaps([FIRST]);
    expect([3, 4, 5, 9, 10].filter((start) => gaps.canceling(start) === FIRST)).toEqual([5, 9]);
  });

  test('drops a gap once its end is compacted, and replaces an uncrossed one', () => {
    const gaps = new RevisionGaps([FIRST]);
    expect([9, 10].map((compacted) => gaps.with(SECOND, compacted).next(0))).toEqual([
      FIRST,
      SECOND,
    ]);
    expect(gaps.with({ after: 3, end: 20 }, 0).row(3).value).toEqual(rowOf(3, 3, 20));
  });

  test('is decoded from a row with adjacent gaps', () => {
    const stored = decodeGaps(rowOf(1, 3, 10, 10, 20));
    expect([stored?.revision, stored?.gaps.next(0), stored?.gaps.last]).toEqual([1, FIRST, SECOND]);
  });

  test.each([
    ['half a gap', [3, 3]],
    ['revision 0', [0, 3, 10]],
    ['an empty gap', [3, 3, 3]],
    ['overlapping gaps', [3, 3, 10, 9, 20]],
  ])('is not decoded from a row with %s', (_what, numbers) => {
    expect(decodeGaps(rowOf(...numbers))).toBeNull();
  });
});

const SEED = testSeed(process.env);

test(`every revision can be read across any number of gaps, batches and restarts (seed ${SEED})`, () => {
  const random = new Random(SEED);
  const harness = new StoreHarness({ writeSliceKeys: 2, cacheBytesMax: random.pick([0, 1 << 20]) });
  const lists = new Map<number, string>();
  const events: number[] = [];
  for (let step = 1; step <= 150; step++) {
    const { store } = harness;
    const action = random.below(12);
    if (action < 2) store.addGap(step * 100_000_000_000);
    else if (action === 2) store.crossGap();
    else if (action === 3) harness.flush();
    else if (action === 4) restart(harness);
    else if (action === 5) {
      const { keyCount } = store;
      harness.write({ type: 'delete-range', request: DeleteRangeRequest.create(ALL) });
      for (let i = 0; i < keyCount; i++) events.push(store.revision);
    } else events.push(put(harness, random.pick([...'abcdef']), Uint8Array.of(step)));
    lists.set(harness.store.revision, list(harness, 0));
    if (step % 10 !== 0) continue;
    expect(eventRevisions(harness, 2)).toEqual(events);
    for (const [revision, keys] of lists) expect(list(harness, revision)).toBe(keys);
  }
});

test('arithmetic counts only the revisions that writes have', () => {
  const gaps = new RevisionGaps([
    { after: 3, end: 10 },
    { after: 12, end: 20 },
    { after: 20, end: 30 },
  ]);
  const written = [1, 2, 3, 11, 12, 31, 32];
  expect([3, 4, 9, 10, 25].map((one) => gaps.atOrBefore(one))).toEqual([3, 3, 3, 10, 20]);
  for (let to = 1; to <= 32; to++) {
    const earlier = written.filter((one) => one <= to).reverse();
    expect(earlier.map((_, writes) => gaps.before(to, writes))).toEqual(earlier);
    for (let from = 1; from <= 32; from++) {
      expect(gaps.writesBetween(from, to)).toBe(earlier.filter((one) => one > from).length);
    }
  }
});

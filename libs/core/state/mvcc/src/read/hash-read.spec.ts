import { type EngineOp, type EngineSnapshot, Random, encodeUtf8 } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { DeleteRangeRequest, PutRequest } from '@conclave/wire';
import { versionRow } from '../encoding/rows.js';
import { KvStore, type ScrubSlice, type VersionPosition, readCompactions } from '../index.js';
import { StoreHarness } from '../testing/store-harness.js';

const SEED = testSeed(process.env);

/** Returns the HashKV of a new store loaded from the snapshot. */
function hashOf(at: StoreHarness, snapshot: EngineSnapshot): readonly [number, number, number] {
  const store = new KvStore({}, { engine: snapshot, scheduler: at.tasks });
  at.waitFor<string | null>((done) => store.load(done));
  const result = at.waitFor<Parameters<Parameters<KvStore['hashKv']>[1]>[0]>((done) =>
    store.hashKv(0, done),
  );
  if (!result.ok) throw new Error(result.code);
  return [result.hash, result.revision, result.compactRevision];
}

test(`a backup's hash equals HashKV of its snapshot (SEED=${SEED})`, () => {
  const random = new Random(SEED);
  const at = new StoreHarness({ rangeSliceRows: 1, compactionBatchRows: 4 });
  const key = (): Uint8Array => encodeUtf8(`k${random.below(12)}`);
  const writeSome = (): void => {
    for (let i = random.below(12); i >= 0; i--) {
      if (random.below(4) === 0) {
        at.write({ type: 'delete-range', request: DeleteRangeRequest.create({ key: key() }) });
      } else {
        const value = encodeUtf8(`${random.below(1_000)}`);
        at.write({ type: 'put', request: PutRequest.create({ key: key(), value }) });
      }
    }
  };
  const compactSome = (): void => {
    const { revision, compactRevision } = at.store;
    const to = compactRevision + random.below(Math.max(1, revision - compactRevision + 1));
    if (to > compactRevision && to > 0) at.store.compact(to);
    for (let i = random.below(6); i > 0; i--) {
      at.store.compactionStep();
      at.tasks.run();
    }
  };
  for (let round = 0; round < 40; round++) {
    writeSome();
    compactSome();
    at.flush();
    const snapshot = at.engine.snapshot();
    const { writtenRevision: revision, compactRevision } = at.store;
    let hash: number | null = null;
    at.store.hashAt(revision, (result) => (hash = result));
    // Later writes and compactions must not remove versions that the hash needs.
    writeSome();
    compactSome();
    at.tasks.run();
    const compacted = at.waitFor<number>((done) => readCompactions(snapshot, (_, n) => done(n)));
    expect(compacted).toBe(compactRevision);
    expect([hash, revision, compactRevision]).toEqual(hashOf(at, snapshot));
    snapshot.release();
    if (random.below(3) === 0) at.compactFully();
  }
});

test('a compaction waits for a hash that is being computed', () => {
  // Otherwise the compaction would wait for its own hash, which is queued behind the other.
  const at = new StoreHarness({ retainedHashes: 0 });
  for (let i = 0; i < 20; i++) {
    at.write({ type: 'put', request: PutRequest.create({ key: encodeUtf8(`k${i % 7}`) }) });
  }
  const { revision } = at.store;
  const expected = at.waitFor<number | null>((done) => at.store.hashAt(revision, done));
  const hash = at.waitFor<number | null>((done) => {
    at.store.hashAt(revision, done);
    at.store.compact(revision);
    for (let i = 0; i < 10; i++) at.store.compactionStep();
  });
  expect(hash).toBe(expected);
});

test('HashKV and compaction read no records', () => {
  const at = new StoreHarness({ cacheBytesMax: 0 });
  for (let i = 0; i < 20; i++) {
    at.write({ type: 'put', request: PutRequest.create({ key: encodeUtf8(`k${i % 7}`) }) });
  }
  at.flush();
  const reads = [jest.spyOn(at.engine, 'get'), jest.spyOn(at.engine, 'scan')];
  at.store.compact(15);
  at.compactFully();
  expect(at.store.compactionHashes).toHaveLength(1);
  expect(at.hashKv(0).ok).toBe(true);
  for (const read of reads) expect(read).not.toHaveBeenCalled();
});

function scrub(at: StoreHarness): { versions: number; damaged: string[] } {
  const result = { versions: 0, damaged: [] as string[] };
  let from: VersionPosition | null = null;
  do {
    const start: VersionPosition | null = from;
    let next: unknown;
    const slice: ScrubSlice | null = at.waitFor((done) => (next = at.store.scrub(start, done)));
    expect(next).toBe(slice?.next);
    result.versions += slice?.versions ?? 0;
    for (const { key, main } of slice?.damaged ?? []) result.damaged.push(`${key}@${main}`);
    from = slice?.next ?? null;
  } while (from !== null);
  return result;
}

test('finds altered and missing records, even if they are cached', () => {
  const at = new StoreHarness({ rangeSliceRows: 3 });
  for (let i = 0; i < 10; i++) {
    at.write({ type: 'put', request: PutRequest.create({ key: encodeUtf8(`k${i % 4}`) }) });
  }
  at.flush();
  expect(scrub(at)).toEqual({ versions: 10, damaged: [] });
  const ops: EngineOp[] = [
    { type: 'put', key: versionRow(3, 0, false), value: encodeUtf8('other') },
    { type: 'delete', key: versionRow(9, 0, false) },
  ];
  at.engine.write(ops, () => undefined);
  at.tasks.run();
  expect(scrub(at)).toEqual({ versions: 10, damaged: ['k1@3', 'k3@9'] });
});

test(`hashing in several passes equals hashing in one (SEED=${SEED})`, () => {
  const random = new Random(SEED);
  // With these options, a pass covers 256 versions.
  const at = new StoreHarness({ rangeSliceRows: 1, cacheBytesMax: 2 ** 20 });
  for (let round = 0; round < 4; round++) {
    for (let i = 0; i < 900; i++) {
      const key = encodeUtf8(`k${random.below(random.pick([5, 2_000]))}`);
      at.write({ type: 'put', request: PutRequest.create({ key, value: encodeUtf8(`${i}`) }) });
    }
    // One revision spans several passes.
    const range = { key: encodeUtf8('k'), rangeEnd: encodeUtf8(`k${5 + random.below(5)}`) };
    at.write({ type: 'delete-range', request: DeleteRangeRequest.create(range) });
    if (round === 2) at.store.compact(1_000 + random.below(1_000));
    at.flush();
    expect(at.hashKv(0)).toMatchObject({ hash: hashOf(at, at.engine.snapshot())[0] });
  }
});

import { type EngineRow, Random, crc32c, encodeUtf8 } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { DeleteRangeRequest, PutRequest, RangeRequest } from '@conclave/wire';
import { type EtcdCompactions, EtcdVersionConverter } from '../index.js';
import { StoreHarness } from '../testing/store-harness.js';

const ALL = RangeRequest.create({ key: encodeUtf8('\0'), rangeEnd: encodeUtf8('\0') });

/** Returns a store's versions in etcd's format. */
function versionsOf(at: StoreHarness): { key: Uint8Array; value: Uint8Array }[] {
  const rows = at.engine.dump().filter((row) => row.key[0] === 0x76);
  return rows.map(({ key, value }) => ({ key: key.subarray(1), value }));
}

function convert(versions: readonly EngineRow[], compactions: EtcdCompactions): StoreHarness {
  const converter = new EtcdVersionConverter(compactions, new Set(), 300);
  const rows: EngineRow[] = [];
  for (const { key, value } of versions) {
    expect(converter.add(key, value)).toBeNull();
    if (rows.length % 7 === 0) rows.push(...converter.take());
  }
  rows.push(...converter.end());
  const other = new StoreHarness({ cacheBytesMax: 0, retainedHashes: 0 });
  other.engine.write(
    rows.map((row) => ({ type: 'put' as const, ...row })),
    () => undefined,
  );
  other.tasks.run();
  other.reopen();
  return other;
}

function fill(at: StoreHarness, random: Random, writes: number): void {
  for (let i = 0; i < writes; i++) {
    const key = encodeUtf8(`k${random.below(30)}`);
    const value = new Uint8Array(random.below(100)).fill(i);
    if (random.below(4) > 0) at.write({ type: 'put', request: PutRequest.create({ key, value }) });
    else {
      const rangeEnd = encodeUtf8(random.below(2) === 0 ? '' : 'k2');
      at.write({ type: 'delete-range', request: DeleteRangeRequest.create({ key, rangeEnd }) });
    }
  }
}

test('a database whose revision was bumped twice loads, and the markers are not keys', () => {
  const at = new StoreHarness({ cacheBytesMax: 0, retainedHashes: 0 });
  at.write({ type: 'put', request: PutRequest.create({ key: encodeUtf8('a') }) });
  at.flush();
  const markers = [1_000, 2_000].map((main) => {
    const key = new Uint8Array(17).fill(0x5f, 8, 9);
    new DataView(key.buffer).setBigUint64(0, BigInt(main));
    return { key, value: new Uint8Array(0) };
  });
  const other = convert([...versionsOf(at), ...markers], { scheduled: 2_000, finished: 1_000 });
  other.compactFully();
  expect(other.store.revision).toBe(2_000);
  expect(other.range(ALL)).toEqual({ ...at.range(ALL), revision: 2_000 });
});

const seed = testSeed(process.env);

test(`a store built from converted versions responds like the original (SEED=${seed})`, () => {
  const random = new Random(seed);
  for (let round = 0; round < 20; round++) {
    const at = new StoreHarness({ cacheBytesMax: 0, retainedHashes: 0 });
    fill(at, random, 200);
    const compacted = random.below(3) === 0 ? -1 : 2 + random.below(at.store.revision - 2);
    if (compacted > 0) {
      at.store.compact(compacted);
      at.compactFully();
    }
    fill(at, random, 50);
    at.flush();
    const isInProgress = random.below(2) === 0;
    const finished = isInProgress ? -1 : compacted;
    const other = convert(versionsOf(at), { scheduled: compacted, finished });
    expect([other.store.revision, other.store.compactRevision, other.store.keyCount]).toEqual([
      at.store.revision,
      at.store.compactRevision,
      at.store.keyCount,
    ]);
    other.compactFully();
    for (const revision of [0, Math.max(2, compacted), at.store.revision - 20]) {
      const request = { ...ALL, revision };
      expect(other.range(request)).toEqual(at.range(request));
      expect(other.hashKv(revision)).toEqual(at.hashKv(revision));
    }
    // The converted store accepts writes and survives a restart.
    fill(other, random, 20);
    other.flush();
    other.reopen();
  }
});

test('reports missing leases that live keys refer to', () => {
  const at = new StoreHarness();
  at.leases.add(1n).add(2n).add(3n).add(4n);
  const put = (key: string, lease: bigint): void => {
    at.write({ type: 'put', request: PutRequest.create({ key: encodeUtf8(key), lease }) });
  };
  put('there', 1n);
  put('gone', 2n);
  put('moved', 3n);
  put('moved', 1n);
  put('deleted', 4n);
  const request = DeleteRangeRequest.create({ key: encodeUtf8('deleted') });
  at.write({ type: 'delete-range', request });
  at.flush();
  const convert = new EtcdVersionConverter({ scheduled: -1, finished: -1 }, new Set([1n]));
  for (const { key, value } of versionsOf(at)) convert.add(key, value);
  expect([...convert.missingLeases]).toEqual([2n]);
});

test('rejects invalid and out-of-order versions', () => {
  const at = new StoreHarness();
  const put = PutRequest.create({ key: encodeUtf8('a') });
  for (let i = 0; i < 2; i++) at.write({ type: 'put', request: put });
  at.flush();
  const [one, two] = versionsOf(at) as [EngineRow, EngineRow];
  const convert = new EtcdVersionConverter({ scheduled: -1, finished: -1 }, new Set());
  expect(convert.add(one.key.subarray(1), one.value)).toBe('a key version has no revision');
  expect(convert.add(one.key, Uint8Array.of(255))).toBe('cannot decode the key at revision 2');
  expect(convert.add(two.key, two.value)).toBeNull();
  expect(convert.add(one.key, one.value)).toBe('revision 2 is out of order');
});

test("includes etcd's revision bump marker in the hash", () => {
  const at = new StoreHarness();
  const put = PutRequest.create({ key: encodeUtf8('a') });
  for (let i = 0; i < 3; i++) at.write({ type: 'put', request: put });
  at.flush();
  const raised = new Uint8Array(17);
  new DataView(raised.buffer).setBigUint64(0, 1_000n);
  raised[8] = 0x5f;
  const versions = [...versionsOf(at), { key: raised, value: new Uint8Array(0) }];
  const other = convert(versions, { scheduled: 1_000, finished: -1 });
  expect([other.store.revision, other.store.compactRevision]).toEqual([1_000, 1_000]);
  // etcd retains and hashes both the newest version of `a` and the marker.
  const kept = versions.slice(-2).flatMap(({ key, value }) => [key, value]);
  const hash = crc32c(Buffer.concat([Buffer.from('key'), ...kept]));
  expect(other.hashKv(0)).toMatchObject({ hash });
  other.compactFully();
  expect(other.hashKv(0)).toMatchObject({ hash });
  expect(other.range(ALL)).toMatchObject({ count: 1 });
});

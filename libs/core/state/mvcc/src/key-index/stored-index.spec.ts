/** Tests the stored key index: checkpoints, the migration from format 1, and invalid rows. */
import { type EngineOp, encodeUtf8, fromByteString, toByteString, toHex } from '@conclave/base';
import { DeleteRangeRequest, PutRequest, RangeRequest } from '@conclave/wire';
import { encodeNumber, versionRow } from '../encoding/rows.js';
import { StoreHarness } from '../testing/store-harness.js';

const ALL = RangeRequest.create({ key: encodeUtf8('\0'), rangeEnd: encodeUtf8('\0') });

/** A checkpoint part holds 8 versions. */
const newStore = (): StoreHarness =>
  new StoreHarness({ cacheBytesMax: 0, compactionBatchRows: 1, smallIndexKeys: 0 });

function put(at: StoreHarness, key: string, lease = 0n): void {
  const request = PutRequest.create({ key: encodeUtf8(key), value: encodeUtf8(key), lease });
  at.write({ type: 'put', request });
}

function fill(at: StoreHarness): void {
  at.leases.add(7n);
  for (let i = 0; i < 60; i++) put(at, `k${i % 25}`, i % 9 === 0 ? 7n : 0n);
  at.write({ type: 'delete-range', request: DeleteRangeRequest.create({ key: encodeUtf8('k3') }) });
}

function contents(at: StoreHarness): unknown {
  return [at.range(ALL), at.range({ ...ALL, revision: at.store.compactRevision }), at.hashKv(0)];
}

const rowsOf = (at: StoreHarness, kind: string): number =>
  at.engine.dump().filter(({ key }) => toByteString(key).startsWith(kind)).length;

function write(at: StoreHarness, op: EngineOp): void {
  at.engine.write([op], () => undefined);
  at.tasks.run();
}

test('a checkpoint replaces the index rows of earlier batches', () => {
  const at = newStore();
  fill(at);
  const expected = contents(at);
  for (let batch = 0; batch < 10; batch++) at.flush();
  expect([rowsOf(at, 'i'), rowsOf(at, 'k')]).toEqual([0, 8]);
  at.reopen();
  expect(contents(at)).toEqual(expected);
});

test.each([0, 2 ** 20])('merges later batches into the checkpoint (cache: %i bytes)', (cache) => {
  const at = new StoreHarness({ cacheBytesMax: cache, compactionBatchRows: 30, smallIndexKeys: 0 });
  for (let i = 0; i < 900; i++) put(at, `k${(i * 7) % 900}`);
  for (let batch = 0; batch < 5; batch++) at.flush();
  for (let i = 0; i < 200; i++) {
    put(at, ['a', 'k', 'z'][i % 3] + String((i * 37) % 150) + (i % 2 === 0 ? '' : '+'));
    if (i % 50 === 49) at.flush();
  }
  expect([rowsOf(at, 'i'), rowsOf(at, 'k')]).toEqual([4, 4]);
  const expected = contents(at);
  at.reopen();
  expect(contents(at)).toEqual(expected);
});

test('a checkpoint starts again if a compaction drops versions of the key that it is saving', () => {
  for (let batches = 0; batches < 4; batches++) {
    const at = newStore();
    for (let i = 0; i < 40; i++) put(at, 'hot');
    at.flush();
    at.store.compact(30);
    while (at.store.droppedVersions < 20) {
      at.store.compactionStep();
      at.tasks.run();
    }
    const expected = contents(at);
    for (let batch = 0; batch <= batches; batch++) at.flush();
    at.reopen();
    expect(contents(at)).toEqual(expected);
  }
});

test('the migration from format 1 survives a crash after any batch', () => {
  const isMigrated: boolean[] = [];
  for (let batches = 0; batches < 12; batches++) {
    const at = newStore();
    fill(at);
    at.store.compact(20);
    at.compactFully();
    at.downgrade();
    at.reopen();
    for (let i = 0; i < batches; i++) {
      put(at, `k${i}`);
      at.flush();
    }
    const expected = contents(at);
    // A batch that is lost, as after a crash or a write to a full disk.
    at.store.takeOps();
    at.reopen();
    expect(contents(at)).toEqual(expected);
    isMigrated.push(rowsOf(at, 'ccheckpoint') === 1);
  }
  expect([isMigrated[1], isMigrated.at(-1)]).toEqual([false, true]);
});

test('the legacy view has the rows that format 1 defines', () => {
  const at = newStore();
  put(at, 'a');
  at.store.compact(2);
  at.compactFully();
  at.downgrade();
  const rows = at.engine.dump().map(({ key, value }) => [toHex(key), toHex(value)]);
  expect(rows).toEqual([
    [toHex(encodeUtf8('cformat')), '0000000000000001'],
    [toHex(encodeUtf8('cscheduled')), '0000000000000002'],
    ['6900000000000000020000000000000000', '0100020001610201'],
    [toHex(versionRow(2, 0, false)), '0a01611002180220012a0161'],
  ]);
});

test.each([
  ['cformat', encodeNumber(3), 'state: unsupported store format 3'],
  ['ccheckpoint', Uint8Array.of(1), 'state: invalid index checkpoint number'],
  ['cformat', null, 'state: the store has rows but no format version'],
  ['i\0\0\0\0\0\0\0\x09', Uint8Array.of(9), 'index row: unknown format 9'],
  ['i\0\0\0\0\0\0\0\x09', Uint8Array.of(2, 0, 2), 'index row: invalid version at offset 1'],
])('rejects an invalid row %j', (name, value, message) => {
  const at = newStore();
  put(at, 'a');
  at.flush();
  const key = fromByteString(name);
  write(at, value === null ? { type: 'delete', key } : { type: 'put', key, value });
  expect(() => at.reopen()).toThrow(message);
});

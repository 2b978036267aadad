import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import {
  type EngineOp,
  type EngineReader,
  Random,
  encodeUtf8,
  onLargeAllocation,
} from '@conclave/base';
import { encodeChecksummed } from '../files/checksummed-text.js';
import { RocksEngine } from './rocks-engine.js';
import { loadRocks, openRocks } from './binding.js';
import { flipBit, temporaryDirectory } from '../testing/temporary.js';
import { close, flush, get, measure, put, reclaim, scan, write } from '../testing/engine-driver.js';

test('reads rows by key and by range, and applies batches in order', async () => {
  const engine = await RocksEngine.open(path.join(temporaryDirectory(), 's'));
  expect(await write(engine, put('b', '2'), put('a', '1'), put('c', '3'), put('d', ''))).toBe('ok');
  expect(await get(engine, 'c', 'x', 'a', 'd')).toBe('3 - 1 ');
  expect(await scan(engine, '', null)).toBe('a=1 b=2 c=3 d=');
  expect(await scan(engine, 'b', 'd')).toBe('b=2 c=3');
  expect(await scan(engine, 'a', null, 2)).toBe('a=1 b=2');
  expect(await scan(engine, 'b', '')).toBe('');
  const range: EngineOp = { type: 'delete-range', lo: encodeUtf8('a'), hi: encodeUtf8('c') };
  await write(engine, range, put('b', '9'), { type: 'delete', key: encodeUtf8('d') });
  expect(await scan(engine, '', null)).toBe('b=9 c=3');
  expect(await close(engine)).toBe('ok');
});

test('a batch that exceeds the memtables is written between reads', async () => {
  const memoryBytes = 8 * 2 ** 20;
  const directory = path.join(temporaryDirectory(), 's');
  const engine = await RocksEngine.open(directory, undefined, { memoryBytes });
  const large = { type: 'put', key: encodeUtf8('z'), value: randomBytes(memoryBytes + 1) } as const;
  const reads = [get(engine, 'a')];
  // This is called just before the batch goes to RocksDB.
  onLargeAllocation(() => {
    onLargeAllocation(null);
    reads.push(get(engine, 'a'));
  });
  expect(await write(engine, large, put('a', '1'))).toBe('ok');
  expect(await Promise.all(reads)).toEqual(['-', '1']);
  expect(await Promise.all([write(engine, large), close(engine)])).toEqual(['ok', 'ok']);
});

test('a snapshot is unaffected by later writes and can be released', async () => {
  const engine = await RocksEngine.open(path.join(temporaryDirectory(), 's'));
  await write(engine, put('a', '1'));
  const snapshot = engine.snapshot();
  await write(engine, put('a', '2'));
  expect(await get(snapshot, 'a')).toBe('1');
  expect(await scan(snapshot, '', null)).toBe('a=1');
  snapshot.release();
  expect(await get(engine, 'a')).toBe('2');
  await close(engine);
});

test('reopening discards writes after the last flush', async () => {
  const directory = path.join(temporaryDirectory(), 's');
  let engine = await RocksEngine.open(directory);
  await write(engine, put('a', '1'));
  expect(await flush(engine)).toBe('ok');
  await write(engine, put('a', '2'), put('b', '2'));
  await close(engine);
  expect(fs.readdirSync(directory).some((name) => name.endsWith('.log'))).toBe(true);
  engine = await RocksEngine.open(directory);
  expect(await scan(engine, '', null)).toBe('a=1');
  await close(engine);
});

describe('a sequential scan of a snapshot', () => {
  const keys = Array.from({ length: 2_000 }, (_, i) => `k${`${i}`.padStart(5, '0')}`);
  const rowOf = (key: string): string => `${key}=v${key}`;

  async function filled(): Promise<RocksEngine> {
    const engine = await RocksEngine.open(path.join(temporaryDirectory(), 's'));
    await write(engine, ...keys.map((key) => put(key, `v${key}`)));
    return engine;
  }

  /** Scans as `snapshot` and `mvcc` do: each scan starts just after the previous one's last row. */
  async function readOn(reader: EngineReader, limits: () => number): Promise<string> {
    const rows: string[] = [];
    for (let lo = ''; ;) {
      const limit = limits();
      const text = await scan(reader, lo, null, limit);
      if (text === '') return rows.join(' ');
      const got = text.split(' ');
      rows.push(...got);
      if (got.length < limit) return rows.join(' ');
      lo = `${(got.at(-1) as string).split('=')[0]}\0`;
    }
  }

  test('returns every row once for any scan size, despite later writes', async () => {
    const seed = Number(process.env['SEED'] ?? 20_261_124);
    const random = new Random(seed);
    const engine = await filled();
    const snapshot = engine.snapshot();
    await write(engine, put('k00100', 'new'), put('k9', 'new'));
    for (const max of [3, 40, 300, 1_000]) {
      const all = await readOn(snapshot, () => 1 + random.below(max));
      expect(all).toBe(keys.map(rowOf).join(' '));
    }
    snapshot.release();
    expect(await close(engine)).toBe('ok');
  });

  test('can be interleaved with seeks and with another scan', async () => {
    const engine = await filled();
    const snapshot = engine.snapshot();
    expect(await scan(snapshot, '', null, 2)).toBe('k00000=vk00000 k00001=vk00001');
    expect(await scan(snapshot, 'k00007', null, 1)).toBe('k00007=vk00007');
    expect(await scan(snapshot, 'k00007\0', 'k00009', 9)).toBe('k00008=vk00008');
    expect(await scan(snapshot, 'k00001\0', null, 2)).toBe('k00002=vk00002 k00003=vk00003');
    const both = await Promise.all([readOn(snapshot, () => 90), readOn(snapshot, () => 70)]);
    expect(new Set(both)).toEqual(new Set([keys.map(rowOf).join(' ')]));
    snapshot.release();
    expect(await close(engine)).toBe('ok');
  });

  test('completes if the snapshot is released during a read', async () => {
    const engine = await filled();
    const snapshot = engine.snapshot();
    await scan(snapshot, '', null, 10);
    const rest = scan(snapshot, 'k00009\0', null, 10);
    await new Promise((resolve) => setImmediate(resolve));
    snapshot.release();
    expect(await rest).toBe(keys.slice(10, 20).map(rowOf).join(' '));
    expect(await close(engine)).toBe('ok');
  });

  test('supports many concurrent scans', async () => {
    const engine = await filled();
    const snapshot = engine.snapshot();
    const all = await Promise.all(keys.slice(0, 40).map((key) => scan(snapshot, key, null, 1)));
    expect(all).toEqual(keys.slice(0, 40).map(rowOf));
    snapshot.release();
    expect(await close(engine)).toBe('ok');
  });

  test('can be abandoned by releasing the snapshot or closing the engine', async () => {
    const engine = await filled();
    const [first, second] = [engine.snapshot(), engine.snapshot()];
    await scan(first, '', null, 100);
    await scan(second, '', null, 100);
    first.release();
    expect(await close(engine)).toBe('ok');
  });

  test('yields to the event loop while it reads large rows', async () => {
    const engine = await RocksEngine.open(path.join(temporaryDirectory(), 's'));
    const big = randomBytes(75 * 1024).toString('base64');
    for (let i = 0; i < 250; i += 50) {
      const part = Array.from({ length: 50 }, (_, j) => put(`k${100 + i + j}`, big));
      await write(engine, ...part);
    }
    const snapshot = engine.snapshot();
    let iterations = 0;
    let reading = true;
    const count = (): void => {
      iterations++;
      if (reading) setImmediate(count);
    };
    setImmediate(count);
    const text = await scan(snapshot, '', null, 250);
    reading = false;
    expect(text.length).toBe(250 * (big.length + 6) - 1);
    // 25 MB in slices of 1 MiB.
    expect(iterations).toBeGreaterThan(20);
    snapshot.release();
    await close(engine);
  });
});

test('serves many concurrent reads and limits each to 1,000 rows', async () => {
  const engine = await RocksEngine.open(path.join(temporaryDirectory(), 's'));
  const ops = Array.from({ length: 3000 }, (_, i) => put(`k${`${i}`.padStart(5, '0')}`, `${i}`));
  await write(engine, ...ops);
  const replies = await Promise.all(
    Array.from({ length: 100 }, (_, i) => get(engine, `k${`${i}`.padStart(5, '0')}`)),
  );
  expect(replies).toEqual(Array.from({ length: 100 }, (_, i) => `${i}`));
  expect((await scan(engine, '', null, 1000)).split(' ')).toHaveLength(1000);
  expect(() => engine.scan(encodeUtf8(''), null, 1001, () => {})).toThrow('rows of a scan');
  await flush(engine);
  expect(engine.sizeBytes().total).toBeGreaterThan(10_000);
  await close(engine);
});

test('measure never underestimates, and is exact if no row was replaced', async () => {
  const engine = await RocksEngine.open(path.join(temporaryDirectory(), 's'));
  const held = () => measure(engine);
  const ops = Array.from({ length: 1_000 }, (_, i) => put(`k${1_000 + i}`, 'v'.repeat(95)));
  await write(engine, ...ops);
  const all = { rows: 1_000, bytes: 100_000 };
  expect(await held()).toEqual(all);
  await flush(engine);
  expect(await held()).toEqual(all);
  await write(engine, ...ops.slice(0, 10), { type: 'delete', key: encodeUtf8('k1999') });
  expect((await held()).rows).toBeGreaterThanOrEqual(999);
  await flush(engine);
  const after = await held();
  expect(after.rows).toBeGreaterThanOrEqual(999);
  expect(after.bytes).toBeGreaterThanOrEqual(99_900);
  await close(engine);
});

test('a large batch is prepared in slices and applied atomically', async () => {
  const engine = await RocksEngine.open(path.join(temporaryDirectory(), 'state'));
  let seen = 0;
  const count = 40_000;
  const ops = Array.from({ length: count }, (_, i): EngineOp => {
    const value = encodeUtf8(`${i}`);
    return {
      type: 'put',
      key: encodeUtf8(String(i).padStart(6, '0')),
      get value() {
        seen++;
        return value;
      },
    };
  });
  const written = write(engine, ...ops);
  const first = await new Promise<number>((done) => setImmediate(() => done(seen)));
  expect(first).toBeLessThan(count);
  expect(await scan(engine, '0', null, 1)).toBe('');
  await written;
  expect(await get(engine, '000000', '039999')).toBe('0 39999');
  await close(engine);
});

test('a second batch in flight fails an assertion', async () => {
  const engine = await RocksEngine.open(path.join(temporaryDirectory(), 's'));
  const first = write(engine, put('a', '1'));
  expect(() => engine.write([], () => {})).toThrow('one batch in flight');
  await first;
  await close(engine);
});

test('a checksum mismatch is a permanent error', async () => {
  const directory = path.join(temporaryDirectory(), 's');
  const engine = await RocksEngine.open(directory);
  await write(engine, put('a', '1'));
  await close(engine);
  // Bypass the engine, so that RocksDB's own checksums are valid.
  const raw = await openRocks(directory, {});
  const batch = raw.write({ autoDestroy: true });
  batch.tryPut(encodeUtf8('b'), Buffer.from('no checksum'));
  await batch.flush();
  await raw.flush();
  await raw.close();
  const again = await RocksEngine.open(directory);
  expect(await get(again, 'x')).toBe('-');
  expect(await get(again, 'b')).toBe('ECORRUPT');
  expect(await get(again, 'x')).toBe('ECORRUPT');
  expect(await write(again, put('c', '1'))).toBe('ECORRUPT');
  await close(again);
});

test('a flipped bit in a table file causes an error, never a wrong value', async () => {
  const directory = path.join(temporaryDirectory(), 's');
  let engine = await RocksEngine.open(directory);
  const ops = Array.from({ length: 500 }, (_, i) => put(`k${1000 + i}`, `value ${i}`));
  await write(engine, ...ops);
  await flush(engine);
  const whole = await scan(engine, '', null);
  await close(engine);
  const table = path.join(
    directory,
    fs.readdirSync(directory).find((n) => n.endsWith('.sst')) ?? '',
  );
  const size = fs.statSync(table).size;
  let found = 0;
  for (let i = 0; i < 12; i++) {
    const offset = Math.floor((size * i) / 12);
    flipBit(table, offset, 16);
    try {
      engine = await RocksEngine.open(directory);
      const reply = await scan(engine, '', null);
      if (reply !== whole) {
        expect(reply).not.toContain('=');
        found++;
      }
      await close(engine);
    } catch (error) {
      expect(error).toMatchObject({ code: 'corrupt' });
      found++;
    }
    flipBit(table, offset, 16);
  }
  expect(found).toBeGreaterThan(6);
});

test('rejects a missing or truncated table file', async () => {
  for (const damage of [
    (file: string) => fs.rmSync(file),
    (file: string) => fs.truncateSync(file, 100),
  ]) {
    const directory = path.join(temporaryDirectory(), 's');
    const engine = await RocksEngine.open(directory);
    await write(engine, put('a', '1'));
    await flush(engine);
    await close(engine);
    const table = fs.readdirSync(directory).find((name) => name.endsWith('.sst')) ?? '';
    damage(path.join(directory, table));
    await expect(RocksEngine.open(directory)).rejects.toMatchObject({ code: 'corrupt' });
  }
});

test('rejects an unsupported state format', async () => {
  const directory = path.join(temporaryDirectory(), 's');
  await close(await RocksEngine.open(directory));
  fs.writeFileSync(path.join(directory, 'CONCLAVE-FORMAT'), encodeChecksummed(9, {}));
  await expect(RocksEngine.open(directory)).rejects.toMatchObject({
    code: 'unknown-format',
    message: expect.stringContaining('unsupported format 9; this build supports 2') as string,
  });
});

test.each([
  [
    'libatomic.so.1: cannot open shared object file: No such file or directory',
    'apt-get install -y libatomic1',
  ],
  [
    "/lib64/libstdc++.so.6: version `GLIBCXX_3.4.30' not found (required by rocksdb-native.node)",
    'does not provide GLIBCXX_3.4.30; use the Conclave container image',
  ],
  ["/lib64/libc.so.6: version `GLIBC_2.33' not found", 'does not provide GLIBC_2.33'],
  [
    "Cannot find addon '.'\nCandidates:\n- prebuilds/linux-x64-musl/a.node",
    'this system uses musl',
  ],
  [
    'Error loading shared library libatomic.so.1: No such file or directory',
    'this system uses musl',
  ],
  ["Cannot find addon '.'\nCandidates:\n- prebuilds/linux-s390x/a.node", 'has no prebuilt binary'],
  ["Cannot find module '/opt/prebuilds/linux-s390x/a.node'", 'has no prebuilt binary'],
  ['invalid ELF header', 'cannot load RocksDB: Cannot load addon: invalid ELF header'],
])('explains the loader error %j', (loaderError, explanation) => {
  const load = (): never => {
    throw new Error('Cannot load addon', { cause: new Error(loaderError) });
  };
  expect(() => loadRocks(load)).toThrow(explanation);
});

describe('reclaim', () => {
  const MIB = 1024 * 1024;
  const keys = Array.from({ length: 64 }, (_, i) => `k${`${i}`.padStart(2, '0')}`);
  const value = randomBytes((MIB / 16) * 3).toString('base64');

  /** Returns an engine with 16 MiB in tables, in which all rows but the first were deleted. */
  async function emptied(directory: string): Promise<RocksEngine> {
    const engine = await RocksEngine.open(directory);
    for (const key of keys) await write(engine, put(key, value));
    expect(engine.sizeBytes().inUse).toBeGreaterThan(16 * MIB);
    await flush(engine);
    expect(engine.sizeBytes().inUse).toBeGreaterThan(16 * MIB);
    const deletes = keys
      .slice(1)
      .map((key): EngineOp => ({ type: 'delete', key: encodeUtf8(key) }));
    await write(engine, ...deletes);
    await flush(engine);
    return engine;
  }

  test('frees the space of deleted rows, even after a restart', async () => {
    const directory = path.join(temporaryDirectory(), 's');
    await close(await emptied(directory));
    const engine = await RocksEngine.open(directory);
    expect(engine.sizeBytes().inUse).toBeGreaterThan(11 * MIB);
    expect(await reclaim(engine)).toBe('ok');
    const { total, inUse } = engine.sizeBytes();
    expect(total).toBeLessThan(MIB);
    expect(inUse).toBeLessThan(MIB);
    expect(await get(engine, 'k00', 'k01')).toBe(`${value} -`);
    await close(engine);
  });

  test('waits until snapshots are released', async () => {
    const engine = await RocksEngine.open(path.join(temporaryDirectory(), 's'));
    await write(engine, put('a', value));
    await flush(engine);
    const snapshot = engine.snapshot();
    await write(engine, { type: 'delete', key: encodeUtf8('a') });
    let given = false;
    const reclaimed = reclaim(engine).then((text) => {
      given = true;
      return text;
    });
    expect(await get(snapshot, 'a')).toBe(value);
    expect(given).toBe(false);
    snapshot.release();
    expect(await reclaimed).toBe('ok');
    expect(engine.sizeBytes().inUse).toBeLessThan(MIB / 8);
    await close(engine);
  });

  test('does not prevent the engine from closing', async () => {
    const directory = path.join(temporaryDirectory(), 's');
    const engine = await emptied(directory);
    const snapshot = engine.snapshot();
    const waiting = reclaim(engine);
    snapshot.release();
    expect(await close(engine)).toBe('ok');
    expect(await waiting).toBe('ok');
    const again = await RocksEngine.open(directory);
    const reclaimed = reclaim(again);
    expect(await close(again)).toBe('ok');
    expect(await reclaimed).toBe('ok');
  });
});

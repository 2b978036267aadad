/** Opens a saved state of format 2. See `testdata/release/README.md`. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KvStore, type RangeResult } from '@conclave/mvcc';
import { RocksEngine } from '@conclave/storage';
import { RangeRequest, RangeResponse } from '@conclave/wire';
import { REPO_ROOT } from '../testing/paths.js';

const scheduler = { yieldTo: (task: () => void): void => void setImmediate(task) };

/** The saved values of the key `large`. */
const large = (length: number): string =>
  Array.from({ length }, (_, i) => `"f:lastTransitionTime":{} ${(i * 2654435761) % 99991}`).join();

async function list(store: KvStore, revision: number): Promise<unknown[]> {
  const request = RangeRequest.create({
    key: Uint8Array.of(0),
    rangeEnd: Uint8Array.of(0),
    revision,
  });
  const result = await new Promise<RangeResult>((done) => store.range(request, done));
  if (!result.ok) throw new Error(result.code);
  return RangeResponse.decode(result.body).kvs.map(({ key, value, lease }) => {
    return [Buffer.from(key).toString(), Buffer.from(value).toString(), lease];
  });
}

test('a saved state of format 2 has its values, history and hash', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'conclave-format-'));
  cpSync(join(REPO_ROOT, 'apps/e2e/testdata/release/state-format-2'), directory, {
    recursive: true,
  });
  const engine = await RocksEngine.open(directory);
  try {
    const store = new KvStore({}, { engine, scheduler });
    expect(await new Promise((done) => store.load(done))).toBeNull();
    expect(await list(store, 0)).toEqual([
      ['large', large(400), 0n],
      ['leased', 'b', 7n],
      ['small', 'a', 0n],
    ]);
    expect(await list(store, 4)).toEqual([
      ['large', large(100), 0n],
      ['small', 'a', 0n],
    ]);
    const hash = await new Promise((done) => store.hashKv(0, done));
    expect(hash).toMatchObject({ hash: 3655392159, revision: 8, compactRevision: 4 });
    const scrub = await new Promise((done) => store.scrub(null, done));
    expect(scrub).toMatchObject({ next: null, versions: 6, damaged: [] });
  } finally {
    await new Promise((done) => engine.close(done));
    rmSync(directory, { recursive: true });
  }
});

import fs from 'node:fs';
import path from 'node:path';

import type { EngineOp } from '@conclave/base';
import { RocksEngine } from './rocks-engine.js';
import { temporaryDirectory } from '../testing/temporary.js';
import { endOfEdits, repairTornManifest } from './torn-manifest.js';

const key = (n: number): Uint8Array => Uint8Array.of(n);

/** Creates a closed state with three flushes of one row each. */
async function flushed(): Promise<{ directory: string; manifest: string }> {
  const directory = path.join(temporaryDirectory(), 'state');
  const engine = await RocksEngine.open(directory);
  for (let n = 1; n <= 3; n++) {
    const ops: EngineOp[] = [{ type: 'put', key: key(n), value: key(n) }];
    await new Promise<void>((done) => engine.write(ops, () => done()));
    await new Promise<void>((done) => engine.flush(() => done()));
  }
  await new Promise<void>((done) => engine.close(() => done()));
  const current = fs.readFileSync(path.join(directory, 'CURRENT'), 'utf8').trim();
  return { directory, manifest: path.join(directory, current) };
}

async function rows(directory: string, reported: string[]): Promise<number> {
  const engine = await RocksEngine.open(directory, (what) => reported.push(what));
  const found = await new Promise<number>((resolve) => {
    engine.scan(key(0), null, 10, (failure, all) => resolve(failure === null ? all.length : -1));
  });
  await new Promise<void>((done) => engine.close(() => done()));
  return found;
}

test('truncates a torn manifest write and preserves all flushed rows', async () => {
  const { directory, manifest } = await flushed();
  const whole = fs.readFileSync(manifest);
  expect(endOfEdits(whole)).toBe(whole.length);
  // A partly written edit of 100 bytes: its header and start, followed by zeros.
  const torn = Buffer.concat([whole.subarray(0, 40), Buffer.alloc(67)]);
  torn.writeUInt16LE(100, 4);
  fs.appendFileSync(manifest, torn);
  const reported: string[] = [];
  expect(await rows(directory, reported)).toBe(3);
  expect(reported).toEqual([`${manifest}: truncated 107 bytes of an incomplete write`]);
});

test('leaves the manifest unchanged if valid edits follow the damage', async () => {
  const { directory, manifest } = await flushed();
  const bytes = fs.readFileSync(manifest);
  const middle = bytes.length >> 1;
  bytes[middle] = (bytes[middle] as number) ^ 1;
  fs.writeFileSync(manifest, bytes);
  expect(endOfEdits(bytes)).toBeNull();
  expect(repairTornManifest(directory)).toBeNull();
  expect(fs.readFileSync(manifest)).toEqual(bytes);
});

test('does not truncate a manifest that has no valid edit', () => {
  expect(endOfEdits(Buffer.alloc(0))).toBeNull();
  expect(endOfEdits(Buffer.alloc(4096))).toBeNull();
  expect(endOfEdits(Buffer.alloc(200_000, 1))).toBeNull();
});

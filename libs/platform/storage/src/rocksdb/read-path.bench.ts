/**
 * Measures the CPU time per value, on all threads, of each step of reading uncached values. Their sum
 * is the floor for a full list, whatever the rest of the server costs. To run it:
 *
 *     npx esbuild libs/platform/storage/src/rocksdb/read-path.bench.ts --bundle --platform=node \
 *       --conditions=@conclave/source --external:rocksdb-native --external:@toondepauw/node-zstd \
 *       --log-level=error | node
 *
 * The values resemble those of `npm run bench -- kubernetes`, and are read in a scattered order, as a
 * list reads them. The files are in the page cache. Each step reports the best of three runs.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type DiskDone, Random } from '@conclave/base';
import { multiGet } from './binding.js';
import { Compression, type StoredValue } from './compression.js';
import { openStateDatabase } from './open-database.js';
import { RocksEngine } from './rocks-engine.js';
import { decodeRow } from './row-format.js';

const VALUES = Number(process.env['VALUES'] ?? 32_000);
const VALUE_BYTES = 4_096;
/** The values of one slice of a response. */
const BATCH = Number(process.env['BATCH'] ?? 64);
const WORDS = (
  'metadata labels annotations container image registry.example/app resources limits requests cpu ' +
  'memory volumeMounts status conditions lastTransitionTime Ready True fieldsV1 f:spec f:status ' +
  'kubelet Update'
).split(' ');

const random = new Random(1);
const keyOf = (i: number): Buffer => Buffer.from(`v${String(i).padStart(16, '0')}`);

function valueText(): Buffer {
  const text = Buffer.alloc(2 ** 22);
  for (let at = 0; at < text.length;) {
    const id = (): string => (2 ** 24 + random.below(2 ** 24)).toString(16).slice(1);
    if (random.below(4) === 0) at += text.write(id() + id(), at);
    at += text.write(random.pick(WORDS), at);
    if (at < text.length) text[at++] = random.below(32);
  }
  return text;
}

function completion(start: (done: DiskDone) => void): Promise<void> {
  return new Promise((resolve, reject) =>
    start((failure) => (failure === null ? resolve() : reject(new Error(failure.message)))),
  );
}

async function fill(directory: string): Promise<void> {
  const engine = await RocksEngine.open(directory);
  const text = valueText();
  for (let from = 0; from < VALUES; from += 500) {
    const ops = Array.from({ length: 500 }, (_, i) => {
      const at = random.below(text.length - VALUE_BYTES);
      const value = text.subarray(at, at + VALUE_BYTES);
      return { type: 'put', key: keyOf(from + i), value } as const;
    });
    await completion((done) => engine.write(ops, done));
  }
  await completion((done) => engine.flush(done));
  await completion((done) => engine.close(done));
}

async function measure<T>(name: string, batches: T[], step: (batch: T) => unknown): Promise<void> {
  let best = Number.POSITIVE_INFINITY;
  for (let run = 0; run < 3; run++) {
    const before = process.cpuUsage();
    for (const batch of batches) await step(batch);
    const { user, system } = process.cpuUsage(before);
    best = Math.min(best, (user + system) / (batches.length * BATCH));
  }
  console.log(`${name.padEnd(24)}${best.toFixed(1).padStart(6)} µs per value`);
}

async function main(directory: string): Promise<void> {
  await fill(directory);
  const batches = Array.from({ length: Math.floor(VALUES / BATCH) }, (_, batch) =>
    Array.from({ length: BATCH }, (_unused, i) => keyOf(((batch * BATCH + i) * 1_009) % VALUES)),
  );
  const { database } = await openStateDatabase(directory, () => {}, {});
  await measure('RocksDB read', batches, (keys) => multiGet(database, keys));
  const stored: (StoredValue | null)[][] = [];
  for (const keys of batches) {
    const rows = await multiGet(database, keys);
    stored.push(keys.map((key, i) => decodeRow(key, new Uint8Array(rows[i] as ArrayBuffer))));
  }
  await database.close();
  const compression = new Compression();
  await measure('Decompression', stored, (values) => compression.decompress([...values]));
}

const directory = mkdtempSync(join(tmpdir(), 'conclave-read-path-'));
void main(directory).finally(() => rmSync(directory, { recursive: true }));

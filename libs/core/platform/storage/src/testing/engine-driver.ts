/** Promise wrappers and sample values for tests of the engine. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import {
  type Engine,
  type EngineOp,
  type EngineReader,
  type EngineSize,
  type Random,
  encodeUtf8,
} from '@conclave/base';
import { encodeChecksummed } from '../files/checksummed-text.js';
import { openRocks } from '../rocksdb/binding.js';
import { RowEncoder } from '../rocksdb/row-format.js';
import { outcome } from './temporary.js';

export const put = (key: string, value: string): EngineOp => ({
  type: 'put',
  key: encodeUtf8(key),
  value: encodeUtf8(value),
});
export const remove = (key: string): EngineOp => ({ type: 'delete', key: encodeUtf8(key) });

export const write = (engine: Engine, ...ops: EngineOp[]): Promise<string> =>
  outcome((done) => engine.write(ops, done));
export const flush = (engine: Engine): Promise<string> => outcome((done) => engine.flush(done));
export const close = (engine: Engine): Promise<string> => outcome((done) => engine.close(done));
export const reclaim = (engine: Engine, isComplete = false): Promise<string> =>
  outcome((done) => engine.reclaim(done, isComplete));
export const measure = (engine: Engine): Promise<EngineSize> =>
  new Promise((resolve) => engine.measure((_, size) => resolve(size)));

/** Returns the rows as `key=value` separated by spaces, or the code of the failure. */
export function scan(
  reader: EngineReader,
  lo: string,
  hi: string | null,
  limit = 1000,
): Promise<string> {
  return new Promise((resolve) =>
    reader.scan(encodeUtf8(lo), hi === null ? null : encodeUtf8(hi), limit, (failure, rows) => {
      const text = rows.map((row) => `${Buffer.from(row.key)}=${Buffer.from(row.value)}`);
      resolve(failure?.code ?? text.join(' '));
    }),
  );
}

/** Returns the values separated by spaces, with `-` for a missing row, or the code of the failure. */
export function get(reader: EngineReader, ...keys: string[]): Promise<string> {
  return new Promise((resolve) =>
    reader.get(keys.map(encodeUtf8), (failure, values) => {
      const text = values.map((value) => (value === null ? '-' : Buffer.from(value).toString()));
      resolve(failure?.code ?? text.join(' '));
    }),
  );
}

/** Returns random hexadecimal digits, which compress to about half their length. */
export function hexText(random: Random, length: number): string {
  const bytes = Buffer.alloc(Math.ceil(length / 2));
  for (let i = 0; i < bytes.length; i++) bytes[i] = random.below(256);
  return bytes.toString('hex').slice(0, length);
}

/** Returns the paths of the files whose names end with `suffix`, oldest first. */
export function dataFiles(directory: string, suffix: string): string[] {
  const names = fs.readdirSync(directory).filter((name) => name.endsWith(suffix));
  return names.toSorted().map((name) => path.join(directory, name));
}

export function blobBytes(directory: string): number {
  return dataFiles(directory, '.blob').reduce((sum, file) => sum + fs.statSync(file).size, 0);
}

/** Creates a state directory of format 1, which has plain rows and no blob files. */
export async function createFormat1(
  directory: string,
  rows: Readonly<Record<string, string>>,
): Promise<void> {
  const database = await openRocks(directory, {});
  const batch = database.write({ autoDestroy: true });
  const encoder = new RowEncoder();
  for (const [key, value] of Object.entries(rows)) {
    batch.tryPut(encodeUtf8(key), encoder.encode(encodeUtf8(key), encodeUtf8(value)));
  }
  await batch.flush();
  await database.flush();
  await database.close();
  fs.writeFileSync(path.join(directory, 'CONCLAVE-FORMAT'), encodeChecksummed(1, {}));
}

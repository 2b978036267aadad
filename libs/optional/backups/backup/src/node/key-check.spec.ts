import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ARCHIVE_MARKER, segmentsFrom, timelineName } from '@conclave/archive';
import { NO_PROBE, type Probe } from '@conclave/base';
import { SealedStore } from '../sealed-store.js';
import { type BackupKey, readBackupKey, sealObject } from '../store/index.js';
import { MemoryStore } from '../testing/memory-store.js';
import { KeyCheck } from './key-check.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-key-check-'));
afterAll(() => rmSync(directory, { recursive: true }));
const file = join(directory, 'key');
const [RIGHT, WRONG] = ['r'.repeat(32), 'w'.repeat(40)];
const TIMELINE = { number: 1, id: 'a'.repeat(16), parentId: null };
const SEGMENT = `${segmentsFrom(TIMELINE, 7)}-1`;
const HOUR_MS = 3_600_000;

function writeKey(...lines: string[]): BackupKey {
  writeFileSync(file, lines.join('\n'));
  return readBackupKey(file);
}

let memory: MemoryStore;
async function upload(line: string, ...names: string[]): Promise<void> {
  const other = join(directory, 'other');
  writeFileSync(other, line);
  for (const name of names)
    await memory.replace(name, await sealObject(name, Uint8Array.of(1), readBackupKey(other)));
}
beforeEach(() => {
  memory = new MemoryStore();
  return upload(RIGHT, ARCHIVE_MARKER, timelineName(TIMELINE), SEGMENT);
});

function startMember(line: string | null) {
  const errors: unknown[] = [];
  let [gauge, nowMs] = [-1, 0];
  const probe: Probe = {
    ...NO_PROBE,
    gauge: (_name, value) => void (gauge = value),
    log: (level, _message, fields) => void (level === 'error' && errors.push(fields?.['error'])),
  };
  const store = new SealedStore(memory, line === null ? null : writeKey(line), probe);
  const check = new KeyCheck(line === null ? '' : file, { store, probe, appliedIndex: () => 7 });
  /** Resolves to the last error, or to null if the gauge is 0. */
  const problem = async (afterMs = 0): Promise<unknown> => {
    await check.checkFile();
    await check.checkStore((nowMs += afterMs));
    return gauge === 0 ? null : errors.at(-1);
  };
  return { store, check, errors, problem };
}

test('a wrong key is reported once, and the correct file is used without a restart', async () => {
  const { store, errors, problem } = startMember(WRONG);
  expect(await problem()).toContain('different key');
  await problem(HOUR_MS);
  expect(errors).toHaveLength(1);
  writeKey(RIGHT);
  expect(await problem()).toBeNull();
  expect(await promisify(store.read.bind(store))(ARCHIVE_MARKER)).toHaveLength(1);
});

test('a member without a key file reports an encrypted backup', async () => {
  expect(await startMember(null).problem()).toContain('is encrypted');
});

test('a file that is overwritten or deleted is reported, and the correct key stays in use', async () => {
  const { store, problem } = startMember(RIGHT);
  const { key } = store;
  expect(await problem()).toBeNull();
  writeKey(WRONG);
  expect(await problem()).toContain('lacks the key');
  rmSync(file);
  // The name is omitted, because it may be the key.
  expect(await problem()).toContain('backup key file: ENOENT: no such file or directory; the');
  writeKey(WRONG, RIGHT);
  expect(await problem()).toBeNull();
  expect(store.key).toBe(key);
});

test('an overwritten file is reported while the store does not respond', async () => {
  memory.list = () => new Promise(() => undefined);
  const { check, problem } = startMember(RIGHT);
  void check.checkStore(0);
  writeKey(WRONG);
  expect(await problem()).toContain('lacks the key');
});

test('a key that only the newest objects need is missed too', async () => {
  const { problem } = startMember(RIGHT);
  expect(await problem()).toBeNull();
  await upload(WRONG, SEGMENT);
  expect(await problem(HOUR_MS)).toContain(SEGMENT);
});

test('the check is repeated soon while the archive does not exist', async () => {
  memory.objects.clear();
  const { problem } = startMember(WRONG);
  expect(await problem()).toBeNull();
  await upload(RIGHT, ARCHIVE_MARKER);
  expect(await problem(1_000)).toContain('different key');
});

test('a missing marker is created only with a key that opens the other objects', async () => {
  memory.objects.delete(ARCHIVE_MARKER);
  const create = ({ store }: { store: SealedStore }): Promise<unknown> =>
    promisify(store.create.bind(store))(ARCHIVE_MARKER, []);
  for (const line of [WRONG, null]) {
    await expect(create(startMember(line))).rejects.toContain('--backup-key-file');
    expect(memory.objects.has(ARCHIVE_MARKER)).toBe(false);
  }
  await create(startMember(RIGHT));
  expect(memory.objects.has(ARCHIVE_MARKER)).toBe(true);
});

test('a record with another key is not damage, which an operator would delete', async () => {
  const { store } = startMember(WRONG);
  for (const name of [ARCHIVE_MARKER, timelineName(TIMELINE)])
    await expect(promisify(store.check.bind(store))(name)).rejects.toContain('different key');
});

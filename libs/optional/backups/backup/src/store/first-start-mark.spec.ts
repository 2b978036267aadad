import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { isArchiveObject } from '@conclave/archive';
import {
  hasFirstStartMark,
  removeFirstStartMark,
  writeFirstStartMark,
} from './first-start-mark.js';
import type { ObjectStore } from './object-store.js';
import { openObjectStore } from './open-store.js';

const NAME = 'first-start.json';
const SAVED = fs.readFileSync(join(__dirname, '../../testdata/first-start-format-1.json'), 'utf8');
const NOW_MS = 1_799_184_000_000;
const HOUR_MS = 3_600_000;
const ID = '1'.repeat(16);

let volume: string;
let store: ObjectStore;
const mark = (nowMs = NOW_MS): Promise<number> =>
  writeFirstStartMark(store, nowMs, new AbortController().signal);

function write(name: string, text = ''): void {
  const file = join(volume, 'prod', name);
  fs.mkdirSync(dirname(file), { recursive: true });
  fs.writeFileSync(file, text);
}

beforeEach(() => {
  volume = fs.mkdtempSync(join(tmpdir(), 'first-start-'));
  store = openObjectStore(`file://${volume}/prod`);
});
afterEach(() => fs.rmSync(volume, { recursive: true }));

test('a location is marked from the command until the removal', async () => {
  expect(await hasFirstStartMark(store, NOW_MS)).toBe(false);
  expect(await mark()).toBe(NOW_MS + HOUR_MS);
  expect(await hasFirstStartMark(store, NOW_MS)).toBe(true);
  await removeFirstStartMark(store);
  expect(await hasFirstStartMark(store, NOW_MS)).toBe(false);
});

test('format 1 is read and written, and is not part of an archive', async () => {
  write(NAME, SAVED);
  expect(await hasFirstStartMark(store, NOW_MS)).toBe(true);
  await mark();
  const written = fs.readFileSync(join(volume, 'prod', NAME), 'utf8');
  expect(JSON.parse(written)).toEqual(JSON.parse(SAVED));
  expect(isArchiveObject(NAME)).toBe(false);
});

test.each([
  [HOUR_MS - 1, true],
  [HOUR_MS, false],
  [1 - HOUR_MS, true],
  [-HOUR_MS, false],
])('a mark that is %d ms old is valid: %s', async (ageMs, isValid) => {
  write(NAME, SAVED);
  expect(await hasFirstStartMark(store, NOW_MS + ageMs)).toBe(isValid);
});

test('an expired mark can be renewed', async () => {
  await mark(NOW_MS - 2 * HOUR_MS);
  await mark();
  expect(await hasFirstStartMark(store, NOW_MS)).toBe(true);
});

test.each(['', 'null', '{"format":1}', `{"format":2,"createdMs":${NOW_MS}}`, SAVED.slice(0, 20)])(
  'the text %j is not a mark',
  async (text) => {
    write(NAME, text);
    expect(await hasFirstStartMark(store, NOW_MS)).toBe(false);
  },
);

test.each(['archive', `timelines/000001-${ID}-${ID}`, `000001-${ID}/full/x`])(
  'a location with the object %s is refused',
  async (name) => {
    write(name);
    await expect(mark()).rejects.toThrow('already has a backup');
    expect(await hasFirstStartMark(store, NOW_MS)).toBe(false);
  },
);

test('other files, and a backup in a subdirectory, do not prevent a mark', async () => {
  for (const name of ['archive.txt', 'checks/x', 'staging/archive']) write(name);
  await mark();
  expect(await hasFirstStartMark(store, NOW_MS)).toBe(true);
});

test('without a mark, the removal deletes nothing', async () => {
  const deletion = jest.spyOn(store, 'delete');
  await removeFirstStartMark(store);
  expect(deletion).not.toHaveBeenCalled();
});

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { NO_PROBE } from '@conclave/base';
import type { BackupFilesDone, BackupFilesResult } from '@conclave/insight';
import type { Backups } from '@conclave/snapshot';
import type { BackupsResponse } from '@conclave/wire';
import { BackupDirectory } from './backup-directory.js';
import { verifyBackup } from './backup-verifier.js';

const SAVED = join(__dirname, '../../../migration/testdata/format-2.backup.gz');
const FILE = gunzipSync(fs.readFileSync(SAVED));
const SHA_BYTES = 32;
const WALL_MS = Date.parse('2026-01-02T03:04:05Z');

const root = fs.mkdtempSync(join(tmpdir(), 'backup-directory-'));
afterAll(() => fs.rmSync(root, { recursive: true }));

/** Each backup has the bytes of the fixture, the next revision and a time one second later. */
function savedBackups(): Backups {
  let revision = 11;
  const open = (_place: null, done: (refusal: null, reading: object) => void): (() => void) => {
    const bytes = FILE.length - SHA_BYTES;
    const reading = {
      backup: { head: { revision: ++revision, createdMs: WALL_MS + revision * 1_000 } },
      bytes,
      offset: 0,
      sha256: createHash('sha256').update(FILE.subarray(0, bytes)).digest(),
      read(next: (failure: null, chunk: Uint8Array | null) => void): void {
        const chunk = FILE.subarray(this.offset, Math.min(bytes, this.offset + 100_000));
        this.offset += chunk.length;
        next(null, chunk.length === 0 ? null : chunk);
      },
    };
    done(null, reading);
    return () => undefined;
  };
  return { open, close: () => undefined } as unknown as Backups;
}

let made = 0;
function directory(retention = 24, name = 'n1', path = join(root, `d${++made}`)): BackupDirectory {
  const backups = savedBackups();
  return new BackupDirectory(
    { directory: path, intervalMs: 60_000, retention },
    {
      clusterId: 'c0de',
      members: () => [{ id: 1n, name, peerURLs: [`http://${name}:2380`] }],
      backups: () => backups,
      verify: verifyBackup,
      clock: { monotonicMs: () => performance.now(), wallMs: () => WALL_MS },
      probe: NO_PROBE,
    },
  );
}

function call<T>(method: (done: BackupFilesDone<T>) => void): Promise<BackupFilesResult<T>> {
  return new Promise((resolve) => method(resolve));
}

async function listed(files: BackupDirectory): Promise<BackupsResponse> {
  const result = await call<BackupsResponse>((done) => files.list(done));
  if (!result.ok) throw new Error(result.text);
  return result.value;
}

/** Returns the listing once no backup or verification is in progress. */
async function settled(files: BackupDirectory): Promise<BackupsResponse> {
  for (;;) {
    const list = await listed(files);
    if (list.taking === null && list.checking === null) return list;
  }
}

async function takeBackup(files: BackupDirectory): Promise<string> {
  await files.takeNow('took one');
  const [newest] = (await listed(files)).backups;
  return newest?.name ?? '';
}

test('reports a requested backup as in progress, then lists it, and rejects a concurrent one', async () => {
  const files = directory();
  expect((await listed(files)).backups).toEqual([]);
  const begun = call<BackupsResponse>((done) => files.take(done));
  expect(await call((done) => files.take(done))).toMatchObject({ ok: false, code: 'busy' });
  expect(await begun).toMatchObject({ ok: true, value: { taking: { startedMs: WALL_MS } } });
  const { backups, intervalMs, fault } = await settled(files);
  expect([intervalMs, fault]).toEqual([60_000, '']);
  expect(backups).toMatchObject([
    {
      name: 'conclave-c0de-0000000000000012-20260102T030417Z.backup',
      revision: 12,
      timeMs: WALL_MS + 12_000,
      bytes: FILE.length,
      check: null,
    },
  ]);
});

test('lists the newest backup first and deletes those beyond the retention limit', async () => {
  const files = directory(2);
  for (let taken = 0; taken < 3; taken++) await files.takeNow('took one');
  expect((await listed(files)).backups.map(({ revision }) => revision)).toEqual([14, 13]);
});

test('reports the last error until a backup succeeds', async () => {
  const files = directory();
  fs.writeFileSync(files.path, 'no directory');
  await call((done) => files.take(done));
  fs.rmSync(files.path);
  expect(await settled(files)).toMatchObject({ faultMs: WALL_MS, fault: /ENOTDIR|EEXIST/ });
  await files.takeNow('took one');
  expect((await listed(files)).fault).toBe('');
});

test('verification reports the number of versions or the damage', async () => {
  const files = directory();
  const name = await takeBackup(files);
  const check = (): Promise<unknown> => call((done) => files.check(name, done));
  expect(await check()).toMatchObject({ value: { checking: { name, totalBytes: FILE.length } } });
  const [sound] = (await settled(files)).backups;
  expect(sound?.check).toEqual({ timeMs: WALL_MS, fault: '', versions: 11 });
  const bytes = fs.readFileSync(join(files.path, name));
  bytes[20_000] = (bytes[20_000] as number) ^ 1;
  fs.writeFileSync(join(files.path, name), bytes);
  await check();
  const [damaged] = (await settled(files)).backups;
  expect(damaged?.check?.fault).toContain('SHA-256 checksum mismatch');
});

test('the chunks of a download add up to the file', async () => {
  const files = directory();
  const name = await takeBackup(files);
  const chunks: Uint8Array[] = [];
  for (let offset = 0; ;) {
    const chunk = await call<{ bytes: Uint8Array; totalBytes: number }>((done) =>
      files.read(name, offset, done),
    );
    if (!chunk.ok) throw new Error(chunk.text);
    expect(chunk.value.totalBytes).toBe(FILE.length);
    if (chunk.value.bytes.length === 0) break;
    chunks.push(chunk.value.bytes);
    offset += chunk.value.bytes.length;
  }
  expect(Buffer.concat(chunks).equals(FILE)).toBe(true);
});

test('rejects any name that is not a backup of this cluster in this directory', async () => {
  const files = directory();
  const name = await takeBackup(files);
  const link = name.replace('0012', '0099');
  const folder = name.replace('0012', '0098');
  const foreign = name.replace('c0de', 'beef');
  fs.writeFileSync(join(root, 'secret'), 'secret');
  fs.symlinkSync(join(root, 'secret'), join(files.path, link));
  fs.mkdirSync(join(files.path, folder));
  fs.copyFileSync(join(files.path, name), join(files.path, foreign));
  const names = ['', '.', '../secret', `x/../${name}`, `${name}\n`, link, folder, foreign];
  for (const bad of names) {
    const refused = { ok: false, code: 'missing', text: expect.stringContaining('not found') };
    expect(await call((done) => files.read(bad, 0, done))).toEqual(refused);
    expect(await call((done) => files.check(bad, done))).toEqual(refused);
  }
  const { backups, otherBackups } = await listed(files);
  expect(backups.map((backup) => backup.name)).toEqual([name]);
  expect(otherBackups.map((backup) => backup.name)).toEqual([foreign]);
});

test("a copy of the cluster neither adds to nor deletes the original's backups", async () => {
  const original = directory(1);
  await takeBackup(original);
  const name = await takeBackup(original);
  await expect(takeBackup(directory(1, 'staging', original.path))).rejects.toThrow(
    'was copied from',
  );
  expect((await listed(original)).backups.map((backup) => backup.name)).toEqual([name]);
});

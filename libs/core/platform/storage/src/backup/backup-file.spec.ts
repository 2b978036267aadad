import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { encodeUtf8 } from '@conclave/base';
import {
  type BackupFileOptions,
  readBackupFile,
  readBackupHead,
  replaceBackupChecksum,
} from './backup-file.js';
import { legacyBackup } from '../testing/legacy-backup.js';

const directory = fs.mkdtempSync(join(tmpdir(), 'backup-file-'));
const at = (name: string): string => join(directory, name);

beforeAll(() => fs.writeFileSync(at('whole'), backupOf(500)));
afterAll(() => fs.rmSync(directory, { recursive: true }));

/** Returns a backup with this many rows, including its SHA-256. */
function backupOf(rows: number): Buffer {
  const head = {
    id: 'abc',
    clusterId: '7',
    memberId: '8',
    index: 5,
    term: 2,
    revision: 501,
    compactRevision: -1,
    stateFormat: 1,
    feature: 0,
    version: '3.6.9',
    createdMs: 1,
    members: [],
  };
  return legacyBackup(
    head,
    Array.from({ length: rows }, (_, i) => ({
      key: encodeUtf8(`v${String(i).padStart(6, '0')}`),
      value: new Uint8Array(i % 400).fill(i),
    })),
  );
}

test('reads all rows in order and reports progress', async () => {
  const keys: string[] = [];
  let reported = 0;
  const info = await readBackupFile(at('whole'), {
    onRows: (rows) => {
      for (const { key } of rows) keys.push(Buffer.from(key).toString());
      return Promise.resolve();
    },
    onProgress: (bytes) => (reported = bytes),
  });
  expect([keys.length, keys[0], keys.at(-1)]).toEqual([500, 'v000000', 'v000499']);
  expect(keys).toEqual([...keys].sort());
  expect(info.head).toMatchObject({ id: 'abc', revision: 501 });
  expect(info.end).toMatchObject({ rows: 500, versions: 500 });
  expect(reported).toBe(info.bytes - 32);
  const bytes = fs.readFileSync(at('whole'));
  expect(info.sha256).toBe(bytes.subarray(bytes.length - 32).toString('hex'));
});

test('rejects a truncated file and a file with a flipped bit', async () => {
  const bytes = fs.readFileSync(at('whole'));
  const rejected = async (content: Uint8Array): Promise<string> => {
    fs.writeFileSync(at('bad'), content);
    return readBackupFile(at('bad')).then(
      () => 'taken',
      (error: Error & { code: string }) => error.code,
    );
  };
  for (let i = 0; i < 40; i++) {
    const place = Math.floor((bytes.length * (i + 0.5)) / 40);
    expect([place, await rejected(bytes.subarray(0, place))]).toEqual([place, 'backup-damaged']);
    const copy = Buffer.from(bytes);
    copy[place] = (copy[place] as number) ^ 4;
    expect([place, await rejected(copy)]).toEqual([place, 'backup-damaged']);
  }
});

test('identifies an etcd snapshot in its error', async () => {
  const bolt = Buffer.alloc(32_768);
  bolt.writeUInt32LE(0xed0cdaed, 16);
  fs.writeFileSync(at('bolt'), bolt);
  await expect(readBackupFile(at('bolt'))).rejects.toMatchObject({
    code: 'backup-foreign',
    message: expect.stringContaining('is an etcd snapshot') as string,
  });
});

test('reads the header of an incomplete file once the header is complete', async () => {
  const bytes = fs.readFileSync(at('whole'));
  fs.writeFileSync(at('part'), bytes.subarray(0, 2_000));
  expect((await readBackupHead(at('part')))?.id).toBe('abc');
  fs.writeFileSync(at('part'), bytes.subarray(0, 50));
  expect(await readBackupHead(at('part'))).toBeNull();
});

function read(content: Uint8Array, options?: BackupFileOptions): Promise<unknown> {
  fs.writeFileSync(at('changed'), content);
  return readBackupFile(at('changed'), options);
}

function flipped(offset: number): Buffer {
  const bytes = backupOf(500);
  bytes[offset < 0 ? bytes.length + offset : offset]! ^= 1;
  return bytes;
}

const SKIP = { skipHashCheck: true };

describe.each([
  { hash: 'missing', content: () => backupOf(500).subarray(0, -32), error: 'checksum is missing' },
  { hash: 'wrong', content: () => flipped(-1), error: 'SHA-256 checksum mismatch' },
])('a file whose SHA-256 is $hash', ({ content, error }) => {
  test('is read only if that check is skipped', async () => {
    await expect(read(content())).rejects.toThrow(error);
    await expect(read(content(), SKIP)).resolves.toMatchObject({ end: { rows: 500 } });
  });

  test('equals the original after its checksum is replaced', async () => {
    fs.writeFileSync(at('changed'), content());
    await replaceBackupChecksum(at('changed'), new AbortController().signal);
    expect(fs.readFileSync(at('changed')).equals(backupOf(500))).toBe(true);
  });
});

test('skipping the SHA-256 does not accept a changed row or trailer, or a missing block', async () => {
  const bytes = backupOf(500);
  await expect(read(flipped(bytes.indexOf('v000300') + 100), SKIP)).rejects.toThrow(
    'the rows do not match the recorded checksum',
  );
  await expect(read(flipped(-100), SKIP)).rejects.toThrow('its trailer is corrupt');
  const shorter = Buffer.concat([bytes.subarray(0, 1024), bytes.subarray(1536)]);
  await expect(read(shorter, SKIP)).rejects.toThrow('does not match the recorded size');
});

test('rejects a file that is truncated while it is being read', async () => {
  const onProgress = (): void => fs.truncateSync(at('changed'), 1024);
  await expect(read(backupOf(10_000), { onProgress })).rejects.toThrow('while it was being read');
});

test('names the command that decompresses a file', async () => {
  await expect(read(gzipSync(backupOf(1)))).rejects.toThrow('decompress it with `gunzip` first');
});

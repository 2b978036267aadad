import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeUtf8 } from '@conclave/base';
import { readBackupFile, readBackupHead } from './backup-file.js';
import { legacyBackup } from '../testing/legacy-backup.js';

const directory = fs.mkdtempSync(join(tmpdir(), 'backup-file-'));
const at = (name: string): string => join(directory, name);

beforeAll(() => fs.writeFileSync(at('whole'), backupOf(500)));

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

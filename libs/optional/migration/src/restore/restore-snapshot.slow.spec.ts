/** Restores snapshots that were saved by etcd, and compares the results with etcd's HashKV. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { readSnapshotStatus } from '../offline/database-status.js';
import { NO_PROGRESS } from '../progress-reporter.js';
import type { NewMemberReport } from './new-member.js';
import { restoreSnapshot } from './restore-snapshot.js';

const SAMPLES = join(__dirname, '../../testdata/etcd-snapshots');
const names = ['etcd-3.4.23', 'etcd-3.8.0-alpha'];

const root = fs.mkdtempSync(join(tmpdir(), 'restore-'));
const at = (name: string): string => join(root, name);
afterAll(() => fs.rmSync(root, { recursive: true }));

function restore(file: string, more: object = {}): Promise<NewMemberReport> {
  const peerURLs = ['http://127.0.0.1:2380'];
  const options = {
    file,
    dataDir: at('restored'),
    name: 'a',
    initialCluster: [{ name: 'a', peerURLs }],
    token: 't',
    bumpRevision: 0,
    revisionGap: 'off' as const,
    skipHashCheck: false,
    ...more,
  };
  return restoreSnapshot(options, NO_PROGRESS);
}

afterEach(() => fs.rmSync(at('restored'), { recursive: true, force: true }));

const sample = (name: string): Buffer =>
  gunzipSync(fs.readFileSync(join(SAMPLES, `${name}.db.gz`)));

function sampleFile(name: string): string {
  const file = at(`${name}.db`);
  fs.writeFileSync(file, sample(name));
  return file;
}

async function rejection(bytes: Uint8Array, more: object = {}): Promise<string> {
  fs.writeFileSync(at('file'), bytes);
  const text = await restore(at('file'), more).then(
    () => 'taken',
    (error: Error) => error.message,
  );
  expect(fs.existsSync(at('restored'))).toBe(false);
  return text;
}

test('each restored snapshot has the HashKV that etcd reported', async () => {
  for (const name of names) {
    const reported = fs.readFileSync(join(SAMPLES, `${name}.hashkv.json`), 'utf8');
    const [{ HashKV }] = JSON.parse(reported) as [
      { HashKV: { hash: number; compact_revision: number; header: { revision: number } } },
    ];
    const report = await restore(sampleFile(name));
    expect([name, report]).toMatchObject([
      name,
      {
        hash: HashKV.hash,
        revision: HashKV.header.revision,
        compactRevision: HashKV.compact_revision,
      },
    ]);
    fs.rmSync(at('restored'), { recursive: true });
  }
});

test.each(['new/data', '.'])('a restore into %s keeps the owner of the directory', async (name) => {
  // Only root can give a file to another user.
  const uid = process.getuid?.() || 54_321;
  fs.mkdirSync(at('restored'));
  fs.chownSync(at('restored'), uid, -1);
  const directories = { dataDir: at(`restored/${name}`), walDir: at('restored/logs/wal') };
  const report = await restore(sampleFile(names[0] as string), directories);
  expect(report).not.toHaveProperty('ownerWarning');
  const files = fs.readdirSync(at('restored'), { recursive: true, encoding: 'utf8' });
  expect(files).toEqual(expect.arrayContaining([join(name, 'member'), 'logs/wal']));
  expect(files.filter((file) => fs.statSync(at(`restored/${file}`)).uid !== uid)).toEqual([]);
});

test('a restore with the same peer URLs has new IDs only with a new token', async () => {
  const ids: string[] = [];
  for (const token of ['t', 't', 'u']) {
    const { clusterId, memberId } = await restore(sampleFile('etcd-3.4.23'), { token });
    ids.push(clusterId, memberId);
    fs.rmSync(at('restored'), { recursive: true });
  }
  expect(ids.map((id) => ids.indexOf(id))).toEqual([0, 1, 0, 1, 4, 5]);
});

test('a copy of member/snap/db has no SHA-256, and requires --skip-hash-check', async () => {
  const copy = sample(names[0] as string).subarray(0, -32);
  expect(await rejection(copy)).toContain('pass --skip-hash-check');
  fs.writeFileSync(at('copy'), copy);
  expect(await restore(at('copy'), { skipHashCheck: true })).toMatchObject({ revision: 50 });
});

test('--bump-revision raises the revision and compacts all earlier ones', async () => {
  const file = sampleFile(names[0] as string);
  const bumped = { revision: 1_050, compactRevision: 1_050 };
  expect(await restore(file, { bumpRevision: 1_000 })).toMatchObject(bumped);
});

test('rejects a truncated or damaged snapshot, and leaves nothing behind', async () => {
  const whole = sample(names[0] as string);
  for (let i = 0; i < 12; i++) {
    const offset = Math.floor((whole.length * (i + 0.5)) / 12);
    const damaged = Buffer.from(whole);
    damaged[offset] = (damaged[offset] as number) ^ 4;
    expect(await rejection(damaged)).toMatch(/^cannot use \S+file: /);
    expect(await rejection(whole.subarray(0, offset))).toMatch(/cannot use \S+file: /);
    // Truncation is detected even without the checksum.
    const cut = await rejection(whole.subarray(0, offset), { skipHashCheck: true });
    expect(cut).toMatch(/cannot use \S+file: the file is truncated/);
  }
});

test('suggests migrate --from-data-dir for a directory', async () => {
  const rejection = `${root} is a directory, not a snapshot file`;
  await expect(restore(root)).rejects.toThrow(rejection);
  const status = readSnapshotStatus(root, () => undefined);
  await expect(status).rejects.toThrow(rejection);
});

test('--revision-gap changes nothing that the report shows', async () => {
  const file = sampleFile(names[0] as string);
  const plain = await restore(file);
  fs.rmSync(at('restored'), { recursive: true });
  expect(plain.hasRevisionGap).toBe(false);
  expect(await restore(file, { revisionGap: 'on' })).toEqual({ ...plain, hasRevisionGap: true });
});

test('a backup with a feature number below that of revision gaps gets one too', async () => {
  const file = at('format-2.backup');
  fs.writeFileSync(file, gunzipSync(fs.readFileSync(join(SAMPLES, '../format-2.backup.gz'))));
  expect(await restore(file, { revisionGap: 'on' })).toMatchObject({ hasRevisionGap: true });
  fs.rmSync(at('restored'), { recursive: true });
  expect(await restore(file, { revisionGap: 'finalize' })).toMatchObject({ hasRevisionGap: true });
});

/** Directories laid out as etcdutl leaves them; `etcdutl-restore.spec.ts` uses the real tools. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_PROBE, encodeUtf8 } from '@conclave/base';
import { CONCLAVE_BUCKET } from '@conclave/snapshot';
import { RowKind } from '@conclave/statemachine';
import { holdsMember } from '@conclave/storage';
import { KeyValue, Revocations, WalConfChange } from '@conclave/wire';
import { lockDirectory } from '../etcd-files/open-database.js';
import { WalWriter } from '../testing/wal-writer.js';
import { numberBytes, textRow, writeDatabase } from '../testing/write-database.js';
import { convertEtcdData } from './convert-at-start.js';
import { convertRestoredDirectory } from './restored-directory.js';
import { RowWriter } from './state-rows.js';

const CONF_CHANGE = 1;
const root = fs.mkdtempSync(join(tmpdir(), 'etcd-restored-'));
let dataDir = '';

beforeEach(() => (dataDir = fs.mkdtempSync(join(root, 'data-'))));
afterAll(() => fs.rmSync(root, { recursive: true }));

const at = (...names: string[]): string => join(dataDir, ...names);
const names = (): string[] => fs.readdirSync(dataDir).sort();
const convert = (walDir: string | null = null): ReturnType<typeof convertRestoredDirectory> =>
  convertRestoredDirectory({ dataDir, walDir }, () => undefined);

/** The first entries of member 2 of a three-member cluster, and a database with one key. */
function bootstrap(revision: number, walDir = at('member', 'wal'), value?: Uint8Array): WalWriter {
  fs.mkdirSync(at('member', 'snap'), { recursive: true, mode: 0o700 });
  const fields = {
    key: encodeUtf8('a'),
    createRevision: revision,
    modRevision: revision,
    version: 1,
  };
  const key = Buffer.concat([numberBytes(revision), Buffer.from('_'), numberBytes(0)]);
  const row = { key, value: value ?? KeyValue.encode(KeyValue.create(fields)) };
  writeDatabase(at('member', 'snap', 'db'), { key: [row] });
  const wal = new WalWriter(walDir, 2n).snapshot(0, 0);
  for (const id of [1, 2, 3]) {
    const context = encodeUtf8(
      JSON.stringify({ id, name: `m${id}`, peerURLs: [`http://m${id}:2380`] }),
    );
    const change = WalConfChange.create({ nodeID: BigInt(id), context });
    wal.entry(id, 1, WalConfChange.encode(change), CONF_CHANGE);
  }
  return wal.state(1, 3).write();
}

const restore = (...args: Parameters<typeof bootstrap>): WalWriter =>
  bootstrap(...args)
    .snapshot(3, 1)
    .write();

function contents(directory: string): Record<string, string> {
  const files = (fs.readdirSync(directory, { recursive: true }) as string[]).filter((name) =>
    fs.statSync(join(directory, name)).isFile(),
  );
  return Object.fromEntries(
    files.map((name) => [name, fs.readFileSync(join(directory, name), 'hex')]),
  );
}

test("a restored directory keeps its IDs, and etcd's files from every restore are retained", async () => {
  restore(5);
  const first = contents(at('member'));
  expect(await convert()).toMatchObject({ clusterId: '7', memberId: '2', revision: 5, keys: 1 });
  expect(holdsMember(dataDir)).toBe(true);
  expect(await convert()).toBeNull();
  fs.rmSync(at('member'), { recursive: true });
  restore(9);
  expect(await convert()).toMatchObject({ revision: 9, retained: at('member.etcd.2') });
  expect(contents(at('member.etcd'))).toEqual(first);
});

test.each([
  ['etcd bootstrapped', () => bootstrap(5)],
  ['etcd ran on after a restore', () => restore(5).entry(4, 2).write()],
  ['etcd took a snapshot in', () => restore(5).entry(4, 2).state(2, 4).snapshot(4, 2).write()],
])('a directory that %s is left alone', async (_, make) => {
  make();
  const before = contents(dataDir);
  expect(await convert()).toBeNull();
  expect(contents(dataDir)).toEqual(before);
});

describe.each([
  ['the default WAL directory', () => null],
  ['--wal-dir elsewhere', () => `${dataDir}-wal`],
  ['--wal-dir member/wal', () => at('member', 'wal')],
])('with %s', (_, walDirOf) => {
  test('a conversion that fails or is interrupted at any step is resumed', async () => {
    const walDir = walDirOf();
    restore(5, walDir ?? undefined);
    const good = fs.readFileSync(at('member', 'snap', 'db'));
    restore(5, walDir ?? undefined, Uint8Array.of(0xff));
    await expect(convert(walDir)).rejects.toThrow(
      /cannot decode.* unchanged in \S+member.etcd-converting/,
    );
    expect(holdsMember(dataDir)).toBe(false);
    fs.writeFileSync(at('member.etcd-converting', 'snap', 'db'), good);
    const before = contents(at('member.etcd-converting'));
    expect(await convert(walDir)).toMatchObject({ revision: 5 });
    // Interrupted before the last rename.
    fs.renameSync(at('member.etcd'), at('member.etcd-converting'));
    expect(await convert(walDir)).toBeNull();
    expect(names()).toEqual(['member', 'member.etcd']);
    expect(contents(at('member.etcd'))).toEqual(before);
  });
});

test('a conversion that was interrupted right after the first rename is resumed', async () => {
  restore(5);
  fs.renameSync(at('member'), at('member.etcd-converting'));
  fs.mkdirSync(at('member', 'wal'), { recursive: true });
  expect(await convert(at('member', 'wal'))).toMatchObject({ revision: 5 });
});

test('a new restore takes precedence over an interrupted conversion', async () => {
  restore(5);
  fs.renameSync(at('member'), at('member.etcd-converting'));
  restore(9);
  expect(await convert()).toMatchObject({ revision: 9 });
  expect(names()).toEqual(['member', 'member.etcd', 'member.etcd.2']);
});

test('an interrupted conversion never turns into an empty member', async () => {
  restore(5, `${dataDir}-wal`);
  fs.renameSync(at('member'), at('member.etcd-converting'));
  await expect(convert()).rejects.toThrow('Start with the same --wal-dir');
});

test.each([
  [[RowKind.V2_NODE, RowKind.QUOTA], ['v2 keys, quotas']],
  [[RowKind.QUOTA], ['quotas']],
  [[RowKind.V2_HEAD, RowKind.TIMELINE], []],
  [[], []],
])('a member starts on a backup with the rows %j, and warns of %j', async (kinds, expected) => {
  restore(5);
  const rows = kinds.map((kind) => textRow(`r${String.fromCharCode(kind)}`, Uint8Array.of(1)));
  writeDatabase(at('member', 'snap', 'db'), { [CONCLAVE_BUCKET]: rows });
  const missing: unknown[] = [];
  await convertEtcdData(
    { dataDir, walDir: null },
    {
      ...NO_PROBE,
      log: (level, _, fields) => level === 'warn' && missing.push(fields?.['missing']),
    },
  );
  expect(missing).toEqual(expected);
  expect(holdsMember(dataDir)).toBe(true);
});

test('the revoked certificates of a backup are restored', async () => {
  restore(5);
  const revoked = Revocations.encode({ serials: ['4a'], users: [] });
  writeDatabase(at('member', 'snap', 'db'), { [CONCLAVE_BUCKET]: [textRow('rR', revoked)] });
  const add = jest.spyOn(RowWriter.prototype, 'add');
  expect(await convert()).toMatchObject({ omitted: [] });
  const row = add.mock.calls.flat(2).find(({ key }) => key[0] === RowKind.REVOCATIONS);
  add.mockRestore();
  expect(Revocations.decode(row!.value).serials).toEqual(['4a']);
});

test('only one process converts a directory', async () => {
  restore(5);
  const unlock = lockDirectory(dataDir);
  await expect(convert().finally(unlock)).rejects.toThrow('is in use by another process');
  expect(names()).toEqual(['member']);
});

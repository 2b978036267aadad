/** Damages each file in a listing of the only member's directory. `chaos/damage-matrix.spec.ts` does so in a cluster. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assertDefined, encodeUtf8, isDamage } from '@conclave/base';
import { type Contents, type Risk, encodeRecoveryRequest } from '@conclave/recovery';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { FileLogDisk, RequestFiles, RocksEngine, readMemberFilesSync } from '@conclave/storage';
import { readDirectory, verifyRows } from '@conclave/storage/inspect';
import { exhaustiveOnly, sampledEach } from '@conclave/testkit/exhaustive';
import {
  HARMS,
  type Harm,
  damageFile,
  damageFiles,
  digestFiles,
  displaceDirectory,
  listFileKinds,
} from '@conclave/testkit/file-damage';
import { until } from '@conclave/testkit/until';
import { KvService } from '@conclave/wire';
import { ownDataVerifier } from '../directory-upkeep.js';
import type { ConclaveNode } from '../node.js';
import { call, start } from '../testing/core-node.js';

const VALUES = Array.from({ length: 12 }, (_, n) => randomBytes(n % 2 ? 50 : 2_000));
/** Without these, the state cannot be read. */
const STATE_FILE = /state-N\/(MANIFEST-N|N\.sst|N\.blob)$/;
/** An offset within the manifest's record of the first flush. */
const FIRST_FLUSH_OFFSET = 150;
const ALL_FILES_MS_MAX = 300_000;

const root = fs.mkdtempSync(join(tmpdir(), 'damage-'));
const [directory, intact] = [join(root, 'run'), join(root, 'intact')];
const dataDir = join(directory, 'data');
const state = join(dataDir, 'member', 'state-1');
let walDir: string | null;
afterAll(() => fs.rmSync(root, { recursive: true }));

async function withMember<T>(use: (node: ConclaveNode) => Promise<T>): Promise<T> {
  const flags = ['--snapshot-count=2', '--snapshot-catchup-entries=1'];
  const node = await start(directory, walDir ? [...flags, `--wal-dir=${walDir}`] : flags);
  return use(node).finally(() => node.stop());
}

async function create(wal: string | null): Promise<void> {
  walDir = wal;
  for (const one of [directory, intact]) fs.rmSync(one, { recursive: true, force: true });
  await withMember(async ({ opened }) => {
    await until(() => opened.machine.feature === FEATURE_SUPPORTED);
    for (const [n, value] of VALUES.entries())
      await call(directory, KvService.put, { key: Uint8Array.of(1, n), value });
  });
  fs.cpSync(directory, intact, { recursive: true });
}

function reset(source = intact): void {
  fs.rmSync(directory, { recursive: true });
  fs.cpSync(source, directory, { recursive: true });
}

/** Returns the revision of a new write. */
function expectAllData(): Promise<number> {
  return withMember(async () => {
    const { kvs } = await call(directory, KvService.range, {
      key: Uint8Array.of(1),
      rangeEnd: Uint8Array.of(2),
    });
    expect(kvs.map(({ value }) => Buffer.from(value))).toEqual(VALUES);
    return (await call(directory, KvService.put, { key: encodeUtf8('new') })).header?.revision ?? 0;
  });
}

async function expectRefusal(): Promise<void> {
  const tables = (): string[] => fs.readdirSync(state).filter((name) => /sst|blob/.test(name));
  const before = tables();
  const error = await withMember(async () => new Error('it has started')).catch((thrown) => thrown);
  if (!isDamage(error) && error.code !== 'no-wal') throw error;
  expect(tables()).toEqual(expect.arrayContaining(before));
}

function prepareContinue(
  { salvage, lastIndex: index, lastTerm: term }: Contents,
  accepted: Risk[],
): void {
  const { incarnation } = assertDefined(salvage, 'the state is readable').identity;
  const request = encodeRecoveryRequest({
    action: 'continue',
    name: 'default',
    peerURLs: ['http://localhost:2380'],
    createdMs: Date.now(),
    data: { incarnation, last: { index, term } },
    accepted,
    members: [],
    revisionGap: 'on',
    skipEntry: '',
    point: null,
  });
  new RequestFiles(dataDir).write(request, null);
}

/** Starts the member, and copies its directory after each change to the WAL by the recovery. */
async function copyAfterEachWrite(): Promise<string[]> {
  const copies: string[] = [];
  for (const method of ['createSync', 'writeSync', 'removeSync', 'close'] as const) {
    const real = FileLogDisk.prototype[method];
    jest.spyOn(FileLogDisk.prototype, method).mockImplementation(function (
      this: FileLogDisk,
      ...parts: unknown[]
    ) {
      Reflect.apply(real, this, parts);
      if (method === 'close' && copies.length === 0) return;
      const copy = fs.mkdtempSync(join(root, 'crash-'));
      fs.cpSync(directory, copy, { recursive: true });
      copies.push(copy);
      if (method === 'close') jest.restoreAllMocks();
    });
  }
  await expectAllData();
  return copies;
}

/** Returns two new tables. One has only deleted rows, and the other only their range deletion. */
async function addRangeDeletion(): Promise<string[]> {
  const listTables = (): string[] => fs.readdirSync(state).filter((name) => name.endsWith('.sst'));
  const engine = await RocksEngine.open(state);
  // Otherwise the new tables could start a compaction, which would merge them.
  await new Promise((done) => engine.reclaim(done, true));
  const before = listTables();
  const puts = Array.from({ length: 250 }, (_, n) => ({
    type: 'put' as const,
    key: Uint8Array.of(0xf0, n),
    value: randomBytes(200),
  }));
  const deletion = {
    type: 'delete-range',
    lo: Uint8Array.of(0xf0),
    hi: Uint8Array.of(0xf1),
  } as const;
  for (const ops of [puts, [deletion]]) {
    await new Promise((done) => engine.write(ops, done));
    await new Promise((done) => engine.flush(done));
  }
  await new Promise((done) => engine.close(done));
  return listTables().filter((name) => !before.includes(name));
}

/** The start must agree with the verifier. */
async function expectRecovery(mayBeLost: boolean): Promise<void> {
  const contents = await readDirectory(dataDir, { walDir });
  if (mayBeLost && contents.damage === null) {
    const verdict = await verifyRows(dataDir, new AbortController().signal);
    if (verdict.type === 'damaged') return;
  }
  if (contents.damage === null) return void (await expectAllData());
  await expectRefusal();
  if (mayBeLost) return;
  prepareContinue(contents, contents.salvage?.part === 'log' ? ['lost-writes'] : []);
  expect(await expectAllData()).toBeGreaterThan(1e9);
  expect(await readDirectory(dataDir)).toMatchObject({ damage: null });
}

sampledEach<[string, string | null]>(
  describe,
  [['by default', null]],
  [['with --wal-dir', join(directory, 'wal')]],
)('%s', (_name, wal) => {
  beforeAll(() => create(wal));
  beforeEach(() => reset());
  afterEach(() => jest.restoreAllMocks());

  sampledEach<Harm>(test, ['emptied'], ['deleted', 'overwritten'])(
    'each file is %s',
    async (harm) => {
      const failures: string[] = [];
      for (const kind of listFileKinds(intact)) {
        reset();
        damageFiles(directory, kind, harm);
        await expectRecovery(STATE_FILE.test(kind)).catch((error) =>
          failures.push(`${kind}: ${error}`),
        );
      }
      expect(failures).toEqual([]);
    },
    ALL_FILES_MS_MAX,
  );

  test('no harm to the tables of a range deletion goes unnoticed', async () => {
    const tables = await addRangeDeletion();
    expect(tables).toHaveLength(2);
    const verify = () => verifyRows(dataDir, new AbortController().signal);
    for (const file of tables.map((name) => join(state, name))) {
      const bytes = fs.readFileSync(file);
      for (const harm of HARMS) {
        damageFile(file, harm);
        const { damage } = await readDirectory(dataDir, { walDir });
        const type = damage === null ? (await verify()).type : 'damaged';
        expect({ harm, type }).toEqual({ harm, type: 'damaged' });
        fs.writeFileSync(file, bytes);
      }
    }
    expect(await verify()).toEqual({ type: 'intact' });
    await expectAllData();
  });

  test('the state continues without its WAL only if the operator accepts the loss', async () => {
    fs.rmSync(readMemberFilesSync(dataDir).logDirectory, { recursive: true });
    prepareContinue(await readDirectory(dataDir), []);
    await expectRefusal();
    await expectRecovery(false);
  });

  exhaustiveOnly(test).each(['identity', 'current', 'mark'])(
    'a recovery from a lost %s file can be completed after a crash at any write',
    async (name) => {
      const { logDirectory } = readMemberFilesSync(dataDir);
      fs.rmSync(join(name === 'mark' ? logDirectory : join(dataDir, 'member'), name));
      prepareContinue(await readDirectory(dataDir, { walDir }), ['lost-writes']);
      const copies = await copyAfterEachWrite();
      expect(copies.length).toBeGreaterThan(4);
      for (const copy of copies) {
        reset(copy);
        const contents = await readDirectory(dataDir, { walDir });
        if (contents.damage !== null) prepareContinue(contents, ['lost-writes']);
        expect(await expectAllData()).toBeGreaterThan(1e9);
      }
    },
    ALL_FILES_MS_MAX,
  );

  test('a bad block among the applied entries needs no operator', async () => {
    const { readSync } = fs;
    const unreadable = assertDefined(VALUES[1], 'a value');
    let failures = 0;
    jest.spyOn(fs, 'readSync').mockImplementation((...parts) => {
      const length = readSync(...parts);
      if (!Buffer.from(parts[1].buffer, parts[1].byteOffset, length).includes(unreadable))
        return length;
      failures++;
      throw Object.assign(new Error('injected'), { code: 'EIO' });
    });
    await expectAllData();
    expect(failures).toBeGreaterThan(0);
  });

  test('a member neither verifies nor abandons a directory that has replaced its own', async () => {
    const node = await start(directory, walDir ? [`--wal-dir=${walDir}`] : []);
    const verify = () => new Promise((done) => ownDataVerifier(node.opened.home)(true, done));
    expect(await verify()).toEqual({ type: 'intact' });
    const replacement = join(intact, 'data');
    // The log checks its directory when it closes, so this is the only moment that it cannot notice.
    const { close } = node.opened.engine;
    let verdict: unknown;
    jest.spyOn(node.opened.engine, 'close').mockImplementation((done) => {
      displaceDirectory(dataDir, 'swapped', { aside: join(directory, 'aside'), replacement });
      void verify().then((found) => {
        verdict = found;
        close.call(node.opened.engine, done);
      });
    });
    await expect(node.stop({ abandonsData: true })).rejects.toMatchObject({ code: 'replaced' });
    expect(verdict).toMatchObject({ type: 'unknown' });
    expect(digestFiles(dataDir)).toEqual(digestFiles(replacement));
  });

  test('a manifest that has lost its flushes costs no table', async () => {
    const manifest = join(state, fs.readFileSync(join(state, 'CURRENT'), 'utf8').trim());
    const bytes = fs.readFileSync(manifest);
    fs.truncateSync(manifest, FIRST_FLUSH_OFFSET);
    await expectRefusal();
    fs.writeFileSync(manifest, bytes);
    await expectAllData();
  });
});

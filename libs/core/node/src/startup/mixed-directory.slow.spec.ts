import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { ConclaveError, type Engine } from '@conclave/base';
import { createLogSync, openLog } from '@conclave/log';
import { type Plan, decideStart } from '@conclave/recovery';
import { MemberDirectory, MixedDirectory, readMemberLayout } from '@conclave/storage';
import { START_FLAGS } from '@conclave/testkit';
import { EntryType } from '@conclave/wire';
import { inspectMixed } from './mixed-directory.js';

const IDENTITY = { clusterId: 1n, memberId: 2n, incarnation: 3n };
const OPTIONS = { ...IDENTITY, segmentBytes: 16 * 1024, entryBytesMax: 4096 };
const CONF = { voters: [2n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

let root: string;
let data: string;
let walDir: string | null;
let warnings: string[];

beforeEach(() => {
  root = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-mixed-'));
  [data, walDir, warnings] = [path.join(root, 'data'), null, []];
});
afterEach(() => fs.rmSync(root, { recursive: true }));

const inMember = (...names: string[]): string => path.join(data, 'member', ...names);
const takeCopy = (): void => fs.cpSync(data, path.join(root, 'copy'), { recursive: true });
const writeCopyOver = (): void => fs.cpSync(path.join(root, 'copy'), data, { recursive: true });
const preserved = (): string[] => fs.readdirSync(data).filter((name) => name !== 'member');

function addPeer(): void {
  fs.mkdirSync(inMember('peers'));
  fs.writeFileSync(inMember('peers', 'known'), 'conclave-peers 1\n4 5\n');
}

async function unmix(home: MemberDirectory, force: boolean): Promise<void> {
  const layout = readMemberLayout(data, walDir);
  const mixed = layout && (await inspectMixed(new MixedDirectory(data, layout)));
  if (mixed === null) return;
  const plan = decideStart({
    flags: { ...START_FLAGS, name: 'a', advertisePeerURLs: [], initialCluster: [], force },
    data: { type: 'member', identity: IDENTITY, mixed: mixed.facts },
    ...{ joinRecord: null, forceRecord: null, listenedMs: 0, hasApplied: false },
    ...{ elapsedMs: 0, namesakeAbsentMs: 0 },
    ...{ listed: [], namedClusters: [], survivors: [], peers: [], backupEnd: null },
  }) as Plan;
  if (plan.type === 'refuse') {
    await home.close();
    throw new ConclaveError(plan.code ?? '', plan.reason);
  }
  warnings.push(...(plan.warnings ?? []).map(({ message }) => message));
  await mixed.recover(home, String(warnings.length));
}

/** Starts, appends `count` entries, flushes a table and stops. Returns the last index at startup. */
async function run(count: number, force = false): Promise<number> {
  const home = await MemberDirectory.lock(data, walDir);
  await unmix(home, force);
  home.load();
  if (home.identity === null) {
    home.beginBootstrapSync();
    createLogSync(
      home.logDisk,
      OPTIONS,
      { term: 1, vote: 2n, commit: 0 },
      { index: 0, term: 0, confState: CONF },
    );
    await new Promise((done) => home.openState(1, (_failure, created) => created?.close(done)));
    home.finishBootstrapSync(IDENTITY, { stateNumber: 1, firstSegment: 1 });
  }
  const engine = await new Promise<Engine>((done) =>
    home.openState(home.current.stateNumber, (_failure, opened) => done(opened as Engine)),
  );
  const opened = openLog(home.logDisk, OPTIONS, home.current.firstSegment);
  if (!opened.ok) throw new Error(opened.message);
  const { log } = opened;
  const { lastIndex } = log;
  for (let i = 0; i < count; i++) {
    const entry = {
      index: log.lastIndex + 1,
      term: 1,
      type: EntryType.NORMAL,
      data: new Uint8Array(3000),
    };
    await new Promise((done) => log.append({ entries: [entry], hardState: null }, done));
  }
  const key = Uint8Array.of(0xff);
  await new Promise((done) => engine.write([{ type: 'put', key, value: key }], done));
  await new Promise((done) => engine.flush(done));
  await new Promise((done) => engine.close(done));
  await new Promise((done) => log.close(done));
  home.markStopped(log.lastIndex);
  await home.close();
  return lastIndex;
}

async function mix(laterEntries: number): Promise<void> {
  await run(2);
  takeCopy();
  await run(laterEntries);
  writeCopyOver();
}

function contents(directory: string): Record<string, Buffer> {
  const names = fs.readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const files = names.filter((name) => /^(current|log.|state-\d+.)/.test(name));
  return Object.fromEntries(
    files.map((name) => [name, fs.readFileSync(path.join(directory, name))]),
  );
}

test.each([1, 30])(
  'the only member goes back by %d entries, warns once and preserves all files',
  async (count) => {
    await mix(count);
    const before = contents(inMember());
    expect(await run(1)).toBe(2);
    expect(await run(0)).toBe(3);
    expect(warnings).toEqual([
      'the data directory mixes two points in time; continuing from index 2, and any later writes are lost',
    ]);
    expect(contents(path.join(data, preserved().join()))).toEqual(before);
  },
);

test.each([1, 30])(
  'a member with peers that lost %d entries starts only with --force-new-cluster',
  async (count) => {
    await mix(count);
    addPeer();
    const before = contents(inMember());
    await expect(run(0)).rejects.toMatchObject({
      code: 'rolled-back',
      message: expect.stringMatching(/mixes two points in time.*may have lost votes/),
    });
    expect(contents(inMember())).toEqual(before);
    expect(await run(0, true)).toBe(2);
  },
);

test('a member with peers keeps all entries if the copy did not include --wal-dir', async () => {
  walDir = path.join(root, 'wal');
  await mix(30);
  addPeer();
  expect(await run(0)).toBe(32);
  expect(fs.readdirSync(path.join(walDir, preserved().join()))).toContain('mark');
});

test('reports a mixed directory whose log is also corrupt', async () => {
  await mix(1);
  const segment = inMember('log', '0000000000000001.log');
  fs.writeFileSync(segment, fs.readFileSync(segment).fill(1, 5000, 5001));
  await expect(run(0)).rejects.toThrow(/mixes two points in time.*neither is complete.*is corrupt/);
  expect(preserved()).toEqual([]);
});

test('a manifest that a crash left while RocksDB was opening is not evidence of a copy', async () => {
  await run(2);
  const manifest = fs.readFileSync(inMember('state-1', 'CURRENT'), 'utf8').trim();
  fs.copyFileSync(inMember('state-1', manifest), inMember('state-1', 'MANIFEST-000099'));
  expect(await run(0)).toBe(2);
  expect(warnings).toEqual([]);
});

test('new modification times are not evidence of a copy', async () => {
  await run(2);
  const later = new Date(Date.now() + 60_000);
  for (const name of fs.readdirSync(data, { recursive: true, encoding: 'utf8' })) {
    fs.utimesSync(path.join(data, name), later, later);
  }
  expect([await run(0), warnings]).toEqual([2, []]);
});

test('the mark of a later shutdown is evidence of a copy, once', async () => {
  await run(2);
  fs.writeFileSync(inMember('stopped-9'), '');
  await run(0);
  await run(0);
  expect(warnings).toEqual([expect.stringContaining('continuing from index 2')]);
});

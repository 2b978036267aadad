/**
 * Restores an encrypted archive of format 1 that a real cluster wrote. Never regenerate it.
 *
 * Timeline 1 has revisions 1 to 9, with full backups at 1 and 5, a compaction after 6, and a deletion of `a/` at 8.
 * Timeline 2 was restored from revision 7 and has its own revision 8.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { gunzipSync } from 'node:zlib';
import {
  type RestoreTarget,
  decodeSegment,
  encodeEntries,
  encodeSegmentHeader,
  parseSegment,
} from '@conclave/archive';
import { openObject, sealObject } from '../store/envelope.js';
import { readBackupKey } from '../store/backup-key.js';
import { assertDefined, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { type TableHashes, hashTables } from '@conclave/statemachine';
import { MemoryEngine } from '@conclave/testkit';
import { NO_PROGRESS } from '../../../../migration/src/progress-reporter.js';
import { type ArchiveSource, withArchive } from './archive-reader.js';
import { expireTimeline } from './expire-timeline.js';
import { planPinnedRestore, planRestoreTo } from './plan-restore.js';
import { type RestoredPoint, withReplayedState } from './replay-archive.js';
import { ArchiveState, withArchivedRange } from './restore-point.js';
import { listTimelines, verifyTimelines } from './timeline-summary.js';
import { type LivePoint, verifyLivePoint } from './verify-point.js';

interface SavedArchive {
  readonly key: string;
  /** The HashKV that the cluster reported, and a time before the next write. */
  readonly points: { timeline: number; revision: number; hash: number; timeMs: number }[];
  readonly objects: Record<string, string>;
}

const FILE = path.join(__dirname, '../../testdata/archive-format-1.json.gz');
const SAVED = JSON.parse(String(gunzipSync(fs.readFileSync(FILE)))) as SavedArchive;
const LATEST = { type: 'latest' } as const;
const NAMES = Object.keys(SAVED.objects);
const [FIRST_PART = '', SECOND_PART = ''] = NAMES.filter((name) => name.includes('/parts/'));

let root: string;
let source: ArchiveSource;
let warnings: string[];

beforeEach(() => {
  const directory = fs.mkdtempSync(path.join(tmpdir(), 'archive-'));
  root = path.join(directory, 'archive');
  for (const [name, base64] of Object.entries(SAVED.objects))
    write(name, Buffer.from(base64, 'base64'));
  const keyFile = path.join(directory, 'key');
  fs.writeFileSync(keyFile, SAVED.key);
  warnings = [];
  source = { url: `file://${root}`, keyFile, warn: (text) => warnings.push(text) };
});

function write(name: string, bytes: Uint8Array): void {
  fs.mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
  fs.writeFileSync(path.join(root, name), bytes);
}

const remove = (name: string): void => fs.rmSync(path.join(root, name));
const truncate = (name: string): void => fs.truncateSync(path.join(root, name), 50);
const at = (revision: number): RestoreTarget => ({ type: 'revision', revision });

function alter(name: string): void {
  const bytes = fs.readFileSync(path.join(root, name));
  bytes.writeUInt8(bytes.readUInt8(45) ^ 1, 45);
  write(name, bytes);
}

/** Returns the segment of timeline 1 that holds a revision. */
function segmentOf(revision: number) {
  const segments = NAMES.flatMap((name) => parseSegment(name) ?? []);
  return assertDefined(
    segments.find((one) => one.revision === revision),
    'a segment',
  );
}

function restore(
  target: RestoreTarget,
  options: Partial<ArchiveSource> = { timeline: 1 },
): Promise<RestoredPoint> {
  return withArchive({ ...source, ...options }, async (archive) => {
    const { point } = await ArchiveState.restore(
      archive,
      await planRestoreTo(archive, target),
      (state) =>
        state.fill(new MemoryEngine({ yieldTo: (task) => void setImmediate(task) }), NO_PROGRESS),
    );
    return point;
  });
}

async function verify(): Promise<unknown> {
  const [summary] = await withArchive({ ...source, timeline: 1 }, (archive) =>
    verifyTimelines(archive, false, () => NO_PROGRESS),
  );
  return {
    ranges: summary?.ranges.map(({ first, last }) => [first.revision, last.revision]),
    problems: summary?.problems.map(({ object }) => object),
  };
}

test('restores every revision and time with the hash that the cluster had', async () => {
  for (const { timeline, revision, hash, timeMs } of SAVED.points) {
    const expected = { timeline: { number: timeline }, revision, hash };
    expect(await restore(at(revision), { timeline })).toMatchObject(expected);
    expect(await restore({ type: 'time', timeMs }, {})).toMatchObject(expected);
  }
  expect(await verify()).toEqual({ ranges: [[1, 9]], problems: [] });
  expect(warnings).toEqual([]);
});

test('restores leases, users, roles and quotas', async () => {
  await withArchive({ ...source, timeline: 1 }, async (archive) => {
    const engine = new MemoryEngine({ yieldTo: (task) => void setImmediate(task) });
    const plan = await planRestoreTo(archive, LATEST);
    await withReplayedState(archive, plan, engine, NO_PROGRESS, async ({ offline }) => {
      const { auth, leases, quotas } = offline.machine;
      expect([auth.userNames, auth.roleNames]).toEqual([['ann'], ['reader']]);
      expect([leases.size, quotas.usage.list.length]).toEqual([1, 1]);
    });
  });
});

test('prefers the newest timeline that starts at or before the target', async () => {
  expect(await restore(LATEST, {})).toMatchObject({ timeline: { number: 2 }, revision: 8 });
  expect(await restore(at(6), {})).toMatchObject({ timeline: { number: 1 } });
  await expect(restore(at(9), {})).rejects.toThrow('revision 9 is after the end of timeline 2');
  await expect(restore({ type: 'time', timeMs: 0 }, {})).rejects.toThrow('before the oldest');
  await expect(restore(at(6), { timeline: 2 })).rejects.toThrow('restorable point of timeline 2');
  await expect(restore(LATEST, { timeline: 3 })).rejects.toThrow('its timelines are 1, 2');
});

test('does not fall back to an older timeline if the record of the newest is missing', async () => {
  remove(NAMES.findLast((name) => name.startsWith('timelines/')) as string);
  await expect(restore(LATEST, {})).rejects.toThrow(/timelines\/000002-.*" is missing/);
});

test('a timeline that lost its full backup does not expose the writes that it abandoned', async () => {
  remove(NAMES.findLast((name) => name.includes('/full/')) as string);
  const { timeMs } = assertDefined(SAVED.points.at(-1), 'a point');
  for (const target of [LATEST, at(8), { type: 'time', timeMs } as const]) {
    await expect(restore(target, {})).rejects.toThrow('Choose one with --timeline 1');
  }
  for (const isLatestOnly of [false, true]) {
    const summaries = await withArchive(source, (archive) =>
      verifyTimelines(archive, isLatestOnly, () => NO_PROGRESS),
    );
    expect(summaries.flatMap(({ problems }) => problems)).toMatchObject([
      {
        message: expect.stringMatching(/latest point would fail: .*timeline 2 has no full backup/),
      },
    ]);
  }
});

test('expires one timeline, and the latest only if forced', async () => {
  const expire = (timeline: number, isForced: boolean) =>
    withArchive({ ...source, timeline }, (archive) =>
      expireTimeline(archive, assertDefined(archive.timelines[0], 'a timeline'), isForced),
    );
  await expect(expire(2, false)).rejects.toThrow('--force');
  await expire(2, true);
  expect(fs.readdirSync(root).filter((name) => name.startsWith('000002'))).toEqual([]);
  expect(await restore(LATEST, {})).toMatchObject({ timeline: { number: 1 }, revision: 9 });
});

test('a pinned point ignores later changes and later full backups', async () => {
  await withArchive(source, async (archive) => {
    const { index } = segmentOf(3);
    const timelineId = archive.timelines[0]?.id ?? '';
    const plan = await planPinnedRestore(archive, { timelineId, index });
    expect(plan).toMatchObject({ lastIndex: index, full: { revision: 1 } });
    await expect(planPinnedRestore(archive, { timelineId, index: 999 })).rejects.toThrow(
      'entry 999',
    );
  });
});

test.each([
  ['missing', remove],
  ['truncated', truncate],
  ['damaged', alter],
])('names a %s segment and the last restorable point', async (code, damage) => {
  const { name: object } = segmentOf(8);
  damage(object);
  for (const target of [LATEST, at(8), { type: 'time', timeMs: 2 ** 42 } as const]) {
    const error = { problem: { object, code }, lastPoint: { revision: 7 } };
    await expect(restore(target)).rejects.toMatchObject(error);
  }
  expect(await restore(at(7))).toMatchObject({ revision: 7 });
  expect(await verify()).toEqual({ ranges: [[1, 7]], problems: [object] });
});

test('detects a segment whose replay differs from what the cluster wrote', async () => {
  const { name, firstIndex } = segmentOf(9);
  const key = readBackupKey(source.keyFile as string);
  const segment = decodeSegment(
    await openObject(name, fs.readFileSync(path.join(root, name)), key),
  );
  if (typeof segment === 'string') throw new Error(segment);
  const entries = Buffer.from(encodeEntries(segment.entries));
  entries.write('ten', entries.indexOf('six'));
  const header = encodeSegmentHeader(segment.previous, firstIndex, segment.marks);
  write(name, await sealObject(name, Buffer.concat([header, entries]), key));
  await expect(restore(LATEST)).rejects.toThrow(/but the cluster recorded.*--to-revision 8/);
});

test.each([remove, alter])('uses an earlier full backup after %p of a part', async (damage) => {
  damage(SECOND_PART);
  expect((await restore(LATEST)).hash).toBe(SAVED.points.at(-2)?.hash);
  expect(warnings).toEqual([expect.stringContaining(SECOND_PART)]);
  expect(await verify()).toEqual({ ranges: [[1, 9]], problems: [SECOND_PART] });
  damage(FIRST_PART);
  await expect(restore(LATEST)).rejects.toThrow('No earlier point of timeline 1 can be restored');
});

test('distinguishes a recorded missing range from a lost object', async () => {
  const { name, firstIndex, index } = segmentOf(3);
  remove(name);
  const gap = [firstIndex - 1, index].map((n) => String(n).padStart(16, '0')).join('-');
  write(`${name.slice(0, name.indexOf('/'))}/gaps/${gap}`, Uint8Array.of(0));
  await expect(restore(at(4))).rejects.toThrow(/in a missing range of timeline 1.* revision 2 /);
  expect(await withArchive(source, listTimelines)).toMatchObject([
    { gaps: [{ revision: 2 }], problems: [], ranges: [{}, { first: { revision: 5 } }] },
    { parent: 1 },
  ]);
});

test('reports a wrong key, and restores without the marker', async () => {
  await expect(restore(LATEST, { keyFile: null })).rejects.toThrow('"archive" is encrypted');
  remove('archive');
  expect(await restore(LATEST)).toMatchObject({ revision: 9 });
  expect(warnings).toEqual(['backup object "archive" is missing']);
  fs.writeFileSync(source.keyFile as string, 'x'.repeat(32));
  await expect(restore(LATEST)).rejects.toThrow('encrypted with a different key');
});

test('reads a prefix as it was before its deletion', async () => {
  const range = { key: encodeUtf8('a/'), rangeEnd: encodeUtf8('a0') };
  const keys: unknown[] = [];
  await withArchivedRange(source, at(6), range, NO_PROGRESS, async ({ kvs }) => {
    for await (const { key, lease } of kvs) keys.push([decodeUtf8(key), lease !== 0n]);
  });
  expect(keys).toEqual([
    ['a/1', false],
    ['a/2', false],
    ['a/leased', true],
  ]);
  expect(fs.readdirSync(tmpdir()).filter((name) => name.includes('restore'))).toEqual([]);
});

describe('a test restore', () => {
  let live: LivePoint;
  const verifyWith = (changes: Partial<LivePoint>): Promise<string | null> =>
    verifyLivePoint(
      { ...source, savesMemory: true },
      { ...live, ...changes },
      NO_PROGRESS,
      async () => {},
    );

  beforeEach(() =>
    withArchive({ ...source, timeline: 1 }, async (archive) => {
      const engine = new MemoryEngine({ yieldTo: (task) => void setImmediate(task) });
      const plan = await planRestoreTo(archive, LATEST);
      const { point } = await withReplayedState(archive, plan, engine, NO_PROGRESS, async (s) => s);
      const tables = await new Promise<TableHashes>((done) =>
        hashTables(engine, (_, all) => done(all)),
      );
      const { lastIndex: index, timeline } = plan;
      live = { ...point, timelineId: timeline.id, index, changeIndex: index, tables };
    }),
  );

  test('passes, even if the last entries changed nothing and were not uploaded', async () => {
    expect(await verifyWith({})).toBeNull();
    expect(await verifyWith({ index: 999, changeIndex: 999 })).toBeNull();
  });

  test.each(['leases', 'users', 'roles', 'quotas', 'revoked certificates'])(
    'fails if the %s differ',
    async (name) => {
      const tables = { ...live.tables, [name]: 1 };
      await expect(verifyWith({ tables })).rejects.toThrow(`have different ${name}`);
      expect(await verifyWith({ tables, index: 999, changeIndex: 999 })).toMatch('not uploaded');
    },
  );

  test('fails if the keys differ, or a part is damaged', async () => {
    await expect(verifyWith({ hash: 1 })).rejects.toThrow('but 1 on this member');
    alter(SECOND_PART);
    await expect(verifyWith({})).rejects.toThrow('checksum mismatch');
  });

  test('is skipped if the upload lags, or the store cannot be read', async () => {
    expect(await verifyWith({ index: 999, changeIndex: 999, revision: 10 })).toMatch(
      'not uploaded',
    );
    fs.rmSync(root, { recursive: true });
    fs.writeFileSync(root, '');
    expect(await verifyWith({})).toMatch('ENOTDIR');
  });
});

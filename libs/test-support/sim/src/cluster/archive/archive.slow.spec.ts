/** Directed tests of the continuous backup. `recoverAndCheck` also replays the archive. */
import { ARCHIVE_MARKER, encodeRecord } from '@conclave/archive';
import { assertDefined } from '@conclave/base';
import type { SimMember } from '../processes/member.js';
import { ScriptedCluster } from '../testing/scripted-cluster.js';
import type { DrawnArchiveSettings } from './archive-settings.js';

const SEED = Number(process.env['SEED'] ?? 28);
const SETTINGS: DrawnArchiveSettings = {
  fullBackupIntervalMs: 3_600_000,
  maxAgeMs: 0,
  uploadIntervalMs: 500,
  followIntervalMs: 1_000,
  objectBytes: 1_000,
  pageSize: 3,
  latencyMs: 5,
  failureChance: 0,
  outageEveryMs: 0,
};

function start(members: number, settings: Partial<DrawnArchiveSettings> = {}) {
  const scripted = new ScriptedCluster(SEED, members, { archive: { ...SETTINGS, ...settings } });
  const archive = assertDefined(scripted.cluster.archive, 'the scenario has an archive');
  return {
    scripted,
    archive,
    store: archive.store,
    leader: () => scripted.leader as SimMember,
    catalog: () => assertDefined(archive.catalog, 'the timeline exists'),
    write: (count: number) => Array.from({ length: count }, (_, i) => scripted.put(`k/${i}`)),
    untilCurrent: () => scripted.until('the archive is current', () => archive.isCurrent),
  };
}

test('a write is restorable within a second, and an idle cluster makes no requests between audits', () => {
  const { scripted, archive, store, leader, write, untilCurrent } = start(3, {
    fullBackupIntervalMs: 1_000,
    maxAgeMs: 3_600_000,
  });
  untilCurrent();
  for (let round = 0; round < 3; round++) {
    write(5);
    scripted.advance(600);
    expect(archive.isCurrent).toBe(true);
  }
  scripted.advance(3_000);
  const { requests } = store;
  scripted.advance(10_000);
  expect(store.requests).toBe(requests);
  expect(leader().uploader).toMatchObject({ state: 'streaming', lagMs: 0 });
  // An election and a member's start add entries, but no changes.
  const objects = store.objects.size;
  const previous = leader();
  previous.crash(false);
  scripted.until('a new leader', () => scripted.leader?.uploader?.state === 'streaming');
  previous.start();
  scripted.advance(3_000);
  expect(store.objects.size).toBe(objects);
});

test.each(['', 'archive', 'timelines/', '/full/', '/parts/', '/changes/'])(
  'an idle leader repairs the loss of the objects that match "%s" within a minute',
  (part) => {
    const { scripted, archive, store, leader, write, untilCurrent } = start(1);
    untilCurrent();
    write(3);
    untilCurrent();
    const lost = [...store.objects.keys()].filter((name) => name.includes(part));
    expect(lost).not.toEqual([]);
    for (const name of lost) store.objects.delete(name);
    scripted.advance(60_000);
    expect(leader().uploader?.state).toBe('streaming');
    expect(store.objects.has(ARCHIVE_MARKER)).toBe(true);
    expect(archive.catalog?.ranges.at(-1)?.last.revision).toBe(4);
  },
);

test.each(['/full/', '/parts/', '/changes/'])(
  'an idle leader replaces a full backup that depends on a damaged object in "%s"',
  (part) => {
    const { scripted, store, leader, catalog, write, untilCurrent } = start(1);
    untilCurrent();
    // More segments than one scrub reads.
    for (let round = 0; round < 20; round++) {
      write(1);
      untilCurrent();
    }
    store.damaged.add([...store.objects.keys()].findLast((name) => name.includes(part)) ?? '');
    scripted.advance(95_000);
    expect(catalog().fullBackups).toMatchObject([{}, { revision: 21 }]);
    expect(leader().uploader?.state).toBe('streaming');
  },
);

test('the state is failing until a damaged record is deleted', () => {
  const { scripted, store, leader, untilCurrent } = start(1);
  untilCurrent();
  store.damaged.add(ARCHIVE_MARKER);
  scripted.advance(31_000);
  expect(leader().uploader?.state).toBe('failing');
  store.damaged.clear();
  store.objects.delete(ARCHIVE_MARKER);
  scripted.advance(6_000);
  expect([leader().uploader?.state, store.objects.has(ARCHIVE_MARKER)]).toEqual([
    'streaming',
    true,
  ]);
});

test("only a follower that does not see the leader's uploads reports unseen revisions", () => {
  const { scripted, store, write, untilCurrent } = start(3, { followIntervalMs: 30_000 });
  const { members } = scripted.cluster;
  const reporting = () => members.filter(({ uploader }) => uploader?.unseenMs).map(({ id }) => id);
  untilCurrent();
  const follower = scripted.follower as SimMember;
  store.isolated.add(follower.host);
  write(3);
  scripted.advance(40_000);
  expect(reporting()).toEqual([follower.id]);
  store.isolated.clear();
  scripted.advance(6_000);
  expect(reporting()).toEqual([]);
  // A restart adds entries that are not uploaded.
  follower.crash(false);
  follower.start();
  scripted.advance(40_000);
  expect(reporting()).toEqual([]);
});

test('the state is failing while a loss cannot be repaired, or the store cannot be listed', () => {
  const { scripted, store, leader, untilCurrent } = start(1);
  untilCurrent();
  store.rejects = () => true;
  scripted.advance(31_000);
  expect(leader().uploader?.state).toBe('failing');
  const known = [...store.objects.keys()].filter((name) => name.includes('/parts/'));
  for (const name of known) store.objects.delete(name);
  // Listings of the old parts succeed, and uploads of new ones fail.
  store.rejects = (name) => name.includes('/parts/') && !known[0]?.startsWith(name);
  scripted.advance(31_000);
  expect(leader().uploader?.state).toBe('failing');
  store.heal();
  scripted.advance(61_000);
  expect(leader().uploader?.state).toBe('streaming');
});

test('a new leader uploads what its predecessor could not, even after restarts', () => {
  const { scripted, store, leader, catalog, write, untilCurrent } = start(3);
  untilCurrent();
  store.rejects = () => true;
  write(40);
  scripted.advance(2_000);
  expect(leader().uploader?.state).toBe('failing');
  expect(leader().uploader?.lagMs).toBeGreaterThanOrEqual(2_000);
  for (const member of scripted.cluster.members) member.crash(true);
  for (const member of scripted.cluster.members) member.start();
  write(10);
  expect(scripted.recoverAndCheck()).toBe('');
  expect(catalog()).toMatchObject({ ranges: [{}], fullBackups: [{}], gaps: [] });
});

test('a leader whose log lacks the changes records a missing range and takes a full backup', () => {
  const { scripted, store, leader, catalog, write, untilCurrent } = start(3);
  untilCurrent();
  const lagging = scripted.follower as SimMember;
  lagging.crash(false);
  write(30);
  untilCurrent();
  write(10);
  scripted.until('the log is cut', () => (leader().log?.cut.index ?? 0) > 20);
  store.rejects = () => true;
  write(10);
  scripted.advance(200);
  lagging.start();
  scripted.until('the member serves', () => lagging.isServing);
  scripted.moveLeader(lagging.id);
  expect(scripted.recoverAndCheck()).toBe('');
  expect(catalog()).toMatchObject({ ranges: [{}, {}], holes: [{ isRecorded: true }] });
});

test('a full backup that cannot finish does not delay the changes', () => {
  const { scripted, store, catalog, write, untilCurrent } = start(1, {
    fullBackupIntervalMs: 1_000,
  });
  untilCurrent();
  store.rejects = (name) => name.includes('/parts/');
  for (let round = 0; round < 8; round++) {
    write(1);
    scripted.advance(600);
    expect(catalog().ranges).toMatchObject([{ last: { revision: round + 2 } }]);
  }
  expect(catalog().fullBackups).toHaveLength(1);
});

test('the lag includes uploaded changes until a full backup exists', () => {
  const { scripted, store, leader, write, untilCurrent } = start(1);
  store.rejects = (name) => name.includes('/parts/');
  write(1);
  scripted.advance(3_000);
  expect(leader().uploader?.state).toBe('starting');
  expect(leader().uploader?.lagMs).toBeGreaterThanOrEqual(3_000);
  store.heal();
  untilCurrent();
  scripted.advance(500);
  expect(leader().uploader).toMatchObject({ state: 'streaming', lagMs: 0 });
});

test('retention keeps every point of the retention period, and the last one indefinitely', () => {
  const maxAgeMs = 2_500;
  const { scripted, leader, catalog, write, untilCurrent } = start(1, {
    fullBackupIntervalMs: 1_000,
    maxAgeMs,
  });
  untilCurrent();
  const oldestMs = (): number => catalog().ranges[0]?.first.timeMs ?? Number.POSITIVE_INFINITY;
  const startMs = oldestMs();
  for (let round = 0; round < 40; round++) {
    write(1);
    scripted.advance(200);
    const cutoffMs = leader().host.clock.wallMs() - maxAgeMs;
    expect(oldestMs()).toBeLessThanOrEqual(Math.max(startMs, cutoffMs));
    // One interval between full backups, a second for the store's clock to agree, and the requests.
    expect(oldestMs()).toBeGreaterThan(cutoffMs - 1_000 - 1_000 - 300);
    expect(catalog().holes).toEqual([]);
  }
  expect(scripted.recoverAndCheck()).toBe('');
  expect(catalog()).toMatchObject({ fullBackups: [{}], segments: [] });
});

test('an archive that was emptied is started again', () => {
  const { scripted, archive, store, write, untilCurrent } = start(1, {
    fullBackupIntervalMs: 1_000,
  });
  write(20);
  untilCurrent();
  archive.empty();
  write(1);
  untilCurrent();
  expect(store.objects.has(ARCHIVE_MARKER)).toBe(true);
  expect(scripted.recoverAndCheck()).toBe('');
});

test("another cluster's archive is left untouched, and the log is not retained for it", () => {
  const { scripted, store, leader, write } = start(1);
  store.objects.set(ARCHIVE_MARKER, encodeRecord({ id: 'a'.repeat(16) }));
  write(20);
  scripted.advance(2_000);
  expect(leader().uploader).toMatchObject({ state: 'refused', retainedIndex: null });
  expect([...store.objects.keys()]).toEqual([ARCHIVE_MARKER]);
});

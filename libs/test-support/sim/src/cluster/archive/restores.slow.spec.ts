/** Restores random points after outages, restarts and clock jumps, and beside a copy of the cluster. */
import { parseAll, parseTimeline } from '@conclave/archive';
import { Random, assertDefined } from '@conclave/base';
import type { SimMember } from '../processes/member.js';
import { ScriptedCluster } from '../testing/scripted-cluster.js';
import type { DrawnArchiveSettings } from './archive-settings.js';
import { type Restored, damagedView, intactView, isRecordedBy, restore } from './restore-check.js';

const SEED = Number(process.env['SEED'] ?? 37);
const DAY_MS = 86_400_000;
const LATEST = { type: 'latest' } as const;
const SETTINGS: DrawnArchiveSettings = {
  fullBackupIntervalMs: 3_000,
  maxAgeMs: 0,
  uploadIntervalMs: 500,
  followIntervalMs: 1_000,
  objectBytes: 1_000,
  pageSize: 5,
  latencyMs: 5,
  failureChance: 0,
  outageEveryMs: 0,
};

function start(members: number, settings: Partial<DrawnArchiveSettings> = {}, snapshotCount = 5) {
  const scripted = new ScriptedCluster(SEED, members, {
    archive: { ...SETTINGS, ...settings },
    snapshotCount,
  });
  const { oracle } = scripted.cluster;
  // Stops the background clients, so that the cluster is idle between the writes of a test.
  scripted.cluster.isEnding = true;
  const archive = assertDefined(scripted.cluster.archive, 'the scenario has an archive');
  scripted.until('the first full backup', () => archive.isCurrent);
  const leader = (): SimMember => {
    scripted.until('a leader', () => scripted.leader !== undefined);
    return scripted.leader as SimMember;
  };
  /** Returns a time at which the cluster was at the revision of the write. */
  const write = (key: string, pauseMs = 300): { revision: number; timeMs: number } => {
    scripted.put(key);
    scripted.advance(20);
    const timeMs = (scripted.cluster.members[0] as SimMember).host.clock.wallMs();
    const { revision } = oracle;
    scripted.advance(pauseMs);
    return { revision, timeMs };
  };
  return { scripted, oracle, archive, store: archive.store, leader, write };
}

/** Two runs with one seed are identical, like a cluster and a copy of its running machines. */
function startWithCopy() {
  // A manifest can lack the checksum of an entry that was cut from the log at once (ADR 21).
  const [original, copy] = [start(1, {}, 10_000), start(1, {}, 10_000)];
  for (const one of [original, copy]) {
    one.write('shared', 1_000);
    one.archive.isShared = true;
  }
  copy.store.objects = original.store.objects;
  const { objects } = original.store;
  const ownerOf = (result: Restored | string): string => {
    if (typeof result === 'string') return result;
    if (isRecordedBy(original.oracle, result)) return `original@${result.revision}`;
    return isRecordedBy(copy.oracle, result) ? `copy@${result.revision}` : 'MIXED';
  };
  const latestOfEach = (): string[] =>
    parseAll([...objects.keys()], parseTimeline).map(({ id: timelineId }) =>
      ownerOf(restore(intactView(objects), { target: LATEST, timelineId })),
    );
  return { original, copy, objects, ownerOf, latestOfEach };
}

describe(`restores (SEED=${SEED})`, () => {
  test.each([1, 3])('return the requested point or fail, with %i members', (members) => {
    const random = new Random(SEED);
    const { scripted, oracle, archive, store, leader, write } = start(members, {
      failureChance: 0.02,
    });
    const points = Array.from({ length: 45 }, (_, i) => {
      if (i % 15 === 5) store.rejects = () => true;
      if (i % 15 === 10) {
        const member = leader();
        member.crash(random.chance(0.5));
        scripted.advance(1_000);
        member.start();
        store.rejects = () => false;
      }
      return write(`k/${random.below(8)}`);
    });
    store.heal();
    scripted.until('the archive is current', () => archive.isCurrent);
    const intact = points.map(({ timeMs }) =>
      restore(intactView(store.objects), { target: { type: 'time', timeMs } }),
    );
    expect(intact).toContain('untimed');
    expect(intact[2]).toMatchObject({ revision: points[2]?.revision });
    let succeeded = 0;
    for (let round = 0; round < 150; round++) {
      const { revision, timeMs } = random.pick(points);
      const targets = [LATEST, { type: 'revision', revision }, { type: 'time', timeMs }] as const;
      const target = random.pick(targets);
      const result = restore(damagedView(store.objects, random), { target });
      if (typeof result === 'string') continue;
      succeeded++;
      const wanted = target === LATEST ? oracle.revision : revision;
      const isEndLost = result.isAtEnd && target.type !== 'revision' && result.revision < wanted;
      if (!isEndLost) expect({ target, at: result.revision }).toEqual({ target, at: wanted });
      expect(isRecordedBy(oracle, result)).toBe(true);
    }
    expect(succeeded).toBeGreaterThan(30);
  });

  test('a copy that was idle moves to its own timeline before it uploads', () => {
    const { original, copy, objects, latestOfEach } = startWithCopy();
    for (let i = 0; i < 2; i++) {
      original.write(`original/${i}`, 1_200);
      copy.write(`copy/${i}`, 1_200);
    }
    expect(latestOfEach()).toEqual(['original@4', 'copy@4']);
    expect(restore(intactView(objects), { target: LATEST })).toBe('ambiguous');
  });

  test('two busy copies are never mixed, and one of them moves to its own timeline', () => {
    const random = new Random(SEED);
    const { original, copy, objects, ownerOf, latestOfEach } = startWithCopy();
    const fork = new Map(objects);
    // Neither copy sees the first upload of the other.
    copy.store.objects = fork;
    for (let i = 0; i < 20; i++) {
      original.write(`original/${i}`, random.below(400));
      copy.write(`copy/${i}`, random.below(400));
    }
    for (const { scripted } of [original, copy]) scripted.advance(600);
    for (const [name, bytes] of fork) objects.set(name, bytes);
    copy.store.objects = objects;
    const branches = [0, 1, 2].map((branch) =>
      ownerOf(restore(intactView(objects), { target: LATEST, branch })),
    );
    expect(branches.sort()).toEqual(['copy@22', 'forked', 'original@22']);
    for (let round = 0; round < 100; round++) {
      const target = random.pick([LATEST, { type: 'revision', revision: 2 + random.below(21) }]);
      // With many objects lost, the segments that remain need not overlap.
      const some = new Map([...objects].filter(([n]) => !n.includes('/ch') || random.chance(0.7)));
      const view = damagedView(some, random);
      const request = { target: target as typeof LATEST, branch: random.below(3) };
      expect(ownerOf(restore(view, request))).not.toBe('MIXED');
    }
    original.scripted.advance(62_000);
    expect(latestOfEach().at(-1)).toBe('original@22');
    expect(latestOfEach()).toHaveLength(2);
  });

  test.each([false, true])('a clock jump expires nothing (restart: %p)', (restarts) => {
    const { scripted, store, leader, write } = start(1, {
      fullBackupIntervalMs: 500,
      maxAgeMs: 7 * DAY_MS,
    });
    const early = write('early');
    for (let i = 0; i < 4; i++) write(`k/${i}`);
    const member = leader();
    member.host.clock.stepWall(30 * DAY_MS);
    if (restarts) {
      member.crash(false);
      member.start();
    }
    write('during', 2_000);
    member.host.clock.stepWall(-30 * DAY_MS);
    const [after, last] = [write('after', 1_000), write('last', 1_000)];
    scripted.advance(1_000);
    // When the write returned. A moment later, a full backup can make that time unambiguous.
    const unclear = { type: 'time', timeMs: after.timeMs - 20 } as const;
    expect(restore(intactView(store.objects), { target: unclear })).toBe('untimed');
    for (const { revision, timeMs } of [early, last]) {
      const target = { type: 'time', timeMs } as const;
      expect(restore(intactView(store.objects), { target })).toMatchObject({ revision });
    }
  });
});

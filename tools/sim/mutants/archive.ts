/** Level 2 mutants: missing entries and forks in a continuous backup. */
import type { Mutant } from './mutant.js';

const UPLOAD = 'libs/optional/backups/archive/src/upload';

/** Frequent leader changes and log cuts, with a store that is slow and sometimes down. */
function draw(kinds: string[], archive = {}): object {
  return {
    kinds,
    override: { members: 3, changesMembers: false, movesLeader: true, operatorPaceMs: 500 },
    member: {
      tickMs: 50,
      electionTicks: 5,
      snapshotCount: 5,
      catchUpEntries: 0,
      flushIntervalMs: 50,
      archive: {
        fullBackupIntervalMs: 3_600_000,
        maxAgeMs: 0,
        uploadIntervalMs: 100,
        followIntervalMs: 300,
        objectBytes: 20_000,
        pageSize: 1_000,
        latencyMs: 20,
        failureChance: 0.02,
        outageEveryMs: 10_000,
        ...archive,
      },
    },
  };
}

export const ARCHIVE: Mutant[] = [
  {
    id: '180',
    what: 'missing entries: a new leader continues at its applied index instead of the end of the archive',
    limit: 10,
    draw: draw(['kill']),
    file: `${UPLOAD}/archive-uploader.ts`,
    find: 'this.#isOpen = true;',
    replace:
      'this.#isOpen = true;\n    cursor.tail = { index: this.#context.machine.appliedIndex };',
  },
  {
    id: '181',
    what: 'missing entries: a follower cuts entries from its log before the leader has uploaded them',
    limit: 10,
    draw: draw([]),
    file: `${UPLOAD}/archive-uploader.ts`,
    find: '|| this.#isRefused)',
    replace: '|| this.#term === 0)',
  },
  {
    id: '182',
    what: 'fork: a leader uploads entries that are not committed',
    limit: 10,
    draw: draw(['isolate']),
    file: `${UPLOAD}/archive-uploader.ts`,
    find: 'recorder.segmentEnd(firstIndex, committedInLog(context))',
    replace: '(recorder.segmentEnd(firstIndex, 0), context.log.lastIndex)',
  },
];

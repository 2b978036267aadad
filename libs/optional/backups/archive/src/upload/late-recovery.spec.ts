import { EMPTY_BYTES, NO_PROBE } from '@conclave/base';
import type { GapMode } from '@conclave/statemachine';
import { RecoveryStart } from '@conclave/wire';
import { formatId, fullBackupName, overlapName, timelineName } from '../format/object-names.js';
import { encodeRecord } from '../format/records.js';
import { LateRecovery } from './late-recovery.js';
import type { StoreDone } from './ports.js';
import { type Steps, TaskSlot } from './task.js';

const START_MS = Date.UTC(2027, 0, 1);
const OWN = { number: 1, id: formatId(1n), parentId: null };
const NEWER = { number: 2, id: formatId(2n), parentId: OWN.id };
const ORIGIN = 7;
/** The last entry of `OWN` when `NEWER` began. */
const END_INDEX = 20;
const UNDONE_RESTORE = {
  createdMs: START_MS - 1_000,
  origin: 8,
  isSeen: false,
  tailIndex: END_INDEX,
  /** When the entries of `OWN` were uploaded that the cluster lacks, if there are any. */
  overtakenMs: null as number | null,
  /** When an earlier run started, which was shut down just before this one. */
  earlierStartMs: null as number | null,
  areAllConnected: false,
  revisionGap: 'on' as GapMode,
};

/** Returns `skipsRevisions` of each recovery that a leader proposes, a minute after its start. */
function proposed(changes: Partial<typeof UNDONE_RESTORE>): boolean[] {
  const { createdMs, origin, isSeen, areAllConnected, revisionGap, ...own } = {
    ...UNDONE_RESTORE,
    ...changes,
  };
  const record = {
    createdMs,
    origin: formatId(BigInt(origin)),
    supersedes: { [OWN.id]: END_INDEX },
  };
  const objects = new Map([[timelineName(NEWER), encodeRecord(record)]]);
  if (isSeen) objects.set(overlapName(OWN, NEWER.id), EMPTY_BYTES);
  if (own.overtakenMs !== null) {
    const point = { term: 2, revision: 9, timeMs: own.overtakenMs };
    objects.set(
      fullBackupName(OWN, { ...point, index: 1, parts: 1, backupId: OWN.id }),
      EMPTY_BYTES,
    );
  }
  const [tasks, skips]: [(() => void)[], boolean[]] = [[], []];
  let nowMs = own.earlierStartMs ?? START_MS;
  const context = {
    options: { revisionGap, pageSize: 10 },
    clock: { wallMs: () => nowMs, monotonicMs: () => nowMs },
    probe: NO_PROBE,
    machine: {
      recoveryStamp: 0,
      timeline: { origin: ORIGIN },
      members: [{ id: 1n }],
      archive: { timelineId: 1n },
    },
    store: {
      read: (name: string, done: StoreDone<unknown>) =>
        tasks.push(() => done(null, objects.get(name) ?? null)),
      list: (...args: [string, string, number, StoreDone<unknown>]) =>
        tasks.push(() =>
          args[3](
            null,
            [...objects.keys()].filter((name) => name.startsWith(args[0])),
          ),
        ),
      create(name: string, _chunks: unknown, done: StoreDone<void>) {
        objects.set(name, EMPTY_BYTES);
        tasks.push(() => done(null));
      },
    },
    replica: () => ({
      isConnected: () => areAllConnected,
      propose({ body }: { body: Uint8Array }, _timeoutMs: number, done: (result: object) => void) {
        skips.push(RecoveryStart.decode(body).skipsRevisions);
        tasks.push(() => done({ ok: true }));
      },
    }),
  } as never;
  const run = (steps: Steps): void => {
    new TaskSlot().start(steps, (failure) => expect(failure).toBeNull());
    while (tasks.length > 0) tasks.shift()?.();
  };
  const earlier = new LateRecovery(context);
  nowMs = START_MS;
  if (own.earlierStartMs !== null) run(earlier.recordOverlaps([OWN, NEWER]));
  const recovery = new LateRecovery(context);
  nowMs += 60_000;
  const cursor = { timeline: OWN, tail: { index: own.tailIndex } };
  run(recovery.examine(cursor, [OWN, NEWER], own.overtakenMs !== null));
  run(recovery.startIfDue());
  run(recovery.startIfDue());
  return skips;
}

test.each<[string, Partial<typeof UNDONE_RESTORE>, boolean[]]>([
  ['an undone restore starts one revision gap', {}, [true]],
  ['a reverted clock does not hide it', { createdMs: START_MS + 3_600_000 }, [true]],
  ['--revision-gap=off skips only terms', { revisionGap: 'off' }, [false]],
  ['a drill beside the running cluster is ignored', { createdMs: START_MS + 1_000 }, []],
  ['a known drill is ignored after a restart', { isSeen: true }, []],
  ['a drill after which the cluster uploaded is ignored', { tailIndex: END_INDEX + 1 }, []],
  ['a drill during the previous run is ignored', { earlierStartMs: START_MS - 2_000 }, []],
  ['a short run does not hide an undone restore', { earlierStartMs: START_MS - 500 }, [true]],
  [
    'a running copy does not revive a known drill',
    { isSeen: true, overtakenMs: START_MS + 1_000 },
    [],
  ],
  [
    'a known drill does not hide reverted disks',
    { isSeen: true, overtakenMs: START_MS - 1 },
    [true],
  ],
  [
    'entries that a forced member lacked do not hide that its start was undone',
    { origin: ORIGIN, areAllConnected: true, tailIndex: END_INDEX + 1 },
    [true],
  ],
  ['a forced member that may still run is not overtaken', { origin: ORIGIN }, []],
  [
    'an undone forced start starts a revision gap',
    { origin: ORIGIN, areAllConnected: true },
    [true],
  ],
])('%s', (_name, changes, expected) => {
  expect(proposed(changes)).toEqual(expected);
});

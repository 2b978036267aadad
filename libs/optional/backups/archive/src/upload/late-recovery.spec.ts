import { EMPTY_BYTES, NO_PROBE } from '@conclave/base';
import { Feature, type GapMode } from '@conclave/statemachine';
import { RecoveryStart } from '@conclave/wire';
import { formatId, overlapName, timelineName } from '../format/object-names.js';
import { encodeRecord } from '../format/records.js';
import { LateRecovery } from './late-recovery.js';
import type { StoreDone } from './ports.js';
import { TaskSlot } from './task.js';

const START_MS = Date.UTC(2027, 0, 1);
const OWN = { number: 1, id: formatId(1n), parentId: null };
const NEWER = { number: 2, id: formatId(2n), parentId: OWN.id };
const ORIGIN = 7;
const UNDONE_RESTORE = {
  createdMs: START_MS - 1_000,
  origin: 8,
  isSeen: false,
  areAllConnected: false,
  feature: Feature.TERM_GAP as number,
  revisionGap: 'on' as GapMode,
};

/** Returns `skipsRevisions` of each recovery that a leader proposes, a minute after its start. */
function proposed(changes: Partial<typeof UNDONE_RESTORE>): boolean[] {
  const { createdMs, origin, isSeen, areAllConnected, feature, revisionGap } = {
    ...UNDONE_RESTORE,
    ...changes,
  };
  const objects = new Map([
    [timelineName(NEWER), encodeRecord({ createdMs, origin: formatId(BigInt(origin)) })],
  ]);
  if (isSeen) objects.set(overlapName(OWN, NEWER.id), EMPTY_BYTES);
  const [tasks, skips]: [(() => void)[], boolean[]] = [[], []];
  let nowMs = START_MS;
  const recovery = new LateRecovery({
    options: { revisionGap, pageSize: 10 },
    clock: { wallMs: () => nowMs, monotonicMs: () => nowMs },
    probe: NO_PROBE,
    machine: { feature, recoveryStamp: 0, lineage: { origin: ORIGIN }, members: [{ id: 1n }] },
    store: {
      read: (name: string, done: StoreDone<unknown>) =>
        tasks.push(() => done(null, objects.get(name) ?? null)),
      list: (...args: [string, string, number, StoreDone<unknown>]) =>
        tasks.push(() => args[3](null, [])),
    },
    replica: () => ({
      isConnected: () => areAllConnected,
      propose({ body }: { body: Uint8Array }, _timeoutMs: number, done: (result: object) => void) {
        skips.push(RecoveryStart.decode(body).skipsRevisions);
        tasks.push(() => done({ ok: true }));
      },
    }),
  } as never);
  nowMs += 60_000;
  for (const steps of [
    recovery.examine(OWN, [OWN, NEWER], false),
    recovery.startIfDue(),
    recovery.startIfDue(),
  ]) {
    new TaskSlot().start(steps, (failure) => expect(failure).toBeNull());
    while (tasks.length > 0) tasks.shift()?.();
  }
  return skips;
}

test.each<[string, Partial<typeof UNDONE_RESTORE>, boolean[]]>([
  ['an undone restore starts one gap', {}, [true]],
  ['a reverted clock does not hide it', { createdMs: START_MS + 3_600_000 }, [true]],
  ['--revision-gap=off skips only terms', { revisionGap: 'off' }, [false]],
  ['nothing is proposed before finalization', { feature: Feature.REVISION_GAP }, []],
  ['a drill beside the running cluster is ignored', { createdMs: START_MS + 1_000 }, []],
  ['a known drill is ignored after a restart', { isSeen: true }, []],
  ['a forced member that may still run is not overtaken', { origin: ORIGIN }, []],
  ['an undone forced start starts a gap', { origin: ORIGIN, areAllConnected: true }, [true]],
])('%s', (_name, changes, expected) => {
  expect(proposed(changes)).toEqual(expected);
});

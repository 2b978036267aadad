/**
 * Applies the entries of an etcd's log to a state that was taken from its database, by the very state machine
 * a member runs. What etcd refused when it applied them is refused here as well: rights and alarms count.
 *
 * Left out: changes of members, who are not taken along, and requests of the v2 API.
 */
import {
  type Engine,
  type Index,
  NO_PROBE,
  type Revision,
  type Term,
  assert,
} from '@conclave/base';
import { StateMachine, forgetOldCluster, restoredRows } from '@conclave/statemachine';
import { type Entry, EntryType } from '@conclave/wire';
import { writeOps, writeRows } from './engine-writes.js';
import { EMPTY_REQUEST, EtcdEntryType, requestOf } from './logged-request.js';
import type { EtcdWal } from './wal.js';

/** Rows are written once so much has come together. */
const BATCH_BYTES = 4 * 1024 * 1024;
const BATCH_ENTRIES = 1_000;
const NOBODY = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
} as const;

export interface ReplayRange {
  /** Of the last entry that the state holds. */
  readonly applied: Index;
  /** Of the last one to be applied. */
  readonly committed: Index;
}

/** Answers the revision reached. Of the old cluster's members nothing is left. */
export async function replay(
  engine: Engine,
  wal: EtcdWal,
  { applied, committed }: ReplayRange,
  feature: number,
): Promise<Revision> {
  const place = { index: applied, term: 0, confState: NOBODY, feature, members: [] };
  await writeRows(engine, restoredRows(place));
  const machine = await load(engine);
  let term: Term = 0;
  for (let index = applied + 1; index <= committed; index++) {
    const logged = wal.entry(index);
    assert(logged.term >= term, 'terms of a log do not fall');
    term = logged.term;
    const isRequest = logged.type === EtcdEntryType.NORMAL;
    const data = isRequest ? await requestOf(logged.data) : EMPTY_REQUEST;
    await apply(machine, { index, term, type: EntryType.NORMAL, data });
    const isFull = machine.overlayBytes > BATCH_BYTES || (index - applied) % BATCH_ENTRIES === 0;
    if (!isFull && index < committed) continue;
    await writeOps(engine, machine.takeBatch().ops);
    machine.batchDone();
  }
  await writeOps(engine, forgetOldCluster());
  return machine.store.revision;
}

function load(engine: Engine): Promise<StateMachine> {
  return new Promise((resolve, reject) => {
    const refuse = (text: string): void => reject(new Error(text));
    const scheduler = { yieldTo: (task: () => void) => void setImmediate(task) };
    const ports = { engine, scheduler, probe: NO_PROBE, failed: refuse };
    const machine = new StateMachine({ store: {} }, ports);
    machine.load((failure) => {
      if (failure === null) resolve(machine);
      else refuse(`the state does not load: ${failure}`);
    });
  });
}

async function apply(machine: StateMachine, entry: Entry): Promise<void> {
  await new Promise<void>((resolve) => {
    if (machine.prefetch(entry, resolve)) resolve();
  });
  machine.apply(entry, 0);
}

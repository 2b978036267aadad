/** Restores from an archive in memory, and compares every result with the cluster's. */
import {
  type FullBackup,
  type Segment,
  SegmentCheck,
  type TimelineCatalog,
  decodeManifest,
  decodePart,
  decodeSegment,
} from '@conclave/archive';
import { NO_PROBE, assert, assertDefined } from '@conclave/base';
import { StateMachine } from '@conclave/statemachine';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import { V2Keys } from '@conclave/v2-service';
import type { Entry } from '@conclave/wire';
import type { Oracle } from '../oracle.js';
import { NEW as NEWEST_FEATURE } from '../upgrade.js';

type Objects = ReadonlyMap<string, Uint8Array>;

/** Replays from `full` until the next full backup or a hole. Returns the first difference, or null. */
export function replayFrom(
  full: FullBackup,
  objects: Objects,
  catalog: TimelineCatalog,
  oracle: Oracle,
): string | null {
  const scheduler = new TaskQueue();
  const machine = loadFullBackup(objects, full, scheduler);
  if (typeof machine === 'string') return machine;
  const next = catalog.fullBackups.find(({ index }) => index > full.index);
  for (const { name, firstIndex, index } of catalog.segments) {
    if (firstIndex > machine.appliedIndex + 1 || firstIndex > (next?.index ?? index)) break;
    if (index <= machine.appliedIndex) continue;
    const segment = decoded(objects, name, decodeSegment);
    const error = replaySegment(machine, segment, scheduler, () => false, oracle);
    if (error !== null) return `${name}: ${error}`;
  }
  return null;
}

export function loadFullBackup(
  objects: Objects,
  full: FullBackup,
  scheduler: TaskQueue,
): StateMachine | string {
  const { hash, rows: count } = decoded(objects, full.name, decodeManifest);
  const rows = full.partNames.flatMap((name) => decoded(objects, name, decodePart));
  if (rows.length !== count) return `${full.name} has ${rows.length} of ${count} rows`;
  const engine = MemoryEngine.of(scheduler, rows);
  const machine = new StateMachine(
    { store: {}, featureSupported: NEWEST_FEATURE },
    { engine, scheduler, probe: NO_PROBE, v2: new V2Keys() },
  );
  let result: StateMachine | string = `${full.name} does not match its name and hash`;
  machine.load((failure) => {
    if (failure !== null) return void (result = `${full.name}: ${failure}`);
    machine.store.hashKv(0, (kv) => {
      const isAtName =
        machine.appliedIndex === full.index && kv.ok && kv.revision === full.revision;
      if (isAtName && (hash === null || kv.hash === hash)) result = machine;
    });
  });
  scheduler.run();
  return result;
}

/** Applies the new entries of a segment until `isAtEnd`. Returns the first difference, or null. */
export function replaySegment(
  machine: StateMachine,
  segment: Segment,
  scheduler: TaskQueue,
  isAtEnd: (next: Entry) => boolean,
  oracle?: Oracle,
): string | null {
  const check = new SegmentCheck(segment, machine);
  for (const entry of segment.entries) {
    if (entry.index <= machine.appliedIndex) continue;
    if (isAtEnd(entry)) break;
    while (!machine.prefetch(entry, () => undefined)) {
      assert(scheduler.run() > 0, 'a prefetch makes progress');
    }
    const applied = machine.apply(entry, 0);
    if (applied.confChange?.change) machine.confStateChanged(machine.confState);
    if (oracle?.hasResult(entry, applied) === false)
      return `entry ${entry.index} has a different result`;
    const mismatch = check.applied();
    if (mismatch !== null) return mismatch;
  }
  return null;
}

export function decoded<T>(
  objects: Objects,
  name: string,
  decode: (bytes: Uint8Array) => T | string,
): T {
  const result = decode(assertDefined(objects.get(name), 'a listed object exists'));
  if (typeof result === 'string') throw new Error(`${name}: ${result}`);
  return result;
}

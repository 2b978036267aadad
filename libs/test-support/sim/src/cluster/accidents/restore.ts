/** `--restore-from` in memory. The production code for it needs promises and RocksDB. */
import {
  ARCHIVE_MARKER,
  type EntryIdentity,
  TaskSlot,
  type TimelineCatalog,
  type TimelineName,
  buildCatalog,
  continues,
  decodeManifest,
  decodePart,
  decodeSegment,
  findFork,
  findLatestTimeline,
  parseAll,
  parseTimeline,
  planReplay,
  planRestore,
  timelinePrefix,
} from '@conclave/archive';
import { type EngineRow, NO_PROBE, assert } from '@conclave/base';
import { restoredLog } from '@conclave/member';
import type { BackupFacts, KnownPeer, MemberIdentity } from '@conclave/recovery';
import { FEATURE_MIN, restoredRows, survivesRestore } from '@conclave/statemachine';
import { MemoryEngine, TaskQueue } from '@conclave/testkit';
import { decoded, replaySegment } from '../archive/replay.js';
import type { Host } from '../processes/host.js';
import { ARCHIVE_SETTINGS } from './accident-scenario.js';
import type { Deployment } from './deployment.js';
import { type TimelineNode, type TimelineTree, TaggedMachine, tagOf } from './timeline-tree.js';

type Objects = ReadonlyMap<string, Uint8Array>;

function catalogOf(objects: Objects, timeline: TimelineName): TimelineCatalog {
  const names = [...objects.keys()].filter((name) => name.startsWith(timelinePrefix(timeline)));
  return buildCatalog(timeline, names);
}

export function timelinesOf(objects: Objects): TimelineName[] {
  return parseAll([...objects.keys()], parseTimeline);
}

/** What a server is about to create. `isInitial` is false for a member that joins a cluster. */
export interface NewData {
  readonly identity: MemberIdentity;
  readonly isInitial: boolean;
  readonly restorePoint: string | null;
}

export function readBackups(
  deployment: Deployment,
  host: Host,
  done: (facts: BackupFacts) => void,
): void {
  const { archive, restores, isMarkedNew } = deployment;
  const all = archive?.objects ?? new Map();
  const isBackupUsed = all.has(ARCHIVE_MARKER) || timelinesOf(all).length > 0;
  if (!isBackupUsed || !restores || archive === null) {
    return host.after(1, () => done({ isBackupUsed, isMarkedNew, point: null }));
  }
  const { objects } = archive;
  const context = { store: archive.connect(host), options: ARCHIVE_SETTINGS };
  let point: BackupFacts['point'] = { problem: 'cannot read the archive' };
  function* choose() {
    const latest = yield* findLatestTimeline(context, timelinesOf(objects));
    if (latest.type !== 'found')
      return void (point = { problem: `latest timeline: ${latest.type}` });
    const result = yield* planReplay(context, latest.timeline, { type: 'latest' });
    point =
      result.type === 'planned'
        ? `${latest.timeline.id} ${result.plan.lastIndex}`
        : { problem: `latest point: ${result.type}` };
  }
  new TaskSlot().start(choose(), () => host.after(1, () => done({ isBackupUsed, point })));
}

/**
 * If two clusters have uploaded to the timeline, `recover restore` refuses until `--branch` selects one.
 * This removes the objects that the flag excludes, and passes whether there were any.
 */
export function chooseBranch(
  { archive }: Deployment,
  host: Host,
  timelineId: string | undefined,
  done: (wasForked: boolean) => void,
): void {
  const timeline = archive && timelinesOf(archive.objects).find(({ id }) => id === timelineId);
  if (!timeline) return done(false);
  const { objects } = archive;
  const context = { store: archive.connect(host), options: ARCHIVE_SETTINGS };
  let excluded: string[] = [];
  const choose = function* () {
    if ((yield* findFork(context, catalogOf(objects, timeline).segments)) === null) return;
    const result = yield* planReplay(context, timeline, { type: 'latest' }, 1);
    if (result.type === 'planned') excluded = [...(result.plan.excluded ?? [])];
    for (const name of excluded) objects.delete(name);
  };
  new TaskSlot().start(choose(), () => done(excluded.length > 0));
}

/** Returns the state of a member that starts from a backup, or the reason why the restore fails. */
export function restoredState(
  tree: TimelineTree,
  objects: Objects,
  { restorePoint, identity }: NewData,
  members: readonly KnownPeer[],
): { readonly node: TimelineNode; readonly rows: readonly EngineRow[] } | string {
  const [id, last] = (restorePoint ?? '').split(' ');
  const timeline = timelinesOf(objects).find((one) => one.id === id);
  const catalog = timeline && catalogOf(objects, timeline);
  const fullBackups = catalog?.fullBackups.filter(({ index }) => index <= Number(last)) ?? [];
  const plan = catalog && planRestore({ ...catalog, fullBackups }, { type: 'latest' });
  if (!plan) return 'the point is not in the archive';
  const scheduler = new TaskQueue();
  const full = plan.full.partNames.flatMap((name) => decoded(objects, name, decodePart));
  const engine = MemoryEngine.of(scheduler, full);
  const ports = { engine, scheduler, probe: NO_PROBE };
  const machine = new TaggedMachine(tree, null, { store: {} }, ports);
  machine.load((failure) => assert(failure === null, 'a full backup can be loaded'));
  scheduler.run();
  let end: EntryIdentity = { ...plan.full, ...decoded(objects, plan.full.name, decodeManifest) };
  for (const next of plan.segments) {
    if (end.index >= Number(last)) break;
    const segment = decoded(objects, next.name, decodeSegment);
    if (!continues(segment, end)) return `${next.name} continues another log`;
    end = next;
    const mismatch = replaySegment(
      machine,
      segment,
      scheduler,
      ({ index }) => index > Number(last),
    );
    if (mismatch !== null) return mismatch;
  }
  engine.write(machine.takeBatch().ops, () => undefined);
  scheduler.run();
  const { cut } = restoredLog(members.map((member) => member.id));
  const node = tree.restored(machine.node, identity.clusterId, cut.index);
  node.isRecovery = true;
  const recovery = { skipsRevisions: true, highestRevision: 0 };
  const rows = [
    ...engine.dump().filter(survivesRestore),
    ...restoredRows({ ...cut, feature: Math.max(machine.feature, FEATURE_MIN), members, recovery }),
    tagOf(node),
  ];
  return { node, rows };
}

/**
 * A live migration: copies the source to the target, replicates its changes, and switches if
 * requested.
 *
 * All progress is stored on the target, so an interrupted migration is resumed by running it again.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { formatCount } from '@conclave/base';
import type { MigrationReporter } from '../../progress-reporter.js';
import type { RemoteCluster } from '../remote-cluster.js';
import { ConclaveTarget } from './conclave-target.js';
import { EtcdTarget } from './etcd-target.js';
import { listOmissions } from './omissions.js';
import { type SnapshotTaker, SourceSnapshot } from './source-snapshot.js';
import { switchOver } from './switch.js';
import {
  type MigrationTarget,
  type RevisionChanges,
  SourceCompactedError,
  StaleTargetError,
  areComparable,
  revisionsOf,
} from './target.js';
import { V2Copier } from './v2-copier.js';

const NEW_CLUSTER_ADVICE =
  '--to must be a new, empty cluster or a cluster restored from a snapshot of --from; see docs/guides/operators/migrate-from-etcd.md';
const TARGET_HAS_GAP =
  '--to was restored with a revision gap, so it cannot continue the revisions of --from. Start it empty, or restore it again with --revision-gap=off';
const OPENED_ELSEWHERE = 'another command completed the migration; exiting';

/** How often to check the replication lag and the source's compacted revision. */
const POLL_MS = 1_000;
/** How many copies in a row may become stale before they catch up with the source. */
const STALE_COPIES_MAX = 5;

export interface MigrationOptions {
  /** The directory for the snapshot of the source; null for the system's temporary directory. */
  readonly tempDir: string | null;
  readonly switches: boolean;
  readonly stopsWrites: boolean;
  /**
   * Stops the source's clients once the target has caught up. By default, the operator does. The
   * switch then does not wait for late writes, so the caller must check `hasEntriesAfter`.
   */
  readonly stopClients?: () => void;
  readonly skipsV2Keys: boolean;
  /** Replaces the data of an earlier migration. */
  readonly startsOver: boolean;
  /** Interrupts the migration. */
  readonly signal: AbortSignal;
}

/**
 * Runs until this or another process has completed the migration. Error messages are meant for the
 * operator.
 */
export async function migrate(
  source: RemoteCluster,
  target: RemoteCluster,
  options: MigrationOptions,
  report: MigrationReporter,
): Promise<void> {
  let { startsOver } = options;
  let staleCopies = 0;
  for (;;) {
    const filled = await prepare(source, target, { ...options, startsOver }, report);
    let caughtUpAt = Infinity;
    try {
      caughtUpAt = await source.revision();
      for (const line of await listOmissions(source, target, options.skipsV2Keys)) report.log(line);
      return await replicate(source, target, filled, options, report);
    } catch (error) {
      const isStale = error instanceof SourceCompactedError || error instanceof StaleTargetError;
      if (!isStale) throw error;
      if (filled instanceof EtcdTarget) {
        throw new Error(`${error.message}. Restore --to from a newer snapshot of --from`);
      }
      // A copy that has caught up could have been switched, and a migration may run for days.
      staleCopies = filled.revision < caughtUpAt ? staleCopies + 1 : 0;
      if (staleCopies === STALE_COPIES_MAX) {
        throw new Error(
          `${staleCopies} copies in a row could not catch up with --from: ${error.message}. Until the ` +
            'switch, pause compaction on --from, and the clients that change more than 1 MiB in one request',
        );
      }
      report.log(
        `cannot resume after revision ${filled.revision}: ${error.message}; copying again`,
      );
      startsOver = true;
    } finally {
      filled.close();
    }
  }
}

/** Discards the copy on the target, which then accepts writes again. */
export async function abortMigration(
  target: RemoteCluster,
  { tempDir, signal }: MigrationOptions,
  report: MigrationReporter,
): Promise<void> {
  const state = await ConclaveTarget.stateOf(target);
  if (state === null) {
    throw new Error(
      '--to is not a Conclave cluster: to discard its copy, move its data directories aside',
    );
  }
  if (state.id === '') throw new Error('no migration is in progress on --to; nothing was changed');
  const snapshot = snapshotTaker(tempDir, report);
  const v2 = new V2Copier({ source: null, target, snapshot, report, signal });
  const revision = await ConclaveTarget.discard(target, async () => {
    await v2.copy();
    await v2.finish();
  });
  report.log(`migration aborted: --to is empty at revision ${revision} and accepts writes`);
  if (revision > 1) report.log('to migrate again, start --to on new data directories');
}

function snapshotTaker(tempDir: string | null, report: MigrationReporter): SnapshotTaker {
  return (cluster) => SourceSnapshot.take(cluster, tempDir, report.bar('receiving'));
}

/** Makes or verifies the initial copy, and returns the target ready for replication. */
async function prepare(
  source: RemoteCluster,
  target: RemoteCluster,
  { tempDir, startsOver, stopClients, signal }: MigrationOptions,
  report: MigrationReporter,
): Promise<MigrationTarget> {
  const ports = { source, target, signal, snapshot: snapshotTaker(tempDir, report) };
  await source.crossRevisionGap();
  const state = await ConclaveTarget.stateOf(target);
  if (state !== null && state.id !== '' && !state.copying && !startsOver) {
    const resumed = await ConclaveTarget.resume(ports, state);
    await compareHistory(source, target, resumed, resumed.recopyAdvice);
    report.log(`resuming after revision ${resumed.revision}`);
    return resumed;
  }
  const isEmpty = state !== null && state.id === '' && state.revision === 1;
  if (state !== null && (state.id !== '' || isEmpty)) {
    // The target would reject such a copy only at its end, having discarded the previous one.
    const newest = await source.revision();
    if (newest < state.revision) throw new Error(sourceBehindText(newest, state.revision));
    const startMs = performance.now();
    const { target: filled, copied } = await ConclaveTarget.fill(ports, report.bar('copying'));
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
    const count = formatCount(copied);
    report.log(`copied up to revision ${filled.revision}: ${count} versions in ${seconds} s`);
    // etcd reads all values for its hash. This loads them into memory before the downtime starts.
    if (stopClients !== undefined)
      await compareHistory(source, target, filled, filled.recopyAdvice);
    return filled;
  }
  const resumed = await EtcdTarget.open(source, target);
  try {
    const advice = state === null ? resumed.recopyAdvice : NEW_CLUSTER_ADVICE;
    await compareHistory(source, target, resumed, advice);
    if (await source.isSameAs(target)) {
      throw new Error('--from and --to are the same cluster; set --to to the new cluster');
    }
    if (await target.skipsAfter(resumed.revision)) throw new Error(TARGET_HAS_GAP);
  } catch (error) {
    resumed.close();
    throw error;
  }
  report.log(`--to already has the history of --from; resuming after revision ${resumed.revision}`);
  return resumed;
}

/** Throws unless the target's history is a prefix of the source's. */
async function compareHistory(
  source: RemoteCluster,
  target: RemoteCluster,
  held: MigrationTarget,
  advice: string,
): Promise<void> {
  const { revision } = held;
  const mismatch = `--to differs from --from at revision ${revision}. ${advice}`;
  const newest = await source.revision();
  if (newest < revision) {
    throw new Error(held instanceof EtcdTarget ? mismatch : sourceBehindText(newest, revision));
  }
  const compacted = await source.compactRevision(held.compactRevision);
  if (compacted > revision) {
    // A Conclave target is copied again when its watch is canceled.
    if (!(held instanceof EtcdTarget)) return;
    throw new Error(
      `--to is at revision ${revision}, and --from was compacted at ${compacted}. ${advice}`,
    );
  }
  // etcd 3.4 returns no hash at its compacted revision.
  if (compacted < revision && held.compactRevision < revision) {
    if (compacted > held.compactRevision) await held.compact(compacted);
    const [onSource, onTarget] = [await source.hash(revision), await target.hash(revision)];
    if (areComparable(onSource, onTarget)) {
      if (onSource.hash !== onTarget.hash) throw new Error(mismatch);
      return;
    }
  }
  // A weaker check; the switch always compares hashes.
  if ((await source.keyCount(revision)) !== (await target.keyCount(revision))) {
    throw new Error(mismatch);
  }
}

function sourceBehindText(sourceRevision: number, targetRevision: number): string {
  return (
    `--from is at revision ${sourceRevision}, below revision ${targetRevision} of --to: it is a ` +
    'different cluster, or was restored from an older snapshot. Revisions cannot decrease, so ' +
    'to migrate this source, start --to on new data directories'
  );
}

async function replicate(
  source: RemoteCluster,
  targetCluster: RemoteCluster,
  target: MigrationTarget,
  { switches, stopsWrites, stopClients, skipsV2Keys, tempDir, signal }: MigrationOptions,
  report: MigrationReporter,
): Promise<void> {
  signal.throwIfAborted();
  const stops = new AbortController();
  const stop = (): void => stops.abort();
  signal.addEventListener('abort', stop);
  const running = [
    follow(source, target, stops.signal),
    monitor(source, target, report, stops.signal),
  ];
  if (switches) {
    const snapshot = snapshotTaker(tempDir, report);
    const v2 = new V2Copier({
      source: skipsV2Keys ? null : source,
      target: targetCluster,
      snapshot,
      report,
      signal: stops.signal,
    });
    const options = { source, targetCluster, target, v2, snapshot, stopsWrites, stopClients };
    running.push(switchOver(options, report, stops.signal));
  }
  try {
    await Promise.race(running);
    // The other tasks end once the target is open, but the switch may still report late writes.
    if (switches) await running[2];
    else if (!signal.aborted) report.log(OPENED_ELSEWHERE);
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    signal.removeEventListener('abort', stop);
    stops.abort();
    report.end();
    await Promise.allSettled(running);
  }
  signal.throwIfAborted();
}

/** Replicates the source's changes until the target accepts client writes. */
async function follow(
  source: RemoteCluster,
  target: MigrationTarget,
  signal: AbortSignal,
): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    const before = target.revision;
    try {
      // This waits for an unavailable source, whereas a new watch would fail.
      await source.revision();
      const responses = source.watch(before + 1, signal);
      for await (const revisions of revisionsOf(responses)) {
        requireConsecutive(target.revision, revisions);
        await target.write(revisions);
      }
    } catch (error) {
      if (signal.aborted || (await target.isOpen())) return;
      if (target.revision > before) attempt = 0;
      await source.backOff(error, attempt);
    }
  }
}

/** No API can write a revision gap. A new copy has it as a compaction. */
function requireConsecutive(last: number, revisions: readonly RevisionChanges[]): void {
  for (const [i, { main }] of revisions.entries()) {
    const previous = revisions[i - 1]?.main ?? last;
    if (main <= previous + 1) continue;
    throw new StaleTargetError(`--from skipped from revision ${previous} to ${main} in a recovery`);
  }
}

/**
 * Reports the lag, and repeats the source's compactions on the target, until the target accepts
 * client writes.
 */
async function monitor(
  source: RemoteCluster,
  target: MigrationTarget,
  report: MigrationReporter,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const [held, newest] = [target.revision, await source.revision()];
    if (newest < held) throw new Error(sourceBehindText(newest, held));
    report.lag(held, newest);
    const { compactRevision, revision } = target;
    const compacted = await source.compactRevision(compactRevision);
    if (signal.aborted || (await target.isOpen())) return;
    if (compacted > compactRevision && compacted <= revision) await target.compact(compacted);
    await pause(POLL_MS, undefined, { signal }).catch(() => undefined);
  }
}

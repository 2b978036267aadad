/**
 * The switch: once writes to the source have stopped, verifies the target and enables client writes
 * on it.
 *
 * The order is:
 * 1. Wait until the source is idle and the target has all of its revisions.
 * 2. Synchronize leases, users and compaction.
 * 3. Check that both have the same HashKV, and that the source is still at the same revision.
 * 4. Enable client writes on the target.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { escapeBytes, formatCount } from '@conclave/base';
import { EventType, ImportService, ImportStep } from '@conclave/wire';
import type { MigrationReporter } from '../../progress-reporter.js';
import type { RemoteCluster } from '../remote-cluster.js';
import { LeaseKeeper } from './lease-keeper.js';
import { type MigrationTarget, areComparable } from './target.js';

/** The source counts as idle after this long without a new revision. */
const QUIET_MS = 2_000;
const POLL_MS = 200;
const REMIND_MS = 10_000;
/** How long to look for writes that reach the source after the switch. */
const LATE_WRITE_WINDOW_MS = 1_000;
const NAMED_MAX = 10;

export interface SwitchOptions {
  readonly source: RemoteCluster;
  readonly target: MigrationTarget;
  readonly stopsWrites: boolean;
}

export async function switchOver(
  { source, target, stopsWrites }: SwitchOptions,
  report: MigrationReporter,
  signal: AbortSignal,
): Promise<void> {
  if (stopsWrites) {
    await source.stopWrites(true);
    report.log('raised the NOSPACE alarm on --from, which now rejects puts');
  } else report.log('stop the clients of --from now; waiting for writes to stop');
  // The clients have stopped, so their leases would expire before they reconnect to the target.
  const keeper = new LeaseKeeper(source);
  let revision: number | null = null;
  try {
    await keeper.follow();
    while (revision === null) {
      const quiet = await quietRevision(source, target, report, signal);
      if (await makeEqual(source, target, keeper, quiet, report)) revision = quiet;
    }
    await target.open(revision);
  } finally {
    keeper.close();
    if (stopsWrites && revision === null) await source.stopWrites(false);
  }
  report.log(`switched at revision ${revision}: clients may write to --to`);
  const late = await writtenAfter(source, revision);
  if (late.length > 0) {
    throw new Error(
      `--to is missing ${formatCount(late.length, 'put')} that --from received after the switch: ${late.slice(0, NAMED_MAX).join(', ')}. ` +
        'Stop the remaining clients of --from, then write these keys to --to',
    );
  }
}

/**
 * Enables writes on a target whose source is lost. Changes that were not yet replicated are lost
 * too.
 */
export async function switchWithoutSource(
  target: RemoteCluster,
  report: MigrationReporter,
): Promise<void> {
  const state = await target.request(ImportService.state, {});
  const { id, copying, revision } = state;
  if (id === '') throw new Error('no migration is in progress on --to; it already accepts writes');
  if (copying) {
    throw new Error(
      'the first copy is incomplete, so --to cannot take over: restore a backup of the source, ' +
        'or empty --to with `conclavectl migrate abort`',
    );
  }
  await target.request(ImportService.step, { id, step: ImportStep.END, revision });
  report.log(
    `switched at revision ${revision} without verifying against the source: clients may write to --to`,
  );
}

/** Waits until the source is idle and the target has caught up, and returns their revision. */
async function quietRevision(
  source: RemoteCluster,
  target: MigrationTarget,
  report: MigrationReporter,
  signal: AbortSignal,
): Promise<number> {
  let revision = await source.revision();
  let sinceMs = performance.now();
  let remindedMs = sinceMs;
  let remindedAt = revision;
  for (;;) {
    await pause(POLL_MS, undefined, { signal });
    const newest = await source.revision();
    const nowMs = performance.now();
    if (newest > revision) sinceMs = nowMs;
    revision = newest;
    if (nowMs - sinceMs >= QUIET_MS && target.revision === revision) return revision;
    if (nowMs - remindedMs < REMIND_MS) continue;
    if (await target.isOpen())
      throw new Error('another command has already completed the migration');
    if (revision > remindedAt) {
      report.log(
        `--from is still receiving writes: ${formatCount(revision - remindedAt, 'revision')} in the last 10 s`,
      );
    }
    remindedMs = nowMs;
    remindedAt = revision;
  }
}

/**
 * Synchronizes and compares the clusters. Returns false if the comparison must be repeated, and
 * throws if they differ.
 */
async function makeEqual(
  source: RemoteCluster,
  target: MigrationTarget,
  keeper: LeaseKeeper,
  revision: number,
  report: MigrationReporter,
): Promise<boolean> {
  await keeper.follow();
  await target.setLeases(keeper.ttls);
  const advice = await target.setUsers();
  if (advice !== null) throw new Error(advice);
  const compacted = await source.compactRevision(target.compactRevision);
  if (compacted > target.compactRevision) await target.compact(compacted);
  // Revision 0 means the current one. etcd 3.4 needs it at its compacted revision; otherwise it is
  // avoided, because after a compaction at 0 later releases return that compaction's cached hash.
  const onSource = await source.hash(compacted === revision ? 0 : revision);
  const onTarget = await target.hash();
  if ((await source.revision()) !== revision || target.revision !== revision) return false;
  if (!areComparable(onSource, onTarget)) {
    const { compactRevision } = onTarget;
    // Either a compaction is still being applied, or the source is not compacted as far.
    if (compactRevision <= 1 || (await source.isCompacted(compactRevision - 1))) {
      report.log(
        `HashKV reports compacted revision ${onSource.compactRevision} on --from and ` +
          `${compactRevision} on --to: comparing again`,
      );
      return false;
    }
    throw new Error(
      `--to is compacted at revision ${compactRevision} and --from is not, so their hashes ` +
        `cannot be compared: compact --from at revision ${compactRevision} and switch again`,
    );
  }
  if (onSource.hash !== onTarget.hash) {
    throw new Error(
      `--to differs from --from at revision ${revision}: HashKV is ${onTarget.hash} on --to and ${onSource.hash} on --from. ` +
        `The switch was canceled. ${target.recopyAdvice}`,
    );
  }
  report.log(`hashes match at revision ${revision}: HashKV ${onTarget.hash}`);
  return true;
}

/** Returns the keys that were put on the source after `revision`. */
async function writtenAfter(source: RemoteCluster, revision: number): Promise<string[]> {
  const keys: string[] = [];
  await pause(LATE_WRITE_WINDOW_MS);
  if ((await source.revision()) === revision) return keys;
  const signal = AbortSignal.timeout(LATE_WRITE_WINDOW_MS);
  try {
    for await (const { events } of source.watch(revision + 1, signal)) {
      for (const { type, kv } of events) {
        if (type === EventType.PUT && kv !== null) keys.push(`"${escapeBytes(kv.key)}"`);
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  return keys;
}

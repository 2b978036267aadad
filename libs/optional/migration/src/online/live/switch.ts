/**
 * The switch: once writes to the source have stopped, verifies the target and enables client writes
 * on it.
 *
 * The order is:
 * 1. Copy the revoked certificates, and wait until the source is idle and the target has all of its
 *    revisions.
 * 2. Synchronize leases, users and compaction, and check that both have the same HashKV.
 * 3. Copy the v2 keys, and start over if the source has changed since step 1.
 * 4. Copy the quotas, and enable client writes on the target.
 * 5. Report writes that the source still receives. No alarm rejects changes to users and quotas.
 *    Copy the revoked certificates again. That takes a snapshot, so it is not done while writes pause.
 *
 * With `stopsWrites`, the NOSPACE alarm rejects puts from step 1 on. The CORRUPT alarm also rejects deletes
 * and lease revocations. It is raised only in step 3, because it fails the source's readiness probes, and
 * keeps a lease that has just expired from being removed.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { escapeBytes, formatCount } from '@conclave/base';
import { AlarmType, EventType, ImportService, ImportStep, type QuotaLimits } from '@conclave/wire';
import type { MigrationReporter } from '../../progress-reporter.js';
import type { RemoteCluster } from '../remote-cluster.js';
import { LeaseKeeper } from './lease-keeper.js';
import { copyQuotas, quotasOn } from './quotas.js';
import { canCopyRevocations, copyRevocations } from './revocations.js';
import type { SnapshotTaker } from './source-snapshot.js';
import { type MigrationTarget, areComparable } from './target.js';
import { type V2Copier, keepV2Keys } from './v2-copier.js';

/** The source counts as idle after this long without a new revision or a v2 write. */
const QUIET_MS = 2_000;
const POLL_MS = 200;
const REMIND_MS = 10_000;
/** How long to look for writes that reach the source after the switch. */
const LATE_WRITE_WINDOW_MS = 1_000;
const NAMED_MAX = 10;
const SOURCE_STOPPED =
  '--from now rejects changes to keys and leases with "etcdserver: corrupt cluster"; its data is intact, and `alarm disarm` undoes this\n' +
  "it still accepts changes to users, roles and members, to quotas and revocations, and to etcd's v2 keys; it also serves reads and renews leases, so stop it";
const SOURCE_WRITABLE =
  '--from still accepts writes, which do not reach --to; unless this is a rehearsal, stop it';

export interface SwitchOptions {
  readonly source: RemoteCluster;
  readonly targetCluster: RemoteCluster;
  readonly target: MigrationTarget;
  readonly v2: V2Copier;
  readonly snapshot: SnapshotTaker;
  readonly stopsWrites: boolean;
  readonly stopClients?: (() => void) | undefined;
}

/** The parts of the source that can change without a new revision. */
interface UnversionedState {
  readonly auth: unknown;
  readonly quotas: readonly QuotaLimits[];
  readonly v2Writes: number;
}

export async function switchOver(
  options: SwitchOptions,
  report: MigrationReporter,
  signal: AbortSignal,
): Promise<void> {
  const { source, targetCluster, target, v2, snapshot, stopsWrites, stopClients } = options;
  const copiesRevocations = await canCopyRevocations(source, targetCluster);
  if (copiesRevocations)
    report.log('copying revocations; keep --from running until this command exits');
  const revoked = copiesRevocations ? await copyRevocations(source, targetCluster, snapshot) : 0;
  if (revoked > 0) report.log(`copied ${formatCount(revoked, 'certificate revocation')}`);
  await v2.prepare();
  const allowPuts = stopsWrites ? await source.raiseAlarm(AlarmType.NOSPACE) : null;
  let allowDeletes: typeof allowPuts = null;
  if (stopsWrites) {
    report.log(
      'raised the NOSPACE alarm on --from, which now rejects puts; waiting for deletes to stop',
    );
  } else if (stopClients !== undefined) {
    await catchUp(options, signal);
    stopClients();
  } else report.log('stop the clients of --from now; waiting for writes to stop');
  // The clients have stopped, so their leases would expire before they reconnect to the target.
  const keeper = new LeaseKeeper(source);
  let mayBeOpen = false;
  try {
    await keeper.follow();
    for (;;) {
      const revision = await quietRevision(options, report, signal);
      // This switch is quick, and the caller would take a lease that expires just after it for a late write.
      if (stopClients !== undefined && !keeper.hasRenewedAll) continue;
      const state = await unversionedState(options);
      if (!(await makeEqual(options, keeper, revision, report))) continue;
      await v2.copy();
      if (stopsWrites) allowDeletes ??= await source.raiseAlarm(AlarmType.CORRUPT);
      if ((await source.revision()) !== revision) continue;
      if ((await changesSince(state, options)).length > 0) continue;
      // Quotas come last, because they could reject replicated writes.
      await copyQuotas(state.quotas, targetCluster, report);
      await v2.finish();
      mayBeOpen = true;
      await target.open(revision);
      report.log(`switched at revision ${revision}: clients may write to --to`);
      if (stopClients === undefined) report.log(stopsWrites ? SOURCE_STOPPED : SOURCE_WRITABLE);
      // The keeper still runs, so a deletion is a client's write and not an expiry.
      const errors = await checkLateWrites(options, revision, state);
      if (copiesRevocations) errors.push(...(await copyLateRevocations(options)));
      if (errors.length > 0) throw new Error(errors.join('\n'));
      return;
    }
  } finally {
    keeper.close();
    if (!mayBeOpen) for (const allow of [allowDeletes, allowPuts]) await allow?.();
  }
}

/** Waits until the target is at most one polling interval behind the source. */
async function catchUp({ source, target }: SwitchOptions, signal: AbortSignal): Promise<void> {
  for (let revision = Infinity; target.revision < revision;) {
    revision = await source.revision();
    await pause(POLL_MS, undefined, { signal });
  }
}

async function unversionedState({ source, v2 }: SwitchOptions): Promise<UnversionedState> {
  return {
    auth: (await source.authState()) ?? (await source.usersText()),
    quotas: (await quotasOn(source)) ?? [],
    v2Writes: await v2.sourceWrites(),
  };
}

/** Names the parts of the source that differ from `before`. */
async function changesSince(before: UnversionedState, options: SwitchOptions): Promise<string[]> {
  const now = await unversionedState(options);
  const names = { auth: 'users or roles', quotas: 'quotas', v2Writes: 'v2 keys' } as const;
  const parts = Object.keys(names) as (keyof UnversionedState)[];
  return parts
    .filter((part) => !isDeepStrictEqual(before[part], now[part]))
    .map((part) => names[part]);
}

/** Returns an error message if the source changes just after the switch. */
async function checkLateWrites(
  options: SwitchOptions,
  revision: number,
  state: UnversionedState,
): Promise<string[]> {
  const isManual = options.stopClients === undefined;
  if (isManual) await pause(LATE_WRITE_WINDOW_MS);
  const writes = await writtenAfter(options.source, revision);
  const late = writes.slice(0, NAMED_MAX);
  if (writes.length > NAMED_MAX) late.push(`${formatCount(writes.length - NAMED_MAX)} more`);
  for (const name of await changesSince(state, options)) late.push(`changes to ${name}`);
  if (late.length === 0) return [];
  return [
    `--to is missing writes that --from received after the switch: ${late.join(', ')}. ` +
      `Stop the remaining clients of --from, then ${isManual ? 'repeat these writes on --to' : 'try again'}`,
  ];
}

/** Returns an error message if a revocation cannot be copied. */
function copyLateRevocations({
  source,
  targetCluster,
  snapshot,
}: SwitchOptions): Promise<string[]> {
  return copyRevocations(source, targetCluster, snapshot).then(
    () => [],
    (error: Error) => [`--to accepts writes, but may lack late revocations: ${error.message}`],
  );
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
  await keepV2Keys(target);
  await target.request(ImportService.step, { id, step: ImportStep.END, revision });
  report.log('if the source had v2 keys or quotas, they are missing or incomplete on --to');
  report.log('if the source had revoked certificates, revoke them again on --to');
  report.log(
    `switched at revision ${revision} without verifying against the source: clients may write to --to`,
  );
}

/** Waits until the source is idle and the target has caught up, and returns their revision. */
async function quietRevision(
  { source, target, v2, stopClients }: SwitchOptions,
  report: MigrationReporter,
  signal: AbortSignal,
): Promise<number> {
  const quietMs = stopClients === undefined ? QUIET_MS : POLL_MS;
  let writes = (await source.revision()) + (await v2.sourceWrites());
  let sinceMs = performance.now();
  let remindedMs = sinceMs;
  let remindedAt = writes;
  for (;;) {
    await pause(POLL_MS, undefined, { signal });
    const revision = await source.revision();
    const newest = revision + (await v2.sourceWrites());
    const nowMs = performance.now();
    if (newest > writes) sinceMs = nowMs;
    writes = newest;
    if (nowMs - sinceMs >= quietMs && target.revision === revision) return revision;
    if (nowMs - remindedMs < REMIND_MS) continue;
    if (await target.isOpen())
      throw new Error('another command has already completed the migration');
    if (writes > remindedAt) {
      report.log(
        `--from is still receiving writes: ${formatCount(writes - remindedAt)} in the last 10 s`,
      );
    }
    remindedMs = nowMs;
    remindedAt = writes;
  }
}

/**
 * Synchronizes and compares the clusters. Returns false if the comparison must be repeated, and
 * throws if they differ.
 */
async function makeEqual(
  { source, target, targetCluster }: SwitchOptions,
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
    if (compactRevision <= 1 || (await source.compactRevision(0)) >= compactRevision) {
      report.log(
        `HashKV reports compacted revision ${onSource.compactRevision} on --from and ` +
          `${compactRevision} on --to: comparing again`,
      );
      return false;
    }
    // etcd receives a revision gap as a compaction, and HashKV covers the history.
    const [expected, found] = await Promise.all([
      source.keysDigest(revision),
      targetCluster.keysDigest(revision),
    ]);
    if (expected !== found) {
      throw new Error(
        `the keys of --to differ from those of --from at revision ${revision}. The switch was canceled. ${target.recopyAdvice}`,
      );
    }
    report.log(
      `keys match at revision ${revision}; --to has no history before revision ${compactRevision}`,
    );
    return true;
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

/** Describes the puts and deletes on the source after `revision`. */
async function writtenAfter(source: RemoteCluster, revision: number): Promise<string[]> {
  const keys: string[] = [];
  if ((await source.revision()) === revision) return keys;
  const signal = AbortSignal.timeout(LATE_WRITE_WINDOW_MS);
  try {
    for await (const { events } of source.watch(revision + 1, signal)) {
      for (const { type, kv } of events) {
        const action = type === EventType.PUT ? 'put' : 'delete';
        if (kv !== null) keys.push(`${action} "${escapeBytes(kv.key)}"`);
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  return keys.length > 0 ? keys : [`the revisions after ${revision}`];
}

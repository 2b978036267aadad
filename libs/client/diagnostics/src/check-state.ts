/** Checks the storage quota, memory, data consistency, backups, leases and watches. */
import { escapeText, formatBytes } from '@conclave/base';
import { AlarmType, MIGRATED_ALARM_ID } from '@conclave/wire';
import {
  DEFRAGMENT,
  DISARM,
  LIST_LEASES,
  SHOW_TOP,
  changeFlags,
  compact,
  runDoctor,
} from './advice/actions.js';
import { type Advice, advice } from './advice/advice.js';
import { checkBackups } from './check-backups.js';
import { checkCorruption } from './check-corruption.js';
import { checkDiscovery } from './check-discovery.js';
import { checkStateMemory, lowStateMemory } from './check-state-memory.js';
import { type ClusterFacts, type Finding, type MemberFacts, memberDisplayName } from './facts.js';
import { mostCurrent, parseStatusErrors } from './member-state.js';
import type { NameAfter } from './metrics-text.js';
import { formatBinaryBytes, plural } from './wording.js';

const QUOTA_WARNING_FRACTION = 0.8;
const UNCOMPACTED_WARNING_FRACTION = 0.5;
const LEASES_MANY = 50_000;
const WATCHES_MANY = 100_000;
const EVENTS_WAITING = 10_000;
const PREFIXES_REPORTED = 3;

const HASH_SKIPPED: Finding = {
  level: 'note',
  code: 'hash-skipped',
  what: 'not all data hashes were compared: a request failed or timed out, or a compaction intervened',
  why: 'a difference between the members may be undetected',
  cure: advice`to wait longer for the hashes, run as a user with the root role: ${runDoctor('--hash --command-timeout 1m')}`,
};

const MIGRATED: Finding = {
  level: 'trouble',
  code: 'migrated',
  rejectsWrites: 'cluster',
  what: 'a migration has replaced this cluster, or is about to: `migrate switch --stop-writes` has raised its alarms',
  why: 'writes to this cluster would not reach the target of the migration, so they are rejected; the data is intact',
  cure: advice`move the clients to the target, and stop this cluster; only to abandon the target and its later writes, run: ${DISARM}`,
};

export function checkState(given: ClusterFacts): readonly Finding[] {
  // Listing alarms requires a quorum, but Status includes them too.
  const current = mostCurrent(given.members);
  const all = given.alarms ?? (current === undefined ? null : parseStatusErrors(current).alarms);
  const alarms = all?.filter(({ memberID }) => memberID !== MIGRATED_ALARM_ID) ?? null;
  const facts = { ...given, alarms };
  const isMemoryAlarm = hasAlarm(alarms) && isMemoryFuller(facts.members);
  return [
    ...(alarms?.length === all?.length ? [] : [MIGRATED]),
    ...checkSpace(facts, hasAlarm(alarms) && !isMemoryAlarm),
    ...checkStateMemory(facts, isMemoryAlarm),
    ...checkCompaction(facts),
    ...checkCorruption(facts),
    ...(facts.isHashIncomplete ? [HASH_SKIPPED] : []),
    ...checkBackups(facts),
    ...checkDiscovery(facts),
    ...checkCounts(facts),
  ];
}

/** A member's storage usage and quota, in bytes. */
export interface QuotaUsage {
  readonly one: MemberFacts;
  /** The size that the quota applies to. For etcd, this is the file size, including free pages. */
  readonly used: number;
  readonly quota: number;
}

function isConclave({ metrics }: MemberFacts): boolean {
  return metrics?.value('conclave_cluster_feature_number') !== null && metrics !== null;
}

function quotaUsage(one: MemberFacts): QuotaUsage | null {
  const { status, metrics } = one;
  const quota = status?.dbSizeQuota || (metrics?.value('etcd_server_quota_backend_bytes') ?? 0);
  if (status === null || quota <= 0) return null;
  return { one, used: isConclave(one) ? status.dbSizeInUse : status.dbSize, quota };
}

function usedFraction({ used, quota }: QuotaUsage): number {
  return used / quota;
}

/** Returns the usage of the member that is closest to its quota. */
export function highestQuotaUsage(members: readonly MemberFacts[]): QuotaUsage | null {
  const spaces = members.map(quotaUsage).filter((space) => space !== null);
  return spaces.toSorted((a, b) => usedFraction(b) - usedFraction(a))[0] ?? null;
}

function hasAlarm(alarms: ClusterFacts['alarms']): boolean {
  return alarms?.some(({ alarm }) => alarm === AlarmType.NOSPACE) ?? false;
}

/** An alarm does not record its cause, so it is attributed to the limit that is closer. */
function isMemoryFuller(members: readonly MemberFacts[]): boolean {
  const [memory, space] = [lowStateMemory(members), highestQuotaUsage(members)];
  return memory !== null && (space === null || memory.ratio > usedFraction(space));
}

function isNearQuota(members: readonly MemberFacts[]): boolean {
  const fullest = highestQuotaUsage(members);
  return fullest !== null && usedFraction(fullest) >= QUOTA_WARNING_FRACTION;
}

/** Reports whether the NOSPACE alarm is active, or a member is close to its quota or its memory limit. */
export function isLowOnSpace(
  members: readonly MemberFacts[],
  alarms: ClusterFacts['alarms'],
): boolean {
  return hasAlarm(alarms) || isNearQuota(members) || lowStateMemory(members) !== null;
}

/**
 * Returns the next step for a `no-space` or `quota-near` finding: to compact and disarm, or only to
 * disarm. Returns null if the memory is full of objects that a compaction does not free.
 */
export function spaceRemedy(members: readonly MemberFacts[]): 'reclaim' | 'disarm' | null {
  if (isNearQuota(members)) return 'reclaim';
  const memory = lowStateMemory(members);
  if (memory === null || memory.ratio < 1) return 'disarm';
  // A deleted key takes memory until it is compacted.
  return memory.kind === 'versions' || memory.kind === 'keys' ? 'reclaim' : null;
}

function checkSpace({ members, prefixes }: ClusterFacts, isAlarmed: boolean): readonly Finding[] {
  const worst = highestQuotaUsage(members);
  // The first rejected write raises the alarm, so a full member may not have one yet.
  const isFull = isAlarmed || (worst !== null && usedFraction(worst) >= 1);
  const isNear = isNearQuota(members);
  if (!isFull && !isNear) return [];
  const used =
    worst === null
      ? ''
      : `: ${memberDisplayName(worst.one)} uses ${formatBytes(worst.used)} of ${formatBytes(worst.quota)}`;
  const largest = (prefixes ?? []).slice(0, PREFIXES_REPORTED).map(({ prefix, total }) => {
    const history = formatBinaryBytes(total.historyBytes);
    return `${escapeText(prefix) || '(no prefix)'} ${formatBinaryBytes(total.bytes)} plus ${history} of history`;
  });
  const largestText = largest.length === 0 ? '' : `; largest prefixes: ${largest.join(', ')}`;
  const cure = spaceAdvice(members, isFull, isNear);
  if (!isFull) {
    const what = `the storage quota is almost exhausted${used}${largestText}`;
    const why = 'puts and lease grants are rejected once the quota is exceeded';
    return [{ level: 'warning', code: 'quota-near', what, why, cure }];
  }
  const state = isAlarmed ? 'the NOSPACE alarm is active' : 'the storage quota is exceeded';
  return [
    {
      level: 'trouble',
      code: 'no-space',
      rejectsWrites: 'cluster',
      what:
        worst !== null && !isNear
          ? `${state}, but space is free again${used}`
          : `${state}${used}${largestText}`,
      why: 'puts and lease grants are rejected until there is free space and the alarm is disarmed; reads and deletes still work',
      cure,
    },
  ];
}

/**
 * Returns one command line. Conclave also frees space in the background, but the defragmentation
 * ensures that it is free before the alarm is disarmed.
 */
function spaceAdvice(members: readonly MemberFacts[], isFull: boolean, isNear: boolean): Advice {
  if (!isNear) return DISARM;
  const revision = Math.max(...members.map(({ status }) => status?.header?.revision ?? 0));
  const disarm = isFull ? [' && ', DISARM] : [];
  return [
    compact(revision),
    ' && ',
    DEFRAGMENT,
    ...disarm,
    '; if this does not free enough space, delete keys first or raise --quota-backend-bytes',
  ];
}

/** A cluster that has been compacted is assumed to have a client that does so, as Kubernetes does. */
function checkCompaction({ members }: ClusterFacts): readonly Finding[] {
  const known = members.flatMap(({ metrics }) => metrics ?? []);
  const isNeverCompacted = known.every(
    (metrics) =>
      metrics.value('conclave_server_auto_compaction_enabled') === 0 &&
      (metrics.value('etcd_debugging_mvcc_compact_revision') ?? 0) <= 0,
  );
  if (known.length === 0 || !isNeverCompacted) return [];
  const fullest = highestQuotaUsage(members);
  const isFilling = fullest !== null && usedFraction(fullest) >= UNCOMPACTED_WARNING_FRACTION;
  return [
    {
      level: isFilling ? 'warning' : 'note',
      code: 'no-compaction',
      what: 'automatic compaction is off, and the history has never been compacted',
      why: 'every write uses more space, until the storage quota or the memory is exhausted and writes are rejected',
      cure: changeFlags(
        'unless you need the whole history, restart the members one at a time with --auto-compaction-retention 1h (CONCLAVE_AUTO_COMPACTION_RETENTION), which permanently deletes older history',
      ),
    },
  ];
}

function checkCounts({ members, leases }: ClusterFacts): readonly Finding[] {
  const findings: Finding[] = [];
  if (leases !== null && leases >= LEASES_MANY) {
    findings.push({
      level: 'warning',
      code: 'many-leases',
      what: `the cluster has ${plural(leases, 'lease')}`,
      why: 'the leader processes every lease renewal',
      cure: advice`share one lease among all keys of a process; ${LIST_LEASES} shows the current leases`,
    });
  }
  for (const one of members) {
    const of = (name: NameAfter<'etcd_debugging_mvcc_'>): number =>
      one.metrics?.value(`etcd_debugging_mvcc_${name}`) ?? 0;
    const [watches, slow] = [of('watcher_total'), of('slow_watcher_total')];
    const waiting = of('pending_events_total');
    if (watches >= WATCHES_MANY) {
      findings.push({
        level: 'warning',
        code: 'many-watches',
        what: `${memberDisplayName(one)} has ${plural(watches, 'watch', 'watches')}`,
        why: 'matching and delivering events to this many watches uses significant CPU',
        cure: advice`replace watches on single keys with a shared prefix watch; ${SHOW_TOP} shows the watches by client`,
      });
    }
    if (slow > 0 && waiting >= EVENTS_WAITING) {
      findings.push({
        level: 'warning',
        code: 'slow-watches',
        what: `${memberDisplayName(one)} has ${plural(slow, 'slow watch', 'slow watches')} with ${plural(waiting, 'pending event')}`,
        why: 'the affected clients receive events late',
        cure: advice`speed up these clients or narrow their watches; ${SHOW_TOP} shows the slow watches`,
      });
    }
  }
  return findings;
}

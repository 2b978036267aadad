/** Checks the memory for the replicated state, which raises the NOSPACE alarm as the storage quota does. */
import { escapeText } from '@conclave/base';
import { MEMORY_WARNING_RATIO } from '@conclave/memory';
import { DELETE_PREFIX, DISARM, LIST_LEASES, REVOKE_LEASE, compact } from './advice/actions.js';
import { type Advice, advice } from './advice/advice.js';
import {
  type ClusterFacts,
  type Finding,
  type MemberFacts,
  type PrefixFacts,
  memberDisplayName,
} from './facts.js';
import { type ServerMemory, memoryText, memoryUsage } from './memory-usage.js';
import { plural } from './wording.js';

const PREFIXES_REPORTED = 3;

/** Returns the usage of the fullest member, or null if no member has reached the warning threshold. */
export function lowStateMemory(members: readonly MemberFacts[]): ServerMemory | null {
  const all = members.flatMap((one) => memoryUsage(memberDisplayName(one), one.metrics, 'state'));
  const [fullest] = all.toSorted((a, b) => b.ratio - a.ratio);
  return fullest !== undefined && fullest.ratio >= MEMORY_WARNING_RATIO ? fullest : null;
}

/** `isAlarmed`: the NOSPACE alarm is active, and memory is its likely cause. */
export function checkStateMemory(facts: ClusterFacts, isAlarmed: boolean): readonly Finding[] {
  const usage = lowStateMemory(facts.members);
  if (usage === null) return [];
  const what = `${memoryText(usage, 'stored data')}${ownerText(usage, facts.prefixes ?? [])}`;
  const isFull = usage.ratio >= 1;
  if (!isFull && !isAlarmed) {
    const why =
      'at 100%, the member raises the NOSPACE alarm, and puts and lease grants are rejected';
    const cure = freeMemory(usage, facts.members, false);
    return [{ level: 'warning', code: 'memory-near', what, why, cure }];
  }
  const cure = freeMemory(usage, facts.members, isFull);
  return [
    {
      level: 'trouble',
      code: 'no-space',
      rejectsWrites: 'cluster',
      what: isAlarmed ? `the NOSPACE alarm is active: ${what}` : what,
      why: 'puts and lease grants are rejected until there is free memory and the alarm is disarmed; reads, deletes and lease renewals still work',
      cure: isFull
        ? advice`${cure}. The alarm returns if it is disarmed at 100% or more`
        : advice`the usage is below 100% again, so run: ${DISARM}; to free more memory, ${cure}`,
    },
  ];
}

/** With authentication, the metric names no owner. Memory depends on counts, not on the size of values. */
function ownerText({ kind, owner }: ServerMemory, prefixes: readonly PrefixFacts[]): string {
  if (owner !== '') return `; the prefix ${owner} has the most`;
  if (!['versions', 'keys', 'leases'].includes(kind)) return '';
  const unit = kind === 'versions' ? 'version' : 'key';
  const largest = prefixes
    .map(({ prefix, keys, versions }) => ({ prefix, count: unit === 'key' ? keys : versions }))
    .filter(({ count }) => count > 0)
    .toSorted((a, b) => b.count - a.count)
    .slice(0, PREFIXES_REPORTED)
    .map(({ prefix, count }) => `${escapeText(prefix) || '(no prefix)'} ${plural(count, unit)}`);
  return largest.length === 0 ? '' : `; largest prefixes: ${largest.join(', ')}`;
}

function freeMemory(
  { kind }: ServerMemory,
  members: readonly MemberFacts[],
  disarms: boolean,
): Advice {
  const andDisarm = disarms ? [' && ', DISARM] : [];
  const thenDisarm = disarms ? advice`, and then run: ${DISARM}` : '';
  const raise = "raise the memory limit of the members' containers";
  const orRaise = `; otherwise, ${raise}${disarms ? ', and disarm the alarm' : ''}`;
  switch (kind) {
    case 'versions': {
      const revision = Math.max(...members.map(({ status }) => status?.header?.revision ?? 0));
      const isCompacted = members.some(
        ({ metrics }) => metrics?.value('etcd_debugging_mvcc_compact_revision') === revision,
      );
      if (isCompacted) {
        // A full member accepts only deletes.
        const write = disarms ? 'delete a key that you no longer need' : 'write any key';
        return advice`revision ${String(revision)} is already compacted; if the usage does not fall, ${write} and compact at the new revision, which frees the keys of the last delete: ${[compact('REVISION'), ...andDisarm]}${orRaise}${retentionText(members)}`;
      }
      return advice`compact the history: ${[compact(revision), ...andDisarm]}${orRaise}${retentionText(members)}`;
    }
    case 'keys':
      return advice`delete the keys that you no longer need, and the history of all keys: ${[DELETE_PREFIX, ...andDisarm]}${orRaise}`;
    case 'leases':
      return advice`stop the client that grants the leases, and let them expire or revoke them (${LIST_LEASES}, ${REVOKE_LEASE})${thenDisarm}${orRaise}`;
    case 'v2-keys':
      return advice`delete the v2 keys that you no longer need${thenDisarm}${orRaise}`;
    case 'users-and-roles':
      return advice`delete the users and roles that you no longer need${thenDisarm}${orRaise}`;
    default:
      return advice`${raise}${thenDisarm}`;
  }
}

function retentionText(members: readonly MemberFacts[]): string {
  const enabled = members.flatMap(
    ({ metrics }) => metrics?.value('conclave_server_auto_compaction_enabled') ?? [],
  );
  if (enabled.length === 0) return '';
  return enabled.includes(1)
    ? '. To retain less history, shorten --auto-compaction-retention'
    : '. No member compacts automatically, so set --auto-compaction-retention, unless a client compacts';
}

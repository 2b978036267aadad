/** The status of an upgrade, for `conclavectl upgrade status`, `doctor` and the console. */
import { escapeText, quorumOf } from '@conclave/base';
import { FINALIZE_UPGRADE, HOLD_UPGRADE, SHOW_UPGRADE } from './advice/actions.js';
import { advice } from './advice/advice.js';
import { type Finding, type MemberFacts, memberDisplayName } from './facts.js';
import { isStandby } from './member-state.js';
import { listOf, plural } from './wording.js';
import type { MetricsText, SeriesName, SeriesPrefix } from './metrics-text.js';

/** The prefixes of the metrics from which the status is derived. */
export const UPGRADE_METRICS: SeriesPrefix[] = [
  'conclave_build_info',
  'conclave_cluster_feature_number',
  'conclave_standby_',
  'conclave_supported_feature_number',
  'conclave_upgrade_',
];

type UpgradeMember = Pick<MemberFacts, 'member' | 'metrics'>;

export interface UpgradeStatus {
  /**
   * - `finalized`: the cluster uses every feature that its members support.
   * - `in-progress`: some members run an older release.
   * - `pending`: all responding members are upgraded, and the upgrade is not finalized.
   * - `unknown`: too few members responded.
   */
  readonly state: 'finalized' | 'in-progress' | 'pending' | 'unknown';
  /** The cluster's feature number, or null if no member reported it. */
  readonly feature: number | null;
  /** Whether members can return to a release with a lower feature number. Null if that is unknown. */
  readonly canDowngrade: boolean | null;
  readonly isHeld: boolean;
  /** The time until automatic finalization, or null if it is not scheduled. */
  readonly finalizeInSeconds: number | null;
  /** The features that finalization enables. */
  readonly enables: readonly { readonly number: number; readonly summary: string }[];
  /** The names of the members that prevent finalization. */
  readonly olderMembers: readonly string[];
  readonly silentMembers: readonly string[];
}

export function upgradeStatus(members: readonly UpgradeMember[]): UpgradeStatus {
  const values = (name: SeriesName, of = members): number[] =>
    of.flatMap(({ metrics }) => metrics?.value(name) ?? []);
  const numbers = values('conclave_cluster_feature_number');
  const feature = numbers.length === 0 ? null : Math.max(...numbers);
  // A member that lags may still report a finalized upgrade as pending.
  const current = members.filter((one) => {
    return one.metrics?.value('conclave_cluster_feature_number') === feature;
  });
  const pending = values('conclave_upgrade_pending', current);
  // The only members that support a higher number may be those that did not respond.
  const targetMin = pending.includes(1) ? (feature ?? 0) + 1 : 0;
  const target = Math.max(targetMin, ...values('conclave_supported_feature_number'));
  const older = members.filter((one) => (supportedFeature(one) ?? target) < target);
  const silent = members.filter(
    (one) => supportedFeature(one) === null && !isStandby(one, members),
  );
  const voters = members.filter(({ member }) => !member.isLearner);
  const hasQuorum = voters.filter((one) => !silent.includes(one)).length >= quorumOf(voters.length);

  let state: UpgradeStatus['state'] = older.length > 0 ? 'in-progress' : 'pending';
  if (!pending.includes(1)) state = 'finalized';
  // The members that did not respond may have finalized the upgrade.
  if (pending.length === 0 || (state !== 'finalized' && !hasQuorum)) state = 'unknown';

  const isHeld = values('conclave_upgrade_held', current).includes(1);
  const seconds = values('conclave_upgrade_finalize_in_seconds', current);
  const isScheduled = state === 'pending' && !isHeld && seconds.length > 0;
  return {
    state,
    feature,
    canDowngrade: state === 'unknown' ? null : state !== 'finalized',
    isHeld,
    finalizeInSeconds: isScheduled ? Math.max(...seconds) : null,
    enables: pendingFeatures(current),
    olderMembers: older.map(memberDisplayName),
    silentMembers: silent.map(memberDisplayName),
  };
}

/** Returns the highest feature number that a member supports, or null if it did not report one. */
export function supportedFeature({ metrics }: UpgradeMember): number | null {
  return metrics?.value('conclave_supported_feature_number') ?? null;
}

function pendingFeatures(members: readonly UpgradeMember[]): UpgradeStatus['enables'] {
  const summaries = new Map<number, string>();
  for (const { metrics } of members) {
    for (const { labels } of metrics?.all('conclave_upgrade_pending_feature') ?? []) {
      summaries.set(Number(labels['number']), escapeText(labels['summary'] ?? ''));
    }
  }
  return [...summaries].map(([number, summary]) => ({ number, summary }));
}

export function downgradeText({ canDowngrade, feature }: UpgradeStatus): string {
  if (canDowngrade === null) return 'unknown';
  if (canDowngrade) return `possible, to a release that supports feature number ${feature}`;
  return `only to a release that supports feature number ${feature}; see docs/guides/operators/upgrade.md`;
}

/** Describes when an upgrade that is in progress or pending will be finalized. */
export function finalizationText(status: UpgradeStatus): string {
  const { isHeld, finalizeInSeconds, olderMembers, silentMembers } = status;
  if (isHeld) return 'held until an operator finalizes the upgrade';
  if (olderMembers.length > 0) return `not scheduled until you upgrade ${listOf(olderMembers)}`;
  if (silentMembers.length > 0) {
    const minimum = finalizeInSeconds
      ? `, and in ${spanText(finalizeInSeconds)} at the earliest`
      : '';
    return `not while there is no response from ${listOf(silentMembers)}${minimum}`;
  }
  if (finalizeInSeconds !== null) return `automatic, in ${spanText(finalizeInSeconds)}`;
  return 'not scheduled; a member has --auto-finalize-after=never, or has only just started';
}

export function enablesText({ enables }: UpgradeStatus): string {
  if (enables.length === 0) return 'the features of the new release';
  return enables.map(({ number, summary }) => `feature number ${number} (${summary})`).join(', ');
}

function spanText(seconds: number): string {
  const minutes = Math.round(seconds / 60);
  if (seconds < 60) return 'less than a minute';
  if (minutes < 60) return plural(minutes, 'minute');
  const hours = plural(Math.floor(minutes / 60), 'hour');
  return minutes % 60 === 0 ? hours : `${hours} ${plural(minutes % 60, 'minute')}`;
}

export function checkUpgrade(members: readonly UpgradeMember[]): readonly Finding[] {
  const status = upgradeStatus(members);
  if (status.state !== 'pending' && status.state !== 'in-progress') return [];
  const hold = status.isHeld
    ? ''
    : advice`; to postpone automatic finalization, run: ${HOLD_UPGRADE}`;
  return [
    {
      level: 'note',
      code: 'upgrade-pending',
      what: `the upgrade is not finalized (finalization: ${finalizationText(status)})`,
      why: `a downgrade is ${downgradeText(status)}. Finalization ends that, and enables ${enablesText(status)}`,
      cure: advice`check the details with: ${SHOW_UPGRADE}; once you trust the release, run: ${FINALIZE_UPGRADE}${hold}`,
    },
  ];
}

export function commitOf(metrics: MetricsText | null): string | null {
  return metrics?.label('conclave_build_info', 'commit') ?? null;
}

/** Formats a version with its commit, such as `1.2.3 (1a2b3c4d)`. */
export function releaseText(version: string, commit: string | null): string {
  return commit ? `${version} (${commit})` : version;
}

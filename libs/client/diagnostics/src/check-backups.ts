/** Checks the continuous backup or, if it is not configured, the age of the latest full backup. */
import {
  EXPIRE_TIMELINE,
  LIST_BACKUPS,
  VERIFY_BACKUP,
  VERIFY_LATEST,
  changeFlags,
  restoreBackup,
  saveSnapshot,
} from './advice/actions.js';
import { advice } from './advice/advice.js';
import {
  type BackupFacts,
  type ClusterFacts,
  type Finding,
  type MemberFacts,
  memberDisplayName,
} from './facts.js';
import type { NameAfter } from './metrics-text.js';
import { listOf, plural } from './wording.js';

const HOUR_S = 3_600;
const DAY_S = 86_400;
/** The threshold of the conclaveBackupBehind alert. */
const LAG_WARNING_S = 60;
/**
 * A follower checks a stalled store every 5 seconds, and a current leader lags by at most 3. The leader
 * must have been current since before the follower's last check.
 */
const UNSEEN_S_MIN = 4;
const CURRENT_S_MIN = 8;
const ACTIVE_STATES = ['streaming', 'refused', 'failing', 'starting'] as const;
const DATA_AT_RISK = 'changes that are not in the backup are lost if the cluster is lost';
const CHECK_STORE = `check the leader's log for errors from the store at --backup-url`;

export interface ContinuousBackup {
  /** `standby` means that no member that responded is uploading. */
  readonly state: (typeof ACTIVE_STATES)[number] | 'standby';
  /** The age of the oldest change that cannot be restored yet. */
  readonly lagSeconds: number;
  /** The latest restorable revision, or 0 if it is unknown. */
  readonly revision: number;
  /** Unix time in milliseconds, or 0 if it is unknown. */
  readonly fullBackupMs: number;
  /** Since the members started. */
  readonly gaps: number;
  /** How often objects of the latest point were missing or damaged, since the members started. */
  readonly losses: number;
  /** The last revision that a member has restored and compared, or 0 if none is recorded. */
  readonly verifiedRevision: number;
  /** Unix time in milliseconds, or 0. */
  readonly verifiedMs: number;
  /** The Unix time in milliseconds after which the backup counts as unverified, or 0 if it is unknown. */
  readonly verificationDeadlineMs: number;
  /** Whether a verification has failed since the last one that succeeded. */
  readonly isVerificationFailing: boolean;
  readonly skippedVerifications: number;
}

/** Returns null unless a member that reported its metrics has `--backup-url`. */
export function continuousBackup(members: readonly MemberFacts[]): ContinuousBackup | null {
  const states = members.flatMap((one) => archiveState(one) ?? []);
  if (states.length === 0) return null;
  const values = (name: NameAfter<'conclave_archive_'>, labels = {}): number[] =>
    members.map(({ metrics }) => metrics?.value(`conclave_archive_${name}`, labels) ?? 0);
  const total = (name: NameAfter<'conclave_archive_'>, labels = {}): number =>
    values(name, labels).reduce((sum, count) => sum + count, 0);
  const verifiedS = Math.max(...values('verified_timestamp_seconds'));
  return {
    state: ACTIVE_STATES.find((state) => states.includes(state)) ?? 'standby',
    lagSeconds: Math.max(...values('lag_seconds')),
    revision: Math.max(...values('revision')),
    fullBackupMs: Math.max(...values('last_full_backup_timestamp_seconds')) * 1_000,
    gaps: total('gaps_total'),
    losses: total('losses_total'),
    verifiedRevision: Math.max(...values('verified_revision')),
    verifiedMs: verifiedS * 1_000,
    verificationDeadlineMs: Math.max(...values('verification_deadline_timestamp_seconds')) * 1_000,
    isVerificationFailing: Math.max(...values('verification_failed_timestamp_seconds')) > verifiedS,
    skippedVerifications: total('verifications_total', { result: 'skipped' }),
  };
}

function archiveState({ metrics }: MemberFacts): string | null {
  return metrics?.label('conclave_archive_state', 'state') ?? null;
}

/** Returns the newest backup found in a directory or reported in metrics, or null. */
export function latestBackup({
  members,
  backup,
  backupListings,
}: Pick<ClusterFacts, 'members' | 'backup' | 'backupListings'>): BackupFacts | null {
  const unlisted = members.filter(
    ({ member }) => backupListings?.missing.includes(member.ID) ?? true,
  );
  const taken = unlisted.map(({ metrics }) => ({
    atMs: (metrics?.value('conclave_backup_last_success_seconds') ?? 0) * 1_000,
    bytes: metrics?.value('conclave_backup_last_size_bytes') ?? 0,
  }));
  if (backup !== null) taken.push(backup);
  const [last] = taken.toSorted((a, b) => b.atMs - a.atMs);
  return last === undefined || last.atMs === 0 ? null : last;
}

export function checkBackups(facts: ClusterFacts): readonly Finding[] {
  const backup = continuousBackup(facts.members);
  const restores = checkRestores(facts.members);
  if (backup === null) return [...restores, ...checkFullBackups(facts)];
  return [
    ...restores,
    ...checkKeys(facts.members),
    ...checkUploads(backup),
    ...checkConfiguration(facts.members),
    ...checkSharedStore(facts.members),
    ...checkMissingRanges(backup),
    ...checkLosses(backup),
    ...checkVerification(backup, facts.nowMs),
    ...checkTimelines(facts.members),
  ];
}

function checkRestores(members: readonly MemberFacts[]): readonly Finding[] {
  const skipped = members.filter(({ metrics }) =>
    metrics?.value('conclave_server_restore_skipped'),
  );
  if (skipped.length === 0) return [];
  const names = listOf(skipped.map(memberDisplayName));
  return [
    {
      level: 'warning',
      code: 'restore-skipped',
      what: `${names} started with restore flags, but nothing was restored, because the cluster has data`,
      why: 'the cluster still has its previous data; a member that is restored alone copies that data from the others',
      cure: advice`if no restore was intended, ${changeFlags(`remove the --restore-* flags and restart ${names}`)}. To restore, ${restoreBackup(null)}`,
    },
  ];
}

function checkKeys(members: readonly MemberFacts[]): readonly Finding[] {
  const wrong = members.filter(({ metrics }) => metrics?.value('conclave_archive_key_mismatch'));
  if (wrong.length === 0) return [];
  return [
    {
      level: 'warning',
      code: 'backup-key',
      what: `the --backup-key-file of ${listOf(wrong.map(memberDisplayName))} cannot open the continuous backup`,
      why: 'a restore with that file fails, and a member that starts with it cannot upload',
      cure: advice`copy the correct key file from another member or from your own copy, which needs no restart unless the flag is missing. If the key is lost, save the data (${saveSnapshot()}), then restart every member with an unused --backup-url`,
    },
  ];
}

function checkUploads({ state, lagSeconds }: ContinuousBackup): readonly Finding[] {
  const warning = { level: 'warning', why: DATA_AT_RISK } as const;
  const lag = `${plural(Math.round(lagSeconds), 'second')} behind`;
  if (state === 'refused') {
    const what = 'continuous backup is stopped: this cluster cannot use the backup at its URL';
    const cure = `the leader's log has the reason; unless the cluster should have been restored from that backup, set --backup-url to an empty location, or correct --backup-key-file`;
    return [{ ...warning, code: 'backup-failing', what, cure }];
  }
  if (state === 'failing') {
    const what = `continuous backup is failing and is ${lag}`;
    return [{ ...warning, code: 'backup-failing', what, cure: CHECK_STORE }];
  }
  if (lagSeconds <= LAG_WARNING_S) return [];
  const cure = `${CHECK_STORE}, and the bandwidth to it`;
  return [{ ...warning, code: 'backup-behind', what: `continuous backup is ${lag}`, cure }];
}

function checkConfiguration(members: readonly MemberFacts[]): readonly Finding[] {
  const lacking = members.filter((one) => one.metrics !== null && archiveState(one) === null);
  if (lacking.length === 0) return [];
  return [
    {
      level: 'warning',
      code: 'backup-partial',
      what: `continuous backup is not configured on ${listOf(lacking.map(memberDisplayName))}`,
      why: 'nothing is uploaded while a member without --backup-url is the leader',
      cure: changeFlags('start every member with the same --backup-url'),
    },
  ];
}

function checkSharedStore(members: readonly MemberFacts[]): readonly Finding[] {
  const atLeast = (name: NameAfter<'conclave_archive_'>, seconds: number): readonly MemberFacts[] =>
    members.filter(({ metrics }) => (metrics?.value(`conclave_archive_${name}`) ?? 0) >= seconds);
  const [leader] = atLeast('current_seconds', CURRENT_S_MIN);
  const others = atLeast('unseen_seconds', UNSEEN_S_MIN).map(memberDisplayName);
  if (leader === undefined || others.length === 0) return [];
  return [
    {
      level: 'warning',
      code: 'backup-not-shared',
      what: `${listOf(others)} cannot find the changes that ${memberDisplayName(leader)} uploaded to the continuous backup`,
      why: "if members see different stores, a restore from any but the last leader's loses writes",
      cure: 'give every member the same --backup-url and access to it; a file:// directory must be shared, for example through NFS, and in a container, the URL must name its mount point',
    },
  ];
}

function checkMissingRanges({ gaps }: ContinuousBackup): readonly Finding[] {
  if (gaps === 0) return [];
  return [
    {
      level: 'note',
      code: 'backup-gap',
      what: `continuous backup recorded ${plural(gaps, 'missing range')} since the members started`,
      why: 'the revisions in a missing range cannot be restored',
      cure: advice`list the restorable ranges: ${LIST_BACKUPS}`,
    },
  ];
}

function checkLosses({ losses }: ContinuousBackup): readonly Finding[] {
  if (losses === 0) return [];
  return [
    {
      level: 'warning',
      code: 'backup-objects-lost',
      what: `objects of the continuous backup were missing or damaged ${plural(losses, 'time')} since the members started`,
      why: 'the leader uploads a new full backup, but earlier points may be lost',
      cure: advice`check the store for expiration rules and disk errors, and find the restorable ranges: ${VERIFY_BACKUP}`,
    },
  ];
}

/** Returns for example `revision 7, 3 hours ago`. */
export function verifiedText(
  { verifiedRevision, verifiedMs }: ContinuousBackup,
  nowMs: number,
): string {
  if (verifiedMs === 0) return 'none recorded';
  return `revision ${verifiedRevision}, ${ageText(verifiedMs, nowMs)} ago`;
}

function ageText(thenMs: number, nowMs: number): string {
  const minutes = Math.max(0, Math.round((nowMs - thenMs) / 60_000));
  return minutes < 120 ? plural(minutes, 'minute') : plural(Math.round(minutes / 60), 'hour');
}

function checkVerification(backup: ContinuousBackup, nowMs: number): readonly Finding[] {
  const last = `last verified: ${verifiedText(backup, nowMs)}`;
  const why = 'only a restore proves that the backup is usable';
  const cure = advice`search the members' logs for "verification of the backup", and run: ${VERIFY_LATEST}`;
  if (backup.isVerificationFailing) {
    const what = `the test restore of the continuous backup failed (${last})`;
    return [{ level: 'warning', code: 'backup-verification-failed', what, why, cure }];
  }
  if (backup.verificationDeadlineMs > 0 && nowMs > backup.verificationDeadlineMs) {
    const what = `the test restore of the continuous backup is overdue (${last})`;
    const check = advice`check that --backup-verify-interval is not 0, ${cure}`;
    return [{ level: 'warning', code: 'backup-unverified', what, why, cure: check }];
  }
  if (backup.skippedVerifications === 0 || nowMs - backup.verifiedMs < 2 * DAY_S * 1_000) return [];
  const what = `members skip the test restore of the continuous backup (${last})`;
  return [{ level: 'note', code: 'backup-unverified', what, why, cure }];
}

function checkTimelines(members: readonly MemberFacts[]): readonly Finding[] {
  if (!members.some(({ metrics }) => metrics?.value('conclave_archive_conflicting_timelines')))
    return [];
  return [
    {
      level: 'warning',
      code: 'backup-forked',
      what: 'the continuous backup has another timeline that may hold writes that this cluster lacks',
      why: 'a restore may stop until you choose a timeline',
      cure: advice`compare the timelines: ${LIST_BACKUPS}. If the other one still grows, a second cluster is running, and may be the one that clients use; stop one of the two. Save what you need, then delete its timeline: ${EXPIRE_TIMELINE}`,
    },
  ];
}

function checkFullBackups(facts: ClusterFacts): readonly Finding[] {
  const { members, nowMs, backupListings: listings } = facts;
  const known = members.filter(({ metrics }) => metrics !== null);
  const missing = listings?.missing ?? [];
  const scope = missing.length === 0 ? '' : ' on the members that responded';
  const latest = (latestBackup(facts)?.atMs ?? 0) / 1_000;
  const ageS = nowMs / 1_000 - latest;
  if (latest > 0 && ageS > DAY_S) {
    return [
      {
        level: 'warning',
        code: 'backup-old',
        what: `the latest backup${scope} is ${Math.round(ageS / HOUR_S)} hours old`,
        why: 'restoring it would lose every later write',
        cure: advice`search the leader's log for "scheduled backup failed", or take a backup now: ${saveSnapshot()}`,
      },
    ];
  }
  if (latest === 0 && (listings?.files ?? 0) > 0) {
    const [what, why] = [`all backups${scope} are corrupt`, 'none of them can be restored'];
    const cure = advice`check the disk of the backup directory, and take a backup now: ${saveSnapshot()}`;
    return [{ level: 'warning', code: 'no-backup', what, why, cure }];
  }
  const taken = 'etcd_disk_backend_snapshot_duration_seconds_count';
  const isTaken = known.some(({ metrics }) => (metrics?.value(taken) ?? 0) > 0);
  if (known.length === 0 || latest > 0 || isTaken || missing.length > 0) return [];
  return [
    {
      level: 'note',
      code: 'no-backup',
      what: 'no backup recorded',
      why: 'replication does not protect against accidental deletion. A manual snapshot is recorded only until its member restarts',
      cure: advice`enable continuous backup with --backup-url, or take a backup now: ${saveSnapshot()}`,
    },
  ];
}

import { checkBackups } from './check-backups.js';
import type { ClusterFacts, MemberFacts } from './facts.js';
import { MetricsText } from './metrics-text.js';
import { DAY_MS, DOWN, NOW_MS, memberOf } from './testing/members.js';

const inState = (state: string, more = ''): string =>
  `conclave_archive_state{state="starting"} 0\nconclave_archive_state{state="${state}"} 1\n${more}`;
const STANDBY = inState('standby');

/** Each argument is the metrics of a member, or null for a member that is down. */
function findings(...texts: (string | null)[]): string[] {
  const members = texts.map((text, i): MemberFacts => {
    const metrics = text === null ? null : new MetricsText(text);
    return { ...memberOf(i + 1, text === null ? DOWN : {}), metrics };
  });
  const facts: Partial<ClusterFacts> = { members, backup: null, nowMs: NOW_MS };
  return checkBackups(facts as ClusterFacts).map(({ code, what }) => `${code}: ${what}`);
}

test('a continuous backup counts as a recent backup, even if the cluster has been idle', () => {
  const old = `conclave_backup_last_success_seconds ${(NOW_MS - 2 * DAY_MS) / 1e3}`;
  expect(findings('', '')).toEqual(['no-backup: no backup recorded']);
  expect(findings(inState('streaming'), STANDBY, null)).toEqual([]);
  expect(findings(inState('streaming', old), STANDBY)).toEqual([]);
});

test.each([
  ['no file', [], 0, ['note no backup recorded']],
  ['only corrupt files', [], 2, ['warning all backups are corrupt']],
  ['no listing from the member that reports a backup', [1n], 0, []],
  [
    'corrupt files and a member that is down',
    [2n],
    1,
    ['warning all backups on the members that responded are corrupt'],
  ],
  ['no listing from a member that is down', [2n], 0, []],
])('listings with %s', (_name, missing, files, expected) => {
  const recent = new MetricsText(`conclave_backup_last_success_seconds ${NOW_MS / 1e3}`);
  const members = [
    { ...memberOf(1), metrics: recent },
    { ...memberOf(2, DOWN), metrics: null },
  ];
  const facts: Partial<ClusterFacts> = {
    members,
    backup: null,
    nowMs: NOW_MS,
    backupListings: { missing, files },
  };
  expect(checkBackups(facts as ClusterFacts).map(({ level, what }) => `${level} ${what}`)).toEqual(
    expected,
  );
});

test('an old backup is a warning while a member is down, and a recent one is not', () => {
  const withBackupAt = (atMs: number): string[] => {
    const facts: Partial<ClusterFacts> = {
      members: [memberOf(1), { ...memberOf(2, DOWN), metrics: null }],
      backup: { atMs, bytes: 1 },
      nowMs: NOW_MS,
      backupListings: { missing: [2n], files: 1 },
    };
    return checkBackups(facts as ClusterFacts).map(({ level, what }) => `${level} ${what}`);
  };
  expect(withBackupAt(NOW_MS - 2 * DAY_MS)).toEqual([
    'warning the latest backup on the members that responded is 48 hours old',
  ]);
  expect(withBackupAt(NOW_MS - DAY_MS)).toEqual([]);
});

test.each([
  ['streaming', 'conclave_archive_lag_seconds 61', /^backup-behind: .* 61 seconds behind/],
  ['failing', 'conclave_archive_lag_seconds 5', /^backup-failing: .* 5 seconds behind/],
  ['standby', 'conclave_archive_key_mismatch 1', /^backup-key: .* of \w2 cannot open/],
  ['streaming', 'conclave_server_restore_skipped 1', /^restore-skipped: \w2 started/],
  ['refused', '', /^backup-failing: continuous backup is stopped/],
  ['streaming', 'conclave_archive_conflicting_timelines 1', /^backup-forked: /],
  ['streaming', 'conclave_archive_losses_total 1', /^backup-objects-lost: .* 1 time /],
  [
    'streaming',
    'conclave_archive_verification_failed_timestamp_seconds 5',
    /^backup-verification-failed: /,
  ],
  ['streaming', 'conclave_archive_verifications_total{result="skipped"} 1', /^backup-unverified: /],
  ['streaming', 'conclave_archive_gaps_total 2', /^backup-gap: .* 2 missing ranges/],
])('reports a leader that is %s with "%s"', (state, more, finding) => {
  expect(findings(STANDBY, inState(state, more))).toEqual([expect.stringMatching(finding)]);
});

test('reports the members that lack --backup-url', () => {
  expect(findings('', STANDBY, null)).toEqual([
    'backup-partial: continuous backup is not configured on n1',
  ]);
});

test('an overdue test restore is a warning, unless any member knows of a later one', () => {
  const due = (ms: number): string =>
    inState('standby', `conclave_archive_verification_deadline_timestamp_seconds ${ms / 1e3}`);
  expect(findings(due(NOW_MS - DAY_MS), STANDBY)).toEqual([
    expect.stringMatching(/^backup-unverified: .* is overdue/),
  ]);
  expect(findings(due(NOW_MS - DAY_MS), due(NOW_MS + DAY_MS))).toEqual([]);
});

test('reports a follower that does not see the uploads, unless the leader has only just caught up', () => {
  const follower = inState('standby', 'conclave_archive_unseen_seconds 5');
  const leader = (s: number): string =>
    inState('streaming', `conclave_archive_current_seconds ${s}`);
  expect(findings(leader(60), follower, STANDBY)).toEqual([
    'backup-not-shared: n2 cannot find the changes that n1 uploaded to the continuous backup',
  ]);
  expect(findings(leader(2), follower, STANDBY)).toEqual([]);
});

import { ClientError } from '@conclave/sdk';
import { Backup, BackupCheck, BackupWork, BackupsResponse, Member } from '@conclave/wire';
import {
  type MemberBackups,
  backupRows,
  lastUsableBackup,
  percentOf,
  backupSchedule,
  tasksInProgress,
} from './backup-rows.js';

const UNAVAILABLE = new ClientError('unavailable', 'away');

function backup(revision: number, check: number | null = null): Backup {
  return Backup.create({
    name: `r${revision}`,
    revision,
    timeMs: revision * 1_000,
    check: check === null ? null : BackupCheck.create({ timeMs: check }),
  });
}

function listing(n: number, response: Partial<BackupsResponse> | ClientError): MemberBackups {
  const member = Member.create({ ID: BigInt(n), name: `n${n}` });
  if (response instanceof Error) return { member, response };
  return { member, response: BackupsResponse.create({ directory: '/b', ...response }) };
}

test('merges a shared file into one row with its latest verification', () => {
  const rows = backupRows([
    listing(1, { backups: [backup(5, 50), backup(3)] }),
    listing(2, { backups: [backup(5, 70)] }),
    listing(3, UNAVAILABLE),
  ]);
  expect(rows.map(({ name, at }) => [name, at.map((one) => one.name)])).toEqual([
    ['r5', ['n1', 'n2']],
    ['r3', ['n1']],
  ]);
  expect(rows.map(({ check }) => check?.timeMs)).toEqual([70, undefined]);
});

test('the last usable backup is the newest that no member has found corrupt', () => {
  const corrupt = { ...backup(5), check: BackupCheck.create({ timeMs: 1, fault: 'bad' }) };
  const sound = listing(1, { backups: [backup(5), backup(3)] });
  expect(lastUsableBackup([sound])?.name).toBe('r5');
  expect(lastUsableBackup([sound, listing(2, { backups: [corrupt] })])?.name).toBe('r3');
  expect(
    lastUsableBackup([listing(2, { backups: [corrupt], otherBackups: [backup(9)] })]),
  ).toBeNull();
});

test('derives the schedule from configured members, and ignores unreachable ones', () => {
  const all = [
    listing(1, { directory: '' }),
    listing(2, { intervalMs: 3_600_000, retention: 24, taking: BackupWork.create({}) }),
    listing(3, UNAVAILABLE),
  ];
  expect(backupSchedule(all)).toMatchObject({
    configured: [{ name: 'n2' }],
    unconfigured: [{ name: 'n1' }],
    intervalMs: 3_600_000,
    retention: 24,
  });
  expect(tasksInProgress(all, 'taking').map(({ member }) => member.name)).toEqual(['n2']);
  expect(backupSchedule([listing(1, { directory: '' })])).toBeNull();
});

test('reports no percentage until the size is known, and never more than 100', () => {
  expect([percentOf(0, 0), percentOf(1, 3), percentOf(9, 3)]).toEqual([null, 33, 100]);
});

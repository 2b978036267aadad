/**
 * Merges the backups of all members into one list. Members that share a directory report the same
 * files.
 */
import type { ClientError } from '@conclave/sdk';
import type { Backup, BackupWork, BackupsResponse, Member } from '@conclave/wire';

/** A member's response, or the error that its request failed with. */
export interface MemberBackups {
  readonly member: Member;
  readonly response: BackupsResponse | ClientError;
}

export interface BackupRow extends Backup {
  /** The members that have the file, in list order. */
  readonly at: readonly Member[];
}

export interface BackupTask {
  readonly member: Member;
  readonly work: BackupWork;
}

export interface BackupSchedule {
  readonly configured: readonly Member[];
  /** Members that responded but have no backup directory. */
  readonly unconfigured: readonly Member[];
  /** Taken from the first configured member, assuming that all use the same flags. */
  readonly intervalMs: number;
  readonly retention: number;
}

export function configuredBackups({ response }: MemberBackups): BackupsResponse | null {
  return response instanceof Error || response.directory === '' ? null : response;
}

/** Returns the newest backup first. */
export function backupRows(
  listings: readonly MemberBackups[],
  list: 'backups' | 'otherBackups' = 'backups',
): readonly BackupRow[] {
  const rows = new Map<string, BackupRow>();
  for (const one of listings) {
    for (const backup of configuredBackups(one)?.[list] ?? []) {
      const known = rows.get(backup.name);
      const at = [...(known?.at ?? []), one.member];
      const checks = [known?.check ?? null, backup.check].filter((check) => check !== null);
      const check = checks.sort((a, b) => b.timeMs - a.timeMs)[0] ?? null;
      rows.set(backup.name, { ...backup, check, at });
    }
  }
  return [...rows.values()].sort((a, b) => b.timeMs - a.timeMs || b.revision - a.revision);
}

/** Returns the newest backup that has not failed its verification, or null. */
export function lastUsableBackup(listings: readonly MemberBackups[]): BackupRow | null {
  return backupRows(listings).find(({ check }) => check === null || check.fault === '') ?? null;
}

/** Returns the members whose backups are unknown. */
export function unlistedMembers(listings: readonly MemberBackups[]): readonly Member[] {
  return listings.filter(({ response }) => response instanceof Error).map(({ member }) => member);
}

export function tasksInProgress(
  listings: readonly MemberBackups[],
  what: 'taking' | 'checking',
): readonly BackupTask[] {
  return listings.flatMap((one) => {
    const work = configuredBackups(one)?.[what] ?? null;
    return work === null ? [] : [{ member: one.member, work }];
  });
}

/** Returns null if no member has a backup directory. */
export function backupSchedule(listings: readonly MemberBackups[]): BackupSchedule | null {
  const configured = listings.filter((one) => configuredBackups(one) !== null);
  const [first] = configured.map(configuredBackups);
  if (first === undefined || first === null) return null;
  const unconfigured = listings.filter(
    ({ response }) => !(response instanceof Error) && response.directory === '',
  );
  return {
    configured: configured.map(({ member }) => member),
    unconfigured: unconfigured.map(({ member }) => member),
    intervalMs: first.intervalMs,
    retention: first.retention,
  };
}

/** Returns 0 to 100, or null if the total is not known yet. */
export function percentOf(doneBytes: number, totalBytes: number): number | null {
  return totalBytes === 0 ? null : Math.min(100, Math.floor((100 * doneBytes) / totalBytes));
}

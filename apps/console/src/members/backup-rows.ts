/**
 * The backups of all members as one list: members may share a directory, and then each tells of the
 * same files.
 */
import type { ClientError } from '@conclave/sdk';
import type { Backup, BackupWork, BackupsResponse, Member } from '@conclave/wire';

/** What each member answered, or why it did not. */
export interface MemberBackups {
  readonly member: Member;
  readonly response: BackupsResponse | ClientError;
}

export interface BackupRow extends Backup {
  /** Who has it, in the order of the members. */
  readonly at: readonly Member[];
}

export interface BackupTask {
  readonly member: Member;
  readonly work: BackupWork;
}

export interface BackupSchedule {
  readonly configured: readonly Member[];
  /** They answered, and have no directory. */
  readonly unconfigured: readonly Member[];
  /** Of the first keeper; members are started alike. */
  readonly intervalMs: number;
  readonly retention: number;
}

export function configuredBackups({ response }: MemberBackups): BackupsResponse | null {
  return response instanceof Error || response.directory === '' ? null : response;
}

/** The newest first. */
export function backupRows(listings: readonly MemberBackups[]): readonly BackupRow[] {
  const rows = new Map<string, BackupRow>();
  for (const one of listings) {
    for (const backup of configuredBackups(one)?.backups ?? []) {
      const known = rows.get(backup.name);
      const at = [...(known?.at ?? []), one.member];
      const checks = [known?.check ?? null, backup.check].filter((check) => check !== null);
      const check = checks.sort((a, b) => b.timeMs - a.timeMs)[0] ?? null;
      rows.set(backup.name, { ...backup, check, at });
    }
  }
  return [...rows.values()].sort((a, b) => b.timeMs - a.timeMs || b.revision - a.revision);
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

/** Null: nobody has a directory. */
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

/** Of 0 to 100; null: it is not known yet. */
export function percentOf(doneBytes: number, totalBytes: number): number | null {
  return totalBytes === 0 ? null : Math.min(100, Math.floor((100 * doneBytes) / totalBytes));
}

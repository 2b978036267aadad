/**
 * Proves on a schedule that the continuous backup restores this cluster's state (ADR 21).
 *
 * The first follower does the work. Each other member, the leader last, waits a little longer, and takes
 * over if the store has no record of a success by then. No single member can therefore prevent it.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type ArchiveUploader, formatId } from '@conclave/archive';
import type { Probe } from '@conclave/base';
import type { Member } from '@conclave/member';
import type { LivePoint } from '../restore/verify-point.js';
import type { ReplicaView } from '@conclave/replica';
import { hashTables } from '@conclave/statemachine';
import type { ArchiveJobs } from './archive-jobs.js';
import { JobSkipped } from './archive-process.js';

/** The longest delay of the first attempt after a start, and between two checks of the schedule. */
const POLL_MS_MAX = 600_000;
/** The longest delay after an attempt that did not succeed, and before the next member takes over. */
const RETRY_MS_MAX = 3_600_000;
/** So many members get their turn before the backup is overdue. */
const TURNS_PER_INTERVAL = 4;
const RESULTS = ['success', 'failure', 'skipped'] as const;

type Result = (typeof RESULTS)[number];

export interface VerificationPorts {
  readonly jobs: ArchiveJobs;
  readonly replica: ReplicaView;
  readonly uploader: ArchiveUploader;
  readonly probe: Probe;
}

/** Resolves when the jobs are stopped. */
export async function verifyPeriodically(
  intervalMs: number,
  ports: VerificationPorts,
): Promise<void> {
  const { jobs, replica, probe } = ports;
  for (const result of RESULTS) probe.count('conclave_archive_verifications_total', 0, { result });
  const { record } = jobs.verifications;
  const turnMs = Math.min(intervalMs / TURNS_PER_INTERVAL, RETRY_MS_MAX);
  let earliestMs = performance.now() + Math.min(intervalMs, POLL_MS_MAX);
  const isDue = (): boolean => {
    const lateMs = Date.now() - (record.last?.timeMs ?? 0) - intervalMs;
    return Math.min(lateMs, performance.now() - earliestMs) >= turnOf(replica) * turnMs;
  };
  for (;;) {
    await pause(Math.min(turnMs, POLL_MS_MAX), undefined, { ref: false });
    if (!jobs.stopped.aborted && isDue()) await jobs.verifications.sync();
    if (jobs.stopped.aborted) return;
    if (!isDue()) continue;
    earliestMs = performance.now() + Math.min(intervalMs, RETRY_MS_MAX);
    const result = await verify(ports).catch((error: Error) => report(error, probe));
    probe.count('conclave_archive_verifications_total', 1, { result });
  }
}

/** Returns how many members precede this one, or infinity while there is nothing to verify. */
export function turnOf(
  replica: Pick<ReplicaView, 'machine' | 'leaderId' | 'memberId' | 'isConnected'>,
): number {
  const { machine, leaderId, memberId } = replica;
  if (leaderId === 0n || !machine.archive.isOpen || machine.importPhase !== 'none') return Infinity;
  const followers = machine.members.filter(({ id }) => id !== leaderId && replica.isConnected(id));
  return followers.filter(({ id }) => memberId === leaderId || id < memberId).length;
}

async function verify({ jobs, uploader, probe }: VerificationPorts): Promise<Result> {
  const timeMs = Date.now();
  const live = await capture(jobs.member, uploader);
  const { result: obstacle, peakBytes } = await jobs.run('verify', live);
  if (obstacle !== null) throw new JobSkipped(obstacle);
  const { timelineId, revision } = live;
  jobs.verifications.record.add(timelineId, { revision, timeMs });
  await jobs.verifications.sync();
  const took = `${((Date.now() - timeMs) / 1_000).toFixed(3)}s`;
  const fields = { revision, took, 'peak-memory-bytes': peakBytes };
  probe.log('info', 'verified the backup by restoring it', fields);
  return 'success';
}

/** Hashes a snapshot of the member's engine, so that all hashes belong to one log entry. */
function capture({ backups, replica }: Member, uploader: ArchiveUploader): Promise<LivePoint> {
  const timelineId = formatId(replica.machine.archive.timelineId);
  return new Promise((resolve, reject) => {
    const skip = (reason: string | null = null): void =>
      reject(new JobSkipped(`cannot hash the state: ${reason ?? 'a snapshot has replaced it'}`));
    backups.openRows((error, reader) => {
      if (reader === null) return skip(error?.text);
      const { backup } = reader;
      const { hash, head } = backup;
      const { index, revision, compactRevision } = head;
      const changeIndex = Math.min(index, uploader.lastChangeIndex);
      backup.enter();
      backups.close(reader, false);
      hashTables(backup.snapshot, (failure, tables) => {
        backup.leave();
        if (failure !== null || hash === null) return skip(failure);
        resolve({ timelineId, index, changeIndex, revision, compactRevision, hash, tables });
      });
    });
  });
}

function report(error: Error, probe: Probe): Result {
  if (error instanceof JobSkipped) {
    const advice = 'run `conclavectl backup verify --latest` on another machine';
    probe.log('warn', 'skipped the verification of the backup', { reason: error.message, advice });
    return 'skipped';
  }
  probe.gauge('conclave_archive_verification_failed_timestamp_seconds', Date.now() / 1_000);
  probe.log('error', 'the verification of the backup failed', {
    error: error.message,
    advice: 'take a backup with `conclavectl snapshot save`, and run `conclavectl backup verify`',
  });
  return 'failure';
}

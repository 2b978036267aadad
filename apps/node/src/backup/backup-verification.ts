/**
 * Proves on a schedule that the continuous backup restores this cluster's state (ADR 21). One follower
 * does the work, or the leader if it is alone.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { formatId } from '@conclave/archive';
import type { Probe } from '@conclave/base';
import type { HashResult } from '@conclave/mvcc';
import type { ReplicaView } from '@conclave/replica';
import { type ArchiveJobs, JobSkipped } from './archive-jobs.js';

/** The longest delay of the first attempt after a start, and of a check whose turn it is. */
const POLL_MS_MAX = 600_000;
/** The longest delay after an attempt that did not succeed. */
const RETRY_MS_MAX = 3_600_000;
const RESULTS = ['success', 'failure', 'skipped'] as const;

type Result = (typeof RESULTS)[number];

export interface VerificationPorts {
  readonly jobs: ArchiveJobs;
  readonly replica: ReplicaView;
  readonly probe: Probe;
}

/** Resolves when the jobs are stopped. */
export async function verifyPeriodically(
  intervalMs: number,
  ports: VerificationPorts,
): Promise<void> {
  const { jobs, replica, probe } = ports;
  for (const result of RESULTS) probe.count('conclave_archive_verifications_total', 0, { result });
  for (let dueMs = 0; ;) {
    await pause(Math.min(intervalMs, POLL_MS_MAX), undefined, { ref: false });
    if (jobs.stopped.aborted) return;
    if (performance.now() < dueMs || !isOwnTurn(replica)) continue;
    const startMs = performance.now();
    const result = await verify(ports).catch((error: Error) => report(error, probe));
    probe.count('conclave_archive_verifications_total', 1, { result });
    dueMs = startMs + (result === 'success' ? intervalMs : Math.min(intervalMs, RETRY_MS_MAX));
  }
}

/** Members are sorted by ID, so all of them choose the same one. */
export function isOwnTurn(
  replica: Pick<ReplicaView, 'machine' | 'leaderId' | 'memberId' | 'isConnected'>,
): boolean {
  const { machine, leaderId, memberId } = replica;
  const follower = machine.members.find(({ id }) => id !== leaderId && replica.isConnected(id));
  const isReady = leaderId !== 0n && machine.archive.isOpen && machine.importPhase === 'none';
  return isReady && (follower?.id ?? leaderId) === memberId;
}

async function verify({ jobs, replica: { machine }, probe }: VerificationPorts): Promise<Result> {
  const timeMs = Date.now();
  const own = await new Promise<HashResult>((done) => machine.store.hashKv(0, done));
  if (!own.ok) throw new JobSkipped(`cannot hash the state: ${own.code}`);
  const { hashRevision: revision, compactRevision, hash } = own;
  const timelineId = formatId(machine.archive.timelineId);
  const obstacle = await jobs.run('verify', { timelineId, revision, compactRevision, hash });
  if (obstacle !== null) throw new JobSkipped(obstacle);
  probe.gauge('conclave_archive_verified_revision', revision);
  probe.gauge('conclave_archive_verified_timestamp_seconds', timeMs / 1_000);
  const took = `${((Date.now() - timeMs) / 1_000).toFixed(3)}s`;
  probe.log('info', 'verified the backup by restoring it', { revision, took });
  return 'success';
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

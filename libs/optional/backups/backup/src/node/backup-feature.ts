/** Attaches scheduled backups (`--backup-dir`) and the continuous backup (`--backup-url`) to a member. */
import { ARCHIVE_DEFAULTS, LastVerification, attachUploader, formatId } from '@conclave/archive';
import { type Probe, hexId } from '@conclave/base';
import type { InsightHostPorts } from '@conclave/insight';
import { type AssembledNode, type NodeAttachment, type NodeConfig, within } from '@conclave/node';
import { SMALL_LIMIT_BYTES } from '@conclave/process';
import { BackupDirectory } from '../backup-directory.js';
import { BackupSchedule } from '../backup-schedule.js';
import { verifyBackupInWorker } from '../backup-verifier.js';
import { SealedStore } from '../sealed-store.js';
import { openObjectStore, parseStoreUrl, readBackupKey } from '../store/index.js';
import { ArchiveBrowser } from './archive-browser.js';
import { ArchiveJobs } from './archive-jobs.js';
import { verifyPeriodically } from './backup-verification.js';
import { KeyCheck } from './key-check.js';
import { VerificationStatus } from './verification-status.js';

/** How long shutdown waits for the last changes to reach the continuous backup. */
const UPLOAD_MS = 1_500;

/** Includes the ports through which the console reads the backups. */
export type BackupAttachment = NodeAttachment &
  Pick<InsightHostPorts, 'backupFiles' | 'archiveBrowser'>;

export function checkStoreUrls({ restore, backupUrl }: NodeConfig, errors: string[]): void {
  for (const [flag, url] of Object.entries({
    '--restore-from': restore?.url,
    '--backup-url': backupUrl,
  })) {
    try {
      if (url) parseStoreUrl(url);
    } catch (error) {
      errors.push(`${flag}: ${(error as Error).message}`);
    }
  }
}

/** Reads the key file, but does not contact the store. Returns null without `--backup-url`. */
export function openArchiveStore(config: NodeConfig, probe: Probe): SealedStore | null {
  if (config.backupUrl === '') return null;
  const key = config.backupKeyFile === '' ? null : readBackupKey(config.backupKeyFile);
  return new SealedStore(openObjectStore(config.backupUrl), key, probe);
}

export function attachBackups(node: AssembledNode, store: SealedStore | null): BackupAttachment {
  const continuous = store === null ? null : attachContinuousBackup(node, store);
  return {
    ...continuous,
    backupFiles: node.config.backupDir === '' ? undefined : attachScheduledBackups(node),
    collectMetrics: () => {
      reportTimeline(node);
      continuous?.collectMetrics?.();
    },
  };
}

function attachScheduledBackups({
  config,
  telemetry: probe,
  member,
}: AssembledNode): BackupDirectory {
  const {
    replica,
    ports: { clock },
  } = member;
  const intervalMs = config.backupIntervalMs;
  const directory = new BackupDirectory(
    { directory: config.backupDir, intervalMs, retention: config.backupRetention },
    {
      clusterId: hexId(replica.clusterId),
      members: () => replica.machine.members,
      backups: () => member.backups,
      verify: verifyBackupInWorker,
      clock,
      probe,
    },
  );
  const isLeader = (): boolean => replica.isLeader;
  const schedule = new BackupSchedule(intervalMs, { directory, clock, probe, isLeader });
  member.attach({ poll: (nowMs) => schedule.tick(nowMs) });
  return directory;
}

/** An upload holds several copies of its object. */
const SMALL_OBJECT_BYTES = 2 ** 20;

function attachContinuousBackup(node: AssembledNode, store: SealedStore): BackupAttachment {
  const { config, telemetry: probe, member } = node;
  const { replica } = member;
  const uploader = attachUploader(member, store, {
    ...ARCHIVE_DEFAULTS,
    ...(config.memoryLimit.bytes < SMALL_LIMIT_BYTES && { objectBytes: SMALL_OBJECT_BYTES }),
    fullBackupIntervalMs: config.backupIntervalMs,
    maxAgeMs: config.backupMaxAgeMs,
    revisionGap: config.revisionGap,
    fullBackupsMin: config.backupMinCount,
  });
  const verifyMs = config.backupVerifyIntervalMs;
  const status = new VerificationStatus(
    new LastVerification(store, replica.machine),
    verifyMs,
    probe,
  );
  const jobs = new ArchiveJobs(node, status);
  const appliedIndex = (): number => replica.machine.appliedIndex;
  void new KeyCheck(config.backupKeyFile, { store, probe, appliedIndex }).follow(jobs.stopped);
  const notUploaded = 'shutting down before all changes were backed up';
  const notChecked = 'shutting down before the backup was checked for new timelines';
  let checked = Promise.resolve(true);
  return {
    archiveBrowser: new ArchiveBrowser(jobs, () => formatId(replica.machine.archive.timelineId)),
    collectMetrics: () => uploader.report(),
    serving: () => {
      if (verifyMs > 0) void verifyPeriodically(verifyMs, { jobs, replica, uploader, probe });
    },
    beginShutdown: () => {
      jobs.stop();
      uploader.beginShutdown();
      checked = within(UPLOAD_MS, probe, notChecked, (done) => uploader.checkTimelines(done));
    },
    drained: () =>
      Promise.all([checked, within(UPLOAD_MS, probe, notUploaded, (done) => uploader.flush(done))]),
    stopped: () => store.close(),
  };
}

/** The timeline is replicated state, so a member without `--backup-url` reports it too. */
function reportTimeline({ telemetry, opened }: AssembledNode): void {
  const { archiveId, timelineId, isOpen } = opened.machine.archive;
  if (!isOpen) return telemetry.clear('conclave_archive_timeline');
  const labels = { archive_id: formatId(archiveId), timeline_id: formatId(timelineId) };
  telemetry.info('conclave_archive_timeline', labels);
}

/**
 * Turns the argument of `recover restore` into one verified backup file. The member then restores every kind of
 * backup in the same way, and needs neither the backup store nor the original file when it starts.
 */
import * as fs from 'node:fs';
import { pipeline } from 'node:stream/promises';
import {
  type ArchiveSource,
  type RestoreTarget,
  highestRevision,
  planRestoreTo,
  withArchive,
  writeArchivedSnapshot,
} from '@conclave/backup/restore';
import { openBackupFile } from '@conclave/migration';
import { readSnapshotStatus } from '@conclave/migration/offline';
import type { ArchiveCopy } from '@conclave/recovery';
import { replaceBackupChecksum } from '@conclave/storage';
import { readArchiveSource, readReplayTarget } from '../../shared/flags/archive-flags.js';
import type { Flags } from '../../shared/flags/parse-flags.js';
import { UsageError, failureText } from '../../shared/subcommand/errors.js';
import type { Output } from '../../shared/terminal/output.js';
import { progressBar } from '../../shared/terminal/progress-bar.js';
import { isMemoryTight } from '../../shared/tight-memory.js';
import type { MemberConfig } from './member-config.js';
import { within } from '../doctor/deadline.js';

const ARCHIVE_TIMEOUT_MS = 20_000;
const ARCHIVE_FLAGS = ['to-revision', 'to-time', 'timeline', 'branch', 'before-entry'] as const;

export type BackupSource =
  | {
      readonly type: 'file';
      readonly name: string;
      readonly fd: number;
      readonly skipsHash: boolean;
    }
  | { readonly type: 'archive'; readonly archive: ArchiveSource; readonly target: RestoreTarget };

export interface StagedBackup {
  readonly point: ArchiveCopy;
  /** Distinguishes the states that have one revision. */
  readonly fingerprint: string;
  /** The highest revision on any timeline of a continuous backup, or 0. */
  readonly highestRevision: number;
  /** The arguments that select this point on another member. */
  readonly selection: string | null;
}

/** Returns null if the argument is not a file. Call this before the process changes its user or directory. */
export function openFileSource(flags: Flags): BackupSource | null {
  const [name] = flags.words;
  const skipsHash = flags.bool('skip-hash-check');
  if (name === undefined || /^[a-z\d]+:\/\//.test(name)) {
    if (skipsHash) throw new UsageError('--skip-hash-check requires a backup file');
    return null;
  }
  const flag = ARCHIVE_FLAGS.find((one) => flags.given(one) !== undefined);
  if (flag !== undefined)
    throw new UsageError(`--${flag} requires a continuous backup, but ${name} is a file`);
  if (name === '-') return { type: 'file', name: 'standard input', fd: 0, skipsHash };
  const fd = fs.openSync(name, 'r');
  if (fs.fstatSync(fd).isDirectory()) {
    throw new UsageError(
      `${name} is a directory; for a continuous backup, use file://${fs.realpathSync(name)}`,
    );
  }
  return { type: 'file', name, fd, skipsHash };
}

export function archiveSource(flags: Flags, config: MemberConfig): BackupSource {
  const url = flags.words[0] ?? config.restore?.url ?? config.backupUrl;
  if (url === '')
    throw new UsageError('this member has no --backup-url; name a backup file or URL');
  const archive = readArchiveSource(flags, flags.given('branch'), url);
  const keyFile = archive.keyFile ?? (config.backupKeyFile || null);
  return {
    type: 'archive',
    archive: { ...archive, keyFile, savesMemory: isMemoryTight(config.memoryLimit.bytes) },
    target: readReplayTarget(flags),
  };
}

export function isLatestPoint(source: BackupSource): boolean {
  if (source.type === 'file' || source.archive.branch !== undefined) return false;
  return source.target.type === 'latest' && source.target.beforeIndex === undefined;
}

/**
 * Compares the label of `source` with the one that the member's cluster was created with. After a restore,
 * a revision or the latest point is found on the new timeline, so its index is ignored.
 */
export function isRestoredFrom(source: BackupSource, label: string, createdWith = ''): boolean {
  if (source.type === 'file' || source.target.type === 'time') return label === createdWith;
  return label.replace(/index \d+/, '') === createdWith.replace(/index \d+/, '');
}

/** Writes the backup to `file`. Throws unless this release can restore it. */
export async function stageBackup(
  source: BackupSource,
  file: string,
  err: Output,
  signal: AbortSignal,
): Promise<StagedBackup> {
  if (source.type === 'file') {
    const copy = fs.createWriteStream(file, { mode: 0o600, flush: true });
    await pipeline(
      source.fd === 0 ? process.stdin : fs.createReadStream('', { fd: source.fd }),
      copy,
      { signal },
    );
    // The member verifies the staged file when it starts.
    if (source.skipsHash) await replaceBackupChecksum(file, signal);
    const described = await describeBackup(file, err).catch((error: unknown) => {
      throw new Error(failureText(error).replaceAll(file, source.name));
    });
    return { ...described, highestRevision: 0, selection: null };
  }
  const warn = (text: string): void => err.print(`warning: ${text}`);
  return withArchive({ ...source.archive, signal, warn }, async (archive) => {
    const plan = await planRestoreTo(archive, source.target);
    const { timeline, epochs } = await writeArchivedSnapshot(
      archive,
      plan,
      file,
      progressBar('reading', err),
    );
    const { point, ...described } = await describeBackup(file, err);
    return {
      point: { ...point, archiveId: archive.id, epochs },
      ...described,
      highestRevision: await highestRevision(archive),
      selection: selectionOf(source.target, timeline.number),
    };
  });
}

/** Returns the ID of a continuous backup, or undefined if its marker is missing or unreadable. */
export async function readArchiveId(source: BackupSource): Promise<bigint | undefined> {
  if (source.type === 'file') return undefined;
  const read = (signal: AbortSignal): Promise<bigint | undefined> =>
    withArchive({ ...source.archive, signal }, async ({ id }) => id || undefined);
  const late = (): Error => new Error('the request timed out');
  return within(ARCHIVE_TIMEOUT_MS, read, late).catch(() => undefined);
}

/** Returns the highest revision in the member's own continuous backup, or 0. */
export async function highestArchivedRevision(
  { backupUrl: url, backupKeyFile }: MemberConfig,
  err: Output,
): Promise<number> {
  if (url === '') return 0;
  const read = (signal: AbortSignal): Promise<number> =>
    withArchive({ url, keyFile: backupKeyFile || null, signal }, highestRevision);
  return within(ARCHIVE_TIMEOUT_MS, read, () => new Error('the request timed out')).catch(
    (error: unknown) => {
      err.print(
        `warning: cannot read the highest revision from ${url}, so new revisions depend on the clock alone: ${failureText(error)}`,
      );
      return 0;
    },
  );
}

/** A duration depends on the clock, and a revision would omit later changes to users and leases. */
export function selectionOf(target: RestoreTarget, timeline: number): string | null {
  if (target.type !== 'time') return null;
  return `--timeline ${timeline} --to-time ${new Date(target.timeMs).toISOString()}`;
}

async function describeBackup(
  file: string,
  err: Output,
): Promise<Pick<StagedBackup, 'point' | 'fingerprint'>> {
  const bar = progressBar('verifying', err);
  try {
    (await openBackupFile({ file, skipHashCheck: false }, bar)).close();
    const status = await readSnapshotStatus(file, bar.show);
    const head =
      'head' in status
        ? status.head
        : { ...status, clusterId: '0', index: 0, term: 0, createdMs: null };
    const point: ArchiveCopy = {
      type: 'archive',
      label: 'the backup',
      clusterId: BigInt(`0x${head.clusterId}`),
      lastIndex: head.index,
      lastTerm: head.term,
      commitIndex: head.index,
      revision: head.revision,
      time: head.createdMs === null ? '' : new Date(head.createdMs).toISOString(),
      url: file,
      keyFile: null,
      timeline: 0,
      members: 'head' in status ? status.head.members : [],
    };
    // Conclave's hash covers only the keys, while that of an etcd snapshot covers the whole file.
    const fingerprint =
      'head' in status
        ? `index ${head.index}, hash ${status.end.hash ?? 0}`
        : `hash ${status.hash}`;
    return { point, fingerprint };
  } finally {
    bar.end();
  }
}

/** `conclavectl backup list|verify|restore|expire`. They use an archive and never contact a cluster. */
import { ObjectError } from '@conclave/backup/store';
import { formatBytes, formatCount, jsonText } from '@conclave/base';
import { type NewMember, createRestoredMember } from '@conclave/migration';
import {
  type ArchivePoint,
  type ArchiveReader,
  type ArchiveSource,
  ArchiveState,
  RestoreError,
  type RestoreTarget,
  type RestoredPoint,
  type TimelineSummary,
  expireTimeline,
  highestRevision,
  listTimelines,
  planRestoreTo,
  pointText,
  verifyTimelines,
  withArchive,
  writeArchivedSnapshot,
} from '@conclave/backup/restore';
import { type CommandRunner, type Outputs, withFormats } from '../../shared/command.js';
import { settingOf } from '../../shared/connection/connection-settings.js';
import { readArchiveSource, readReplayTarget } from '../../shared/flags/archive-flags.js';
import { CONNECTION, type CliFlag } from '../../shared/flags/flag-table.js';
import {
  newMemberLines,
  readRestoredMember,
  reusedRevisionsWarning,
} from '../../shared/flags/new-member-flags.js';
import { type Flags, readFlags } from '../../shared/flags/parse-flags.js';
import { tableLines } from '../../shared/print/table.js';
import {
  EXIT_ERROR,
  ExitError,
  UsageError,
  formatAdvice,
  describeFileError,
  orUsageError,
  withFileErrors,
} from '../../shared/subcommand/errors.js';
import { interruptible } from '../../shared/subcommand/interruptible.js';
import { progressBar } from '../../shared/terminal/progress-bar.js';
import { RESTORE } from '../snapshot/flags.js';
import { BACKUP_EXPIRE, BACKUP_LIST, BACKUP_RESTORE, BACKUP_VERIFY } from './flags.js';

const FORMATS = ['simple', 'table', 'json'];

interface StoreContext extends Outputs {
  readonly source: ArchiveSource & { readonly signal: AbortSignal };
  readonly isJson: boolean;
}

interface BackupContext extends StoreContext {
  readonly archive: ArchiveReader;
}

type Action<Context> = (context: Context) => Promise<number | void>;

export const backupList = backupCommand(BACKUP_LIST, () => async (context) => {
  return printTimelines(context, await listTimelines(context.archive)) > 0 ? EXIT_ERROR : 0;
});

export const backupVerify = backupCommand(BACKUP_VERIFY, (flags) => async (context) => {
  const { archive, out, err, isJson } = context;
  const summaries = await verifyTimelines(archive, flags.bool('latest'), ({ revision }) =>
    progressBar(`verifying from revision ${revision}`, err),
  );
  if (printTimelines(context, summaries) > 0) return EXIT_ERROR;
  if (summaries.every(({ ranges }) => ranges.length === 0)) {
    err.line(`conclavectl: ${archive.url} has no complete full backup yet`);
    return EXIT_ERROR;
  }
  if (!isJson) out.line('verified: every range above was restored');
  return 0;
});

export const backupRestore = backupCommand(BACKUP_RESTORE, (flags) => {
  const target = readReplayTarget(flags);
  const file = flags.given('snapshot');
  if (file === undefined) {
    const member = orUsageError(readRestoredMember(flags, 'on'));
    return (context) => restoreMember(context, target, member);
  }
  if (file === '') throw new UsageError('--snapshot needs a file name');
  const conflict = RESTORE.find(({ name }) => flags.given(name) !== undefined);
  if (conflict !== undefined) {
    throw new UsageError(`--snapshot writes a file, and cannot be used with --${conflict.name}`);
  }
  return (context) => restoreSnapshot(context, target, file);
});

export const backupExpire = backupCommand(BACKUP_EXPIRE, (flags) => {
  if (flags.given('timeline') === undefined) throw new UsageError('--timeline N is required');
  return async ({ archive, out, isJson }) => {
    const summaries = await listTimelines(archive);
    const isDeleted = flags.bool('yes');
    for (const { timeline } of isDeleted ? summaries : []) {
      await expireTimeline(archive, timeline, flags.bool('force'));
    }
    const timelines = summaries.map(timelineJson);
    if (isJson) return out.line(jsonText({ url: archive.url, timelines, deleted: isDeleted }));
    for (const line of timelineLines(summaries)) out.print(line);
    out.line(
      isDeleted ? 'deleted this timeline' : 'to delete this timeline permanently, add --yes',
    );
  };
});

async function restoreMember(
  context: BackupContext,
  target: RestoreTarget,
  options: NewMember,
): Promise<void> {
  const { archive, err } = context;
  const plan = await planRestoreTo(archive, target);
  // The archive can grow between the restores of several members, whose states must be equal.
  const highest = options.initialCluster.length === 1 ? await highestRevision(archive) : 0;
  const restored = { ...options, highestRevision: highest };
  const { member, point } = await ArchiveState.restore(archive, plan, (state) =>
    createRestoredMember(restored, () => Promise.resolve(state), progressBar('restoring', err)),
  );
  const lines = newMemberLines('restored', member, options);
  printRestored(context, point, lines, { ...member, dataDir: options.dataDir });
  if (member.ownerWarning !== undefined) err.line(member.ownerWarning);
  const warning = reusedRevisionsWarning(member, options);
  if (warning !== null) err.line(warning);
}

async function restoreSnapshot(
  context: BackupContext,
  target: RestoreTarget,
  file: string,
): Promise<void> {
  const { archive, err } = context;
  const plan = await planRestoreTo(archive, target);
  const point = await writeArchivedSnapshot(archive, plan, file, progressBar('restoring', err));
  const { revision, compactRevision, keys, hash } = point;
  const lines = [
    `saved snapshot at ${file}`,
    `revision ${revision}, compacted ${compactRevision}, ${keys} keys, hash ${hash}`,
  ];
  printRestored(context, point, lines, { revision, compactRevision, keys, hash, snapshot: file });
}

function printRestored(
  { out, isJson }: BackupContext,
  point: RestoredPoint,
  lines: readonly string[],
  fields: object,
): void {
  const { number: timeline } = point.timeline;
  if (isJson) return out.line(jsonText({ timeline, point: pointJson(point), ...fields }));
  for (const line of [`read ${pointText(point)} of timeline ${timeline}`, ...lines]) out.line(line);
}

/** Returns the number of problems. */
function printTimelines(
  { archive, out, err, isJson }: BackupContext,
  summaries: readonly TimelineSummary[],
): number {
  const own = archive.markerProblem === null ? [] : [archive.markerProblem];
  const problems = [...own, ...summaries.flatMap((summary) => summary.problems)];
  const timelines = summaries.map(timelineJson);
  if (isJson) out.print(jsonText({ url: archive.url, timelines, problems }));
  else for (const line of timelineLines(summaries)) out.print(line);
  for (const { message } of problems) err.print(`conclavectl: ${message}`);
  return problems.length;
}

function backupCommand(
  table: readonly CliFlag[],
  prepare: (flags: Flags) => Action<BackupContext>,
): CommandRunner {
  return storeCommand(table, (flags) => {
    const action = prepare(flags);
    return (context) => withArchive(context.source, (archive) => action({ ...context, archive }));
  });
}

/** `prepare` validates the flags before the store is contacted. A signal stops the action, which cleans up. */
export function storeCommand(
  table: readonly CliFlag[],
  prepare: (flags: Flags) => Action<StoreContext>,
): CommandRunner {
  const runner = withFileErrors('backup', async ({ args, environment, out, err }) => {
    // Scripts pass the connection flags to every subcommand.
    const flags = orUsageError(readFlags(args, [...table, ...CONNECTION]));
    const [word] = flags.words;
    if (word !== undefined) throw new UsageError(`unexpected argument ${word}; use --from URL`);
    const format = settingOf(flags, environment, 'write-out');
    if (!FORMATS.includes(format)) throw new UsageError(formatAdvice(FORMATS, format));
    const isJson = format === 'json';
    const source = readArchiveSource(
      flags,
      table === BACKUP_RESTORE ? flags.given('branch') : undefined,
    );
    const action = prepare(flags);
    const warn = (text: string): void => err.print(`warning: ${text}`);
    try {
      return await interruptible((signal) =>
        action({ source: { ...source, signal, warn }, isJson, out, err }),
      );
    } catch (error) {
      if (isJson) out.line(jsonText(errorJson(error)));
      if (!(error instanceof ExitError)) throw error;
      err.line(`conclavectl: ${error.message}`);
      return error.exitCode;
    }
  });
  return withFormats(FORMATS, runner);
}

function errorJson(error: unknown): object {
  const message = { error: describeFileError(error) };
  if (error instanceof ObjectError) return { ...message, object: error.object, code: error.code };
  if (!(error instanceof RestoreError)) return message;
  const { problem, lastPoint } = error;
  const lastRestorable = lastPoint && pointJson(lastPoint);
  return { ...message, object: problem.object, code: problem.code, lastRestorable };
}

// The text and JSON output of the `backup` subcommands.

const HEADERS = ['TIMELINE', 'FIRST REVISION', 'FIRST TIME', 'LAST REVISION', 'LAST TIME'];

export function timelineLines(summaries: readonly TimelineSummary[]): readonly string[] {
  const rows = summaries.flatMap(({ timeline, ranges }) =>
    ranges.map(({ first, last }) => [String(timeline.number), ...cells(first), ...cells(last)]),
  );
  const notes = summaries.flatMap(({ timeline, parent, fullBackups, bytes, gaps }) => {
    const count = `${formatCount(fullBackups)} full backup${fullBackups === 1 ? '' : 's'}`;
    const origin = parent === null ? '' : `, restored from timeline ${parent}`;
    return [
      `timeline ${timeline.number}: ${count}, ${formatBytes(bytes)}${origin}`,
      ...gaps.map(
        (after) => `timeline ${timeline.number}: missing range after ${pointText(after)}`,
      ),
    ];
  });
  return [...(rows.length === 0 ? [] : tableLines(HEADERS, rows)), ...notes];
}

export function timelineJson({ timeline, ranges, gaps, ...rest }: TimelineSummary): object {
  return {
    timeline: timeline.number,
    id: timeline.id,
    ...rest,
    ranges: ranges.map(({ first, last }) => ({ first: pointJson(first), last: pointJson(last) })),
    gaps: gaps.map((after) => ({ after: pointJson(after) })),
  };
}

export function pointJson({ revision, timeMs }: ArchivePoint | RestoredPoint): object {
  return { revision, time: new Date(timeMs).toISOString() };
}

function cells({ revision, timeMs }: ArchivePoint): string[] {
  return [String(revision), new Date(timeMs).toISOString()];
}

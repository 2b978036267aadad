/** `conclavectl snapshot save|status|restore`, with the flags of etcdctl and etcdutl. */
import { resolve } from 'node:path';
import { formatBytes } from '@conclave/base';
import { type RestoreOptions, restoreSnapshot } from '@conclave/migration';
import { type DatabaseStatus, readSnapshotStatus } from '@conclave/migration/offline';
import { downloadSnapshot } from '@conclave/migration/online';
import type { CheckedBackup } from '@conclave/storage';
import { type Program, withFormats } from '../../shared/command.js';
import { readConnection, settingOf } from '../../shared/connection/connection-settings.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import { CONNECTION } from '../../shared/flags/flag-table.js';
import {
  newMemberLines,
  readRestoredMember,
  reusedRevisionsWarning,
} from '../../shared/flags/new-member-flags.js';
import { type Flags, readFlags } from '../../shared/flags/parse-flags.js';
import { withSeekablePath } from '../../shared/input/file-argument.js';
import { rowLines } from '../../shared/print/table.js';
import {
  UsageError,
  formatAdvice,
  orUsageError,
  withFileErrors,
} from '../../shared/subcommand/errors.js';
import { progressBar } from '../../shared/terminal/progress-bar.js';
import { PROJECT_DIRECTORY } from '../compose/files.js';
import { RESTORE } from './flags.js';

export const snapshotSave = withFileErrors('snapshot', async ({ args, environment, out, err }) => {
  const flags = orUsageError(readFlags(args, CONNECTION));
  const file = fileArgument(flags, 'save');
  const isInProject =
    environment['CONCLAVECTL_DEPLOYMENT'] === 'compose' && process.cwd() === PROJECT_DIRECTORY;
  if (isInProject && !resolve(file).startsWith(`${PROJECT_DIRECTORY}/`))
    err.print(
      `Warning: ${file} is a path in the container; to save the file on the host, give only a name`,
    );
  const endpoints = new Endpoints(orUsageError(readConnection(flags, environment)));
  try {
    const { version } = await downloadSnapshot(
      file,
      endpoints,
      progressBar('saving', err),
      err.print,
    );
    out.line(`Snapshot saved at ${file}`);
    if (version !== '') out.line(`Server version ${version}`);
  } finally {
    endpoints.close();
  }
});

export const STATUS_FORMATS = ['simple', 'json', 'table', 'fields'] as const;

export const snapshotStatus = withFormats(
  STATUS_FORMATS,
  withFileErrors('snapshot', async ({ args, environment, out, err }) => {
    const flags = orUsageError(readFlags(args, CONNECTION));
    const file = fileArgument(flags, 'status');
    const text = settingOf(flags, environment, 'write-out');
    const format = STATUS_FORMATS.find((known) => known === text);
    if (format === undefined) throw new UsageError(formatAdvice(STATUS_FORMATS, text));
    const bar = progressBar('reading', err);
    const status = await withSeekablePath(file, (path) =>
      readSnapshotStatus(path, bar.show).finally(() => bar.end()),
    );
    const lines = 'head' in status ? statusLines(status, format) : etcdLines(status, format);
    for (const line of lines) out.line(line);
  }),
);

export const snapshotRestore = withFileErrors('snapshot', async ({ args, program, out, err }) => {
  // Scripts pass the connection flags to every subcommand.
  const flags = orUsageError(readFlags(args, [...RESTORE, ...CONNECTION]));
  const options = restoreOptions(flags, program);
  const bar = progressBar('restoring', err);
  const report = await withSeekablePath(options.file, (file) =>
    restoreSnapshot({ ...options, file }, bar),
  );
  for (const line of newMemberLines('restored', report, options)) out.line(line);
  if (report.ownerWarning !== undefined) err.line(report.ownerWarning);
  const warning = reusedRevisionsWarning(report, options);
  if (warning !== null) err.line(warning);
});

/** Programs that call etcd's tools, such as incremental backups, expect consecutive revisions. */
export function restoreOptions(flags: Flags, program: Program): RestoreOptions {
  const file = fileArgument(flags, 'restore');
  const member = orUsageError(readRestoredMember(flags, program === 'conclavectl' ? 'on' : 'off'));
  return { ...member, file, skipHashCheck: flags.bool('skip-hash-check') };
}

function fileArgument(flags: Flags, subcommand: string): string {
  const [file = '', ...more] = flags.words;
  if (file !== '' && more.length === 0) return file;
  throw new UsageError(`snapshot ${subcommand} requires exactly one FILE argument`);
}

// The output of `snapshot status`.

type StatusFormat = (typeof STATUS_FORMATS)[number];

/** For an etcd snapshot, as etcdutl prints it. */
export function etcdLines(status: DatabaseStatus, format: StatusFormat): readonly string[] {
  const { hash, revision, totalKey, totalSize, version } = status;
  switch (format) {
    case 'json':
      return [JSON.stringify(status)];
    case 'fields':
      return [
        `"Hash" : ${hash}`,
        `"Revision" : ${revision}`,
        `"Keys" : ${totalKey}`,
        `"Size" : ${totalSize}`,
        `"Version" : ${version}`,
      ];
    default:
      return rowLines(format, HEADERS, [cellsOf(status)]);
  }
}

const HEADERS = ['HASH', 'REVISION', 'TOTAL KEYS', 'TOTAL SIZE', 'VERSION'];

function cellsOf({ hash, revision, totalKey, totalSize, version }: DatabaseStatus): string[] {
  return [hash.toString(16), String(revision), String(totalKey), formatBytes(totalSize), version];
}

/**
 * For a Conclave backup: etcdctl's fields, followed by Conclave's own in JSON and fields. The hash
 * is that of `endpoint hashkv`.
 */
export function statusLines(info: CheckedBackup, format: StatusFormat): readonly string[] {
  const { head, end, bytes, sha256 } = info;
  const { revision, version } = head;
  const totals = { revision, totalKey: end.versions, totalSize: bytes, version };
  const more = {
    compactRevision: head.compactRevision,
    clusterId: head.clusterId,
    memberId: head.memberId,
    raftIndex: head.index,
    raftTerm: head.term,
    created: new Date(head.createdMs).toISOString(),
    sha256,
  };
  const hash = end.hash ?? 0;

  switch (format) {
    case 'json':
      return [JSON.stringify({ hash, ...totals, ...more })];
    case 'fields':
      return Object.entries({ hash, ...totals, ...more }).map(
        ([name, value]) =>
          `"${name[0]?.toUpperCase()}${name.slice(1)}" : ${typeof value === 'string' ? JSON.stringify(value) : value}`,
      );
    default:
      return rowLines(format, HEADERS, [cellsOf({ hash, ...totals })]);
  }
}

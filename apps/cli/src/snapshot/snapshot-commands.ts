/** `conclavectl snapshot save|status|restore`, with the flags of etcdctl and etcdutl. */
import { type RestoreOptions, restoreSnapshot } from '@conclave/migration';
import { readSnapshotStatus } from '@conclave/migration/offline';
import { downloadSnapshot } from '@conclave/migration/online';
import { UsageError, orUsageError } from '../subcommand/errors.js';
import { withFileErrors } from '../subcommand/report-errors.js';
import { readConnection, settingOf } from '../connection/connection-settings.js';
import { Endpoints } from '../connection/endpoints.js';
import { CONNECTION, RESTORE } from '../flags/flag-table.js';
import { type Flags, readFlags } from '../flags/parse-flags.js';
import { newMemberLines, readRestoredMember } from './new-member-flags.js';
import { progressBar } from '../terminal/progress-bar.js';
import { STATUS_FORMATS, etcdLines, statusLines } from './status-text.js';

export const snapshotSave = withFileErrors('snapshot', async ({ args, environment, out, err }) => {
  const flags = orUsageError(readFlags(args, CONNECTION));
  const file = fileArgument(flags, 'save');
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

export const snapshotStatus = withFileErrors(
  'snapshot',
  async ({ args, environment, out, err }) => {
    const flags = orUsageError(readFlags(args, CONNECTION));
    const file = fileArgument(flags, 'status');
    const text = settingOf(flags, environment, 'write-out');
    const format = STATUS_FORMATS.find((known) => known === text);
    if (format === undefined) {
      throw new UsageError(
        `--write-out must be one of ${STATUS_FORMATS.join(', ')}, got "${text}"`,
      );
    }
    const bar = progressBar('reading', err);
    const status = await readSnapshotStatus(file, bar.show).finally(() => bar.end());
    const lines = 'head' in status ? statusLines(status, format) : etcdLines(status, format);
    for (const line of lines) out.line(line);
  },
);

export const snapshotRestore = withFileErrors('snapshot', async ({ args, out, err }) => {
  // Scripts pass the connection flags to every subcommand.
  const options = restoreOptions(orUsageError(readFlags(args, [...RESTORE, ...CONNECTION])));
  const report = await restoreSnapshot(options, progressBar('restoring', err));
  for (const line of newMemberLines('restored', report, options)) out.line(line);
});

export function restoreOptions(flags: Flags): RestoreOptions {
  const file = fileArgument(flags, 'restore');
  const member = orUsageError(readRestoredMember(flags));
  return { ...member, file, skipHashCheck: flags.bool('skip-hash-check') };
}

function fileArgument(flags: Flags, subcommand: string): string {
  const [file = '', ...more] = flags.words;
  if (file !== '' && more.length === 0) return file;
  throw new UsageError(`snapshot ${subcommand} requires exactly one FILE argument`);
}

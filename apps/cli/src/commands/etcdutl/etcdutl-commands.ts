/**
 * `hashkv FILE`, `migrate --target-version` and `defrag --data-dir`, with etcdutl's output and exit
 * codes.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { formatBytes } from '@conclave/base';
import {
  type FileHash,
  STORAGE_MINOR_MIN,
  defragmentDataDirectory,
  hashSnapshotFile,
  migrateStorage,
} from '@conclave/migration/offline';
import { withFormats } from '../../shared/command.js';
import { WRITE_OUT } from '../../shared/flags/flag-table.js';
import { numberOf, readEtcdctlFlags } from '../../shared/flags/parse-flags.js';
import { withSeekablePath } from '../../shared/input/file-argument.js';
import { type OutputFormat, formatsExcept, readFormat } from '../../shared/print/printer.js';
import { rowLines } from '../../shared/print/table.js';
import {
  ArgumentError,
  EXIT_ERROR,
  ExitError,
  failureText,
  withEtcdctlErrors,
} from '../../shared/subcommand/errors.js';
import { unusedHandler } from '../../shared/subcommand/unused-arguments.js';
import type { Output } from '../../shared/terminal/output.js';
import { progressBar } from '../../shared/terminal/progress-bar.js';
import { FILE_HASH, MIGRATE_STORAGE } from './flags.js';

const HASH_FORMATS = formatsExcept('protobuf');

export const runFileHash = withFormats(
  HASH_FORMATS,
  withEtcdctlErrors(async (call) => {
    const flags = readEtcdctlFlags(call.args, [...FILE_HASH, ...WRITE_OUT]);
    const [file, ...more] = flags.words;
    if (file === undefined || more.length > 0) {
      const count = flags.words.length;
      throw new ExitError(`accepts 1 arg(s), received ${count}`, EXIT_ERROR);
    }
    const form = readFormat(flags.text('write-out'), HASH_FORMATS);
    const bar = progressBar('reading', call.err);
    const revision = numberOf(flags, 'rev');
    const hash = await withSeekablePath(file, (path) =>
      hashSnapshotFile(path, revision, bar.show).finally(() => bar.end()),
    );
    for (const line of hashLines(hash, form)) call.out.line(line);
    call.out.flush();
  }),
);

function hashLines(found: FileHash, form: OutputFormat): readonly string[] {
  const { hash, hashRevision, compactRevision } = found;
  const cells = [hash, hashRevision, compactRevision].map(String);
  switch (form) {
    case 'json':
      return [JSON.stringify({ hash, hashRevision, compactRevision })];
    case 'fields':
      return [
        `"Hash" : ${hash}`,
        `"Hash revision" : ${hashRevision}`,
        `"Compact revision" : ${compactRevision}`,
      ];
    default:
      return rowLines(form, ['HASH', 'HASH REVISION', 'COMPACT REVISION'], [cells]);
  }
}

/** `migrate --target-version`. */
export const runStorageMigration = withEtcdctlErrors(async (call) => {
  const flags = readEtcdctlFlags(call.args, MIGRATE_STORAGE);
  unusedHandler(call)(flags.words, 'To name the directory, use --data-dir.');
  const missing = (['data-dir', 'target-version'] as const).filter((name) => !flags.isSet(name));
  if (missing.length > 0) {
    const names = missing.map((name) => JSON.stringify(name)).join(', ');
    throw new ExitError(`required flag(s) ${names} not set`, EXIT_ERROR);
  }
  const dataDir = flags.text('data-dir');
  if (dataDir === '') throw new ArgumentError('--data-dir must not be empty');
  const minor = readTarget(flags.text('target-version'));
  const previous = await migrateStorage({ dataDir, minor, force: flags.bool('force') });
  call.err.print(
    previous === minor
      ? `storage version up-to-date: 3.${minor}`
      : `updated storage version: 3.${previous} to 3.${minor}`,
  );
});

/** Parses `--target-version` and returns its minor version. */
export function readTarget(version: string): number {
  const [, major, minor] = /^(\d{1,3})\.(\d{1,3})$/.exec(version) ?? [];
  if (major === undefined) {
    throw new ArgumentError(
      `wrong target version format, expected "X.Y", got ${JSON.stringify(version)}`,
    );
  }
  if (major !== '3' || Number(minor) < STORAGE_MINOR_MIN) {
    throw new ArgumentError(`target version "${version}" not supported. Minimal "3.5"`);
  }
  return Number(minor);
}

/** `defrag --data-dir`. */
export async function defragData(dataDir: string, err: Output): Promise<void> {
  if (fs.existsSync(path.join(dataDir, 'member', 'identity'))) {
    return err.print(
      `nothing to do: ${dataDir} is a Conclave data directory, and Conclave reclaims space automatically`,
    );
  }
  const bar = progressBar('defragmenting', err);
  try {
    const { file, before, after } = await defragmentDataDirectory(dataDir, bar.show).finally(() =>
      bar.end(),
    );
    err.print(`defragmented ${file} from ${formatBytes(before)} to ${formatBytes(after)}`);
  } catch (error) {
    throw new Error(`Failed to defragment etcd data[${dataDir}] (${failureText(error)})`);
  }
}

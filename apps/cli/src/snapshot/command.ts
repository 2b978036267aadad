/**
 * `conclavectl snapshot save|status|restore`: reads the command line and does it. Flags and words are those
 * of etcdctl and etcdutl.
 */
import { resolve } from 'node:path';
import { type RestoreOptions, restoreSnapshot } from '@conclave/migration';
import { readSnapshotStatus } from '@conclave/migration/offline';
import { saveSnapshot } from '@conclave/migration/online';
import { readConnection, settingOf } from '../connection.js';
import { Endpoints } from '../endpoints.js';
import { CONNECTION, RESTORE } from '../flag-table.js';
import { Output } from '../output.js';
import { type Flags, readFlags } from '../verb-flags.js';
import { madeLines, readNewMember } from './new-member-flags.js';
import { progressBar } from './progress-bar.js';
import { STATUS_FORMATS, type StatusFormat, etcdLines, statusLines } from './status.js';

const EXIT_TROUBLE = 1;
const EXIT_USAGE = 2;

/** Scripts give the flags of a connection to every command, also where nobody is asked. */
const RESTORE_SPEC = [...RESTORE, ...CONNECTION];

interface Outputs {
  readonly out: Output;
  readonly err: Output;
}

/** The exit code. */
export async function snapshotCommand(args: readonly string[], outputs: Outputs): Promise<number> {
  const [verb, ...rest] = args;
  try {
    const fault = await run(verb, rest, outputs);
    outputs.out.flush();
    if (fault === null) return 0;
    outputs.err.line(`conclavectl: ${fault}; see \`conclavectl help snapshot\``);
    return EXIT_USAGE;
  } catch (error) {
    outputs.err.line(`conclavectl: ${troubleText(error)}`);
    return EXIT_TROUBLE;
  } finally {
    outputs.err.flush();
  }
}

/** How Node words an error of the file system; rooms hand such texts on in errors of their own. */
const FILE_FAULT = /^([A-Z]+): ([^,]+), (\w+) '([^']+)'/;

/** Of the file system's errors, what could not be done with which file, and why. */
export function troubleText(error: unknown): string {
  const { message } = error as Error;
  const [, code, why, step, file] = FILE_FAULT.exec(message) ?? [];
  if (code === undefined) return message;
  const advice = code === 'ENOENT' ? '; check the path' : '';
  return `cannot ${step} ${file}: ${why}${advice}`;
}

/** A text is wrong usage. */
async function run(
  verb: string | undefined,
  args: readonly string[],
  outputs: Outputs,
): Promise<string | null> {
  switch (verb) {
    case 'save':
      return save(args, outputs);
    case 'status':
      return status(args, outputs);
    case 'restore':
      return restore(args, outputs);
    default:
      return `unknown command: snapshot ${verb ?? ''}`.trimEnd();
  }
}

async function save(args: readonly string[], { out, err }: Outputs): Promise<string | null> {
  const flags = readFlags(args, CONNECTION);
  if (typeof flags === 'string') return flags;
  const file = oneFile(flags);
  if (file === null) return 'snapshot save requires exactly one FILE argument';
  const connection = readConnection(flags, process.env);
  if (typeof connection === 'string') return connection;
  const endpoints = new Endpoints(connection);
  try {
    const say = (text: string): void => {
      err.line(text);
      err.flush();
    };
    const { version } = await saveSnapshot(file, endpoints, progressBar('saving', err), say);
    out.line(`Snapshot saved at ${file}`);
    if (version !== '') out.line(`Server version ${version}`);
    return null;
  } finally {
    endpoints.close();
  }
}

async function status(args: readonly string[], { out, err }: Outputs): Promise<string | null> {
  const flags = readFlags(args, CONNECTION);
  if (typeof flags === 'string') return flags;
  const file = oneFile(flags);
  if (file === null) return 'snapshot status requires exactly one FILE argument';
  const format = settingOf(flags, process.env, 'write-out');
  if (!STATUS_FORMATS.includes(format))
    return `--write-out must be one of ${STATUS_FORMATS.join(', ')}, got "${format}"`;
  const progress = progressBar('reading', err);
  const found = await readSnapshotStatus(file, progress.show).finally(() => progress.end());
  const lines =
    'head' in found
      ? statusLines(found, format as StatusFormat)
      : etcdLines(found, format as StatusFormat);
  for (const line of lines) out.line(line);
  return null;
}

async function restore(args: readonly string[], { out, err }: Outputs): Promise<string | null> {
  const flags = readFlags(args, RESTORE_SPEC);
  if (typeof flags === 'string') return flags;
  const options = restoreOptions(flags);
  if (typeof options === 'string') return options;
  const report = await restoreSnapshot(options, progressBar('restoring', err));
  for (const line of madeLines('restored', report, options)) out.line(line);
  return null;
}

/** A text is what is wrong. */
export function restoreOptions(flags: Flags): RestoreOptions | string {
  const file = oneFile(flags);
  if (file === null) return 'snapshot restore requires exactly one FILE argument';
  const member = readNewMember(flags);
  if (typeof member === 'string') return member;
  const walDir = flags.text('wal-dir');
  const place = walDir === '' ? {} : { walDir: resolve(walDir) };
  return { ...member, ...place, file, skipHashCheck: flags.bool('skip-hash-check') };
}

function oneFile(flags: Flags): string | null {
  const [file, ...more] = flags.words;
  return file === undefined || file === '' || more.length > 0 ? null : file;
}

/** `conclavectl migrate`: out of the files of an etcd, or live (`live.ts`). */
import { EtcdDirectoryState, makeMember, parseRelease } from '@conclave/migration';
import { MIGRATE_FILES } from '../flag-table.js';
import type { Output } from '../output.js';
import { troubleText } from '../snapshot/command.js';
import { madeLines, readNewMember } from '../snapshot/new-member-flags.js';
import { progressBar } from '../snapshot/progress-bar.js';
import { readFlags } from '../verb-flags.js';
import { migrateLive, readLiveMigration } from './live.js';

const EXIT_TROUBLE = 1;
const EXIT_USAGE = 2;

interface Outputs {
  readonly out: Output;
  readonly err: Output;
}

/** The exit code. */
export async function migrateCommand(args: readonly string[], outputs: Outputs): Promise<number> {
  const { out, err } = outputs;
  try {
    const isLive = args.some((arg) => /^--?(from|to)(=|$)|^(switch|abort)$/.test(arg));
    const fault = await (isLive ? migrateRunning : migrateFiles)(args, outputs);
    if (fault === null) return 0;
    err.line(`conclavectl: ${fault}; see \`conclavectl help migrate\``);
    return EXIT_USAGE;
  } catch (error) {
    err.line(`conclavectl: ${troubleText(error)}`);
    return EXIT_TROUBLE;
  } finally {
    out.flush();
    err.flush();
  }
}

/** A text is wrong usage. */
async function migrateRunning(
  args: readonly string[],
  { out, err }: Outputs,
): Promise<string | null> {
  const plan = readLiveMigration(args, process.env);
  if (typeof plan === 'string') return plan;
  await migrateLive(plan, out, err);
  return null;
}

/** A text is wrong usage. */
async function migrateFiles(
  args: readonly string[],
  { out, err }: Outputs,
): Promise<string | null> {
  const flags = readFlags(args, MIGRATE_FILES);
  if (typeof flags === 'string') return flags;
  if (flags.words.length > 0) return `unexpected argument "${flags.words[0]}"`;
  const dataDir = flags.text('from-data-dir');
  if (dataDir === '') return 'migrate requires --from-data-dir DIR, or --from LIST and --to LIST';
  const member = readNewMember(flags);
  if (typeof member === 'string') return member;
  const progress = progressBar('migrating', err);
  const walDir = flags.given('wal-dir') ?? null;
  const version = flags.given('etcd-version');
  const release = version === undefined ? null : parseRelease(version);
  if (version !== undefined && release === null) {
    return `--etcd-version must be a full version such as 3.5.21, got "${version}"`;
  }
  const source = { dataDir, walDir, release, searchPath: process.env['PATH'] ?? '' };
  let state: EtcdDirectoryState | undefined;
  const open = async (): Promise<EtcdDirectoryState> =>
    (state = await EtcdDirectoryState.open(source, progress));
  const report = await makeMember(member, open, progress);
  for (const line of madeLines('migrated', report, member)) out.line(line);
  for (const line of state?.notices ?? []) err.line(line);
  return null;
}

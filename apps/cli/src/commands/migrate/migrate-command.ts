/** `conclavectl migrate`: converts an etcd data directory, or runs a live migration (`live.ts`). */
import { EtcdDirectoryState, createRestoredMember, parseRelease } from '@conclave/migration';
import type { CommandCall, CommandRunner } from '../../shared/command.js';
import { newMemberLines, readNewMember } from '../../shared/flags/new-member-flags.js';
import { readFlags } from '../../shared/flags/parse-flags.js';
import { UsageError, orUsageError, withFileErrors } from '../../shared/subcommand/errors.js';
import { progressBar } from '../../shared/terminal/progress-bar.js';
import { runStorageMigration } from '../etcdutl/etcdutl-commands.js';
import { MIGRATE_FILES } from './flags.js';
import { migrateLive, readLiveMigration } from './live.js';

/** Which of three operations `migrate` performs depends on its flags. */
export const migrateCommand: CommandRunner = (call) => {
  const args = [...call.path.slice(1), ...call.args];
  const has = (pattern: RegExp): boolean => args.some((arg) => pattern.test(arg));
  if (has(/^--?target-version(=|$)/)) return runStorageMigration({ ...call, args });
  const action = has(/^--?(from|to)(=|$)|^(switch|abort)$/) ? migrateRunning : migrateFiles;
  return withFileErrors('migrate', action)({ ...call, args });
};

function migrateRunning({ args, environment, out, err }: CommandCall): Promise<void> {
  return migrateLive(orUsageError(readLiveMigration(args, environment)), out, err);
}

async function migrateFiles({ args, out, err }: CommandCall): Promise<void> {
  const flags = orUsageError(readFlags(args, MIGRATE_FILES));
  if (flags.words.length > 0) throw new UsageError(`unexpected argument "${flags.words[0]}"`);
  const dataDir = flags.text('from-data-dir');
  if (dataDir === '')
    throw new UsageError('migrate requires --from-data-dir DIR, or --from LIST and --to LIST');
  const member = orUsageError(readNewMember(flags));
  const progress = progressBar('migrating', err);
  const walDir = flags.given('wal-dir') ?? null;
  const version = flags.given('etcd-version');
  const release = version === undefined ? null : parseRelease(version);
  if (version !== undefined && release === null) {
    throw new UsageError(`--etcd-version must be a full version such as 3.5.21, got "${version}"`);
  }
  const source = { dataDir, walDir, release, searchPath: process.env['PATH'] ?? '' };
  let state: EtcdDirectoryState | undefined;
  const open = async (): Promise<EtcdDirectoryState> =>
    (state = await EtcdDirectoryState.open(source, progress));
  const report = await createRestoredMember(member, open, progress);
  for (const line of newMemberLines('migrated', report, member)) out.line(line);
  if (report.ownerWarning !== undefined) err.line(report.ownerWarning);
  for (const line of state?.notices ?? []) err.line(line);
}

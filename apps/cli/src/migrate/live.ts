/** `conclavectl migrate --from LIST --to LIST`, `migrate switch` and `migrate abort`. */
import {
  type MigrationOptions,
  RemoteCluster,
  abortMigration,
  migrate,
  switchWithoutSource,
} from '@conclave/migration/online';
import type { Environment } from '../commands/command.js';
import { describeFileError } from '../subcommand/report-errors.js';
import {
  type ConnectionSettings,
  prefixedFlags,
  readConnection,
} from '../connection/connection-settings.js';
import { Endpoints } from '../connection/endpoints.js';
import { CONNECTION, type CliFlag, MIGRATE_LIVE } from '../flags/flag-table.js';
import type { Output } from '../terminal/output.js';
import { type Flags, readFlags } from '../flags/parse-flags.js';
import { interruptedText, recoveryText } from './recovery-text.js';
import { ConsoleReporter } from './console-reporter.js';

/** How long the migration may take to stop after a signal. */
const STOP_TIMEOUT_MS = 3_000;

/** The connection flags that can also be set per cluster, with the prefix `from-` or `to-`. */
const CLUSTER_FLAGS: readonly CliFlag[] = CONNECTION.filter(
  ({ name }) => !/^(endpoints|write-out|hex|debug|keepalive-|max-request-)|discovery/.test(name),
);

const SPEC = [
  ...MIGRATE_LIVE,
  ...CLUSTER_FLAGS,
  ...['from-', 'to-'].flatMap((side) =>
    CLUSTER_FLAGS.map((flag) => ({ ...flag, name: side + flag.name })),
  ),
];

export interface LiveMigration extends Omit<MigrationOptions, 'signal'> {
  /** `migrate abort`. */
  readonly aborts: boolean;
  /** Null with `migrate abort` and `--source-lost`. */
  readonly from: ConnectionSettings | null;
  readonly to: ConnectionSettings;
}

/** Returns an error message if the arguments are invalid. */
export function readLiveMigration(
  args: readonly string[],
  environment: Environment,
): LiveMigration | string {
  const flags = readFlags(args, SPEC);
  if (typeof flags === 'string') return flags;
  const [word, ...more] = flags.words;
  const [switches, aborts] = [word === 'switch', word === 'abort'];
  if (more.length > 0 || (word !== undefined && !switches && !aborts)) {
    return `unexpected argument "${more[0] ?? word}"`;
  }
  if (aborts && (flags.isSet('from') || !flags.isSet('to'))) {
    return 'migrate abort requires --to LIST and does not accept --from';
  }
  const [stopsWrites, isLost] = [flags.bool('stop-writes'), flags.bool('source-lost')];
  if (stopsWrites && !switches) return '--stop-writes can only be used with migrate switch';
  if (isLost && !switches) return '--source-lost can only be used with migrate switch';
  if (isLost && flags.isSet('from')) return '--source-lost cannot be used with --from';
  const from = isLost || aborts ? null : readClusterFlags(flags, 'from', environment);
  if (typeof from === 'string') return from;
  const to = readClusterFlags(flags, 'to', environment);
  if (typeof to === 'string') return to;
  // A cluster always equals itself, and so a switch would report success.
  const both = to.endpoints.find((endpoint) => from?.endpoints.includes(endpoint));
  if (both !== undefined)
    return `${both} is in both --from and --to; they must be different clusters`;
  return {
    from,
    // Users are copied with their passwords, so the source's credentials also work on the target.
    to: to.login === null ? { ...to, login: from?.login ?? null } : to,
    aborts,
    switches,
    stopsWrites,
    startsOver: flags.bool('start-over'),
    tempDir: flags.given('temp-dir') ?? null,
  };
}

function readClusterFlags(
  flags: Flags,
  side: 'from' | 'to',
  environment: Environment,
): ConnectionSettings | string {
  const endpoints = flags.given(side);
  if (endpoints === undefined || endpoints === '') {
    return 'migrate requires --from LIST and --to LIST, or --from-data-dir DIR';
  }
  const connection = readConnection(prefixedFlags(flags, `${side}-`, endpoints, true), environment);
  return typeof connection === 'string'
    ? connection.replace('--endpoints', `--${side}`)
    : connection;
}

export async function migrateLive(
  { from, to, aborts, ...options }: LiveMigration,
  out: Output,
  err: Output,
): Promise<void> {
  const report = new ConsoleReporter(out, process.stderr.isTTY ? err : null);
  const log = (text: string): void => report.log(text);
  const target = new RemoteCluster('--to', new Endpoints(to), log);
  const source = from === null ? null : new RemoteCluster('--from', new Endpoints(from), log);
  const stops = new AbortController();
  const exit = (): void => {
    report.end();
    err.print(`conclavectl: ${source === null ? 'interrupted' : interruptedText(target)}`);
    process.exit(1);
  };
  let exitTimer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    stops.abort();
    // Requests to an unreachable server are retried indefinitely.
    exitTimer ??= setTimeout(exit, STOP_TIMEOUT_MS);
  };
  const SIGNALS = ['SIGINT', 'SIGTERM'] as const;
  for (const name of SIGNALS) process.once(name, stop);
  try {
    if (source === null) await (aborts ? abortMigration : switchWithoutSource)(target, report);
    else await migrate(source, target, { ...options, signal: stops.signal }, report);
  } catch (error) {
    if (source === null) throw error;
    if (stops.signal.aborted) throw new Error(interruptedText(target));
    throw new Error(describeFileError(error) + (await recoveryText(target)));
  } finally {
    clearTimeout(exitTimer);
    for (const name of SIGNALS) process.off(name, stop);
    report.end();
    for (const side of [source, target]) side?.endpoints.close();
  }
}

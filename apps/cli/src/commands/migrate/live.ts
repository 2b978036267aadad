/** `conclavectl migrate --from LIST --to LIST`, `migrate switch` and `migrate abort`. */
import {
  type MigrationOptions,
  type MigrationReporter,
  RemoteCluster,
  abortMigration,
  migrate,
  switchWithoutSource,
} from '@conclave/migration/online';
import { ImportService } from '@conclave/wire';
import type { Environment } from '../../shared/command.js';
import {
  type ConnectionSettings,
  prefixedFlags,
  readConnection,
} from '../../shared/connection/connection-settings.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import { CONNECTION, type CliFlag } from '../../shared/flags/flag-table.js';
import { type Flags, readFlags } from '../../shared/flags/parse-flags.js';
import { describeFileError } from '../../shared/subcommand/errors.js';
import type { Output } from '../../shared/terminal/output.js';
import { ProgressBar } from '../../shared/terminal/progress-bar.js';
import { MIGRATE_LIVE, SWITCH_FLAGS } from './flags.js';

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

const CHOICE_REQUIRED =
  'migrate switch requires --stop-writes or --keep-source-writable, because writes to --from after the switch are lost. ' +
  'Use --stop-writes to make --from reject them, or --keep-source-writable for a rehearsal, or if you stop all its clients';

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
  const misplaced = switches ? undefined : SWITCH_FLAGS.find((name) => flags.bool(name));
  if (misplaced !== undefined) return `--${misplaced} can only be used with migrate switch`;
  const [stopsWrites, isLost] = [flags.bool('stop-writes'), flags.bool('source-lost')];
  const staysWritable = flags.bool('keep-source-writable');
  if (stopsWrites && staysWritable)
    return '--stop-writes cannot be used with --keep-source-writable';
  if (isLost && flags.isSet('from')) return '--source-lost cannot be used with --from';
  const from = isLost || aborts ? null : readClusterFlags(flags, 'from', environment);
  if (typeof from === 'string') return from;
  const to = readClusterFlags(flags, 'to', environment);
  if (typeof to === 'string') return to;
  // A cluster always equals itself, and so a switch would report success.
  const both = to.endpoints.find((endpoint) => from?.endpoints.includes(endpoint));
  if (both !== undefined)
    return `${both} is in both --from and --to; they must be different clusters`;
  if (switches && !isLost && !stopsWrites && !staysWritable) return CHOICE_REQUIRED;
  return {
    from,
    // Users are copied with their passwords, so the source's credentials also work on the target.
    to: to.login === null ? { ...to, login: from?.login ?? null } : to,
    aborts,
    switches,
    stopsWrites,
    skipsV2Keys: flags.bool('skip-v2-keys'),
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
    const all = { ...options, signal: stops.signal };
    if (source !== null) await migrate(source, target, all, report);
    else if (aborts) await abortMigration(target, all, report);
    else await switchWithoutSource(target, report);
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

// Advice after a live migration has failed or was interrupted. The target rejects writes until the
// migration is completed or aborted, so every failure names both options.

/** The target may be the reason for the failure, so it gets one short attempt. */
const STATE_TIMEOUT_MS = 2_000;

export function interruptedText(target: RemoteCluster): string {
  return `interrupted\n${commandsText(target, 'run the same command again')}`;
}

/** Lines to append to an error; empty if the target is unreachable or has no migration. */
export async function recoveryText(target: RemoteCluster): Promise<string> {
  const state = await target.endpoints
    .request(ImportService.state, {}, { timeoutMs: STATE_TIMEOUT_MS })
    .catch(() => null);
  if (state === null || state.id === '') return '';
  const rejected = state.copying ? 'reads and writes' : 'writes';
  return (
    `\nThe migration is incomplete, and --to rejects ${rejected}.\n` +
    commandsText(target, 'fix the cause and run the same command again')
  );
}

function commandsText(target: RemoteCluster, resume: string): string {
  return (
    `To resume the migration, ${resume}.\n` +
    `To abandon it, run: conclavectl migrate abort --to ${target.endpoints.urls.join(',')}`
  );
}

// Prints the messages of a live migration and, on a terminal, a status line with the replication
// lag.

/** The number of samples over which the rate is averaged. */
const SAMPLES_MAX = 10;

interface Sample {
  readonly ms: number;
  readonly sourceRevision: number;
  readonly targetRevision: number;
}

export class ConsoleReporter implements MigrationReporter {
  readonly #out: Output;
  /** Null if standard error is not a terminal. */
  readonly #terminal: Output | null;
  #samples: Sample[] = [];
  #drawn = false;

  constructor(out: Output, terminal: Output | null) {
    this.#out = out;
    this.#terminal = terminal;
  }

  bar(label: string): ProgressBar {
    this.end();
    return new ProgressBar(label, this.#terminal);
  }

  log(text: string): void {
    this.end();
    this.#out.print(text);
  }

  lag(targetRevision: number, sourceRevision: number): void {
    if (this.#terminal === null) return;
    const ms = performance.now();
    const behind = Math.max(0, sourceRevision - targetRevision);
    // The time lag is the age of the first sample in which the source was ahead of the target's
    // current revision.
    const since = this.#samples.find((sample) => sample.sourceRevision > targetRevision);
    const late = behind === 0 ? 0 : (ms - (since?.ms ?? ms)) / 1_000;
    this.#samples.push({ ms, sourceRevision, targetRevision });
    if (this.#samples.length > 1_000) this.#samples = this.#samples.slice(-500);
    const first = this.#samples.at(-SAMPLES_MAX) ?? this.#samples[0];
    const seconds = (ms - (first?.ms ?? ms)) / 1_000;
    const rate =
      seconds > 0
        ? Math.round((targetRevision - (first?.targetRevision ?? targetRevision)) / seconds)
        : 0;
    this.#terminal
      .control('\r\x1b[K')
      .text(
        `replicated to revision ${targetRevision}, lag ${behind} (${late.toFixed(1)} s), ${rate} revisions/s`,
      );
    this.#drawn = true;
  }

  /** Ends the status line. */
  end(): void {
    if (this.#drawn) this.#terminal?.text('\n');
    this.#drawn = false;
  }
}

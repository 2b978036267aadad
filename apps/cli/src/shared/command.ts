/**
 * The definition of a subcommand: a row in the `definitions.ts` of its folder. Dispatch, help, completion and the
 * man page are all driven by these rows.
 */
import type { CliFlag } from './flags/flag-table.js';
import type { Output } from './terminal/output.js';

/** The sections of the help, in order. */
export const GROUPS = {
  keys: 'Key-value commands',
  cluster: 'Cluster maintenance commands',
  concurrency: 'Concurrency commands',
  access: 'Authentication commands',
  files: 'Backup, migration and file commands',
  insight: 'Diagnostic commands',
  utility: 'Utility commands',
} as const;

export interface Outputs {
  readonly out: Output;
  readonly err: Output;
}

/**
 * The name that the program runs under selects its messages and defaults. See
 * `docs/reference/cli.md`.
 */
export const PROGRAMS = ['conclavectl', 'etcdctl', 'etcdutl'] as const;
export type Program = (typeof PROGRAMS)[number];

export function programOf(name: string | undefined): Program | null {
  return PROGRAMS.find((known) => known === name) ?? null;
}

/** One run of the program. */
export interface Invocation extends Outputs {
  readonly args: readonly string[];
  readonly program: Program;
  readonly environment: Environment;
  /** Makes the process exit after the command, even if abandoned lookups or reads are still blocked. */
  readonly exitWithoutWaiting?: () => void;
}

/** An invocation of one subcommand. `args` has the remaining arguments, in their original order. */
export interface CommandCall extends Invocation {
  /** The name of the subcommand: `['member', 'add']`. */
  readonly path: readonly string[];
  /** The command table, for help and completion. */
  readonly commands: readonly Command[];
}

export type Environment = Readonly<Record<string, string | undefined>>;

/** Runs a subcommand and returns its exit code. */
export interface CommandRunner {
  (call: CommandCall): Promise<number>;
  /** The values of `--write-out` that it accepts, for completion. The default is `simple`. */
  readonly formats?: readonly string[];
}

export function withFormats(formats: readonly string[], run: CommandRunner): CommandRunner {
  return Object.assign(run, { formats });
}

export interface Command {
  /** The name: `member add`. */
  readonly path: string;
  /** The arguments: `NAME --peer-urls URLS`. */
  readonly usage: string;
  /** One line, without a period. */
  readonly summary: string;
  readonly group: keyof typeof GROUPS;
  /** Its own flags, excluding the connection flags. */
  readonly flags?: readonly CliFlag[];
  /** The names of those `flags` that only a related subcommand uses. Completion omits them. */
  readonly unusedFlags?: readonly string[];
  /** True if it also accepts the connection flags. */
  readonly connects?: boolean;
  /** The long description. Empty lines separate paragraphs. */
  readonly about?: string;
  readonly examples?: readonly string[];
  /**
   * The kinds of its positional arguments, for completion. The last one applies to all remaining
   * arguments.
   */
  readonly words?: readonly ArgumentKind[];
  /** Omits it from help and completion. */
  readonly hidden?: boolean;
  /** Imports the subcommand's code. To keep startup fast, nothing else may import it. */
  readonly load: () => Promise<CommandRunner>;
}

/** Returns a function that makes the `load` of a row from the name of one of a module's exports. */
export function loaderFor<Name extends string>(
  importModule: () => Promise<Readonly<Record<Name, unknown>>>,
): (name: Name) => Command['load'] {
  return (name) => async () => (await importModule())[name] as CommandRunner;
}

/**
 * The shell completes `file` and `dir`, a list gives the candidates themselves, and the other kinds
 * query the cluster.
 */
export type ArgumentKind =
  | 'none'
  | 'file'
  | 'dir'
  | 'key'
  | 'member'
  | 'user'
  | 'role'
  | 'quota'
  | readonly string[];

/** Rows by synopsis, such as `member add NAME`. The leading lowercase words are the path. */
type Rows = Readonly<Record<string, Omit<Command, 'path' | 'usage' | 'group'> & Partial<Command>>>;

/** Returns the subcommands of `rows`. A row may override `group`. */
export function localCommands(group: Command['group'], rows: Rows): readonly Command[] {
  return Object.entries(rows).map(([synopsis, row]) => {
    const [, path = '', usage = ''] = /^((?: ?[a-z_][a-z-_]*(?= |$))+) ?(.*)$/.exec(synopsis) ?? [];
    return { path, usage, group, ...row };
  });
}

/** Like `localCommands`, for subcommands that accept the connection flags. */
export function clusterCommands(group: Command['group'], rows: Rows): readonly Command[] {
  return localCommands(group, rows).map((command) => ({ connects: true, ...command }));
}

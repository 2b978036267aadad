/**
 * What a command of `conclavectl` is: a row of `command-table.ts`. Dispatch, help, completion and the
 * manual page read nothing else, so a command is added by its row.
 */
import type { CliFlag } from '../flags/flag-table.js';
import type { Output } from '../terminal/output.js';

/** Sections of the help, in their order. */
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

/** Whose words and defaults hold where two programs differ: see `docs/reference/cli.md`. */
export const PROGRAMS = ['conclavectl', 'etcdctl', 'etcdutl'] as const;
export type Program = (typeof PROGRAMS)[number];

/** Null: it is no program's name. */
export function programOf(name: string | undefined): Program | null {
  return PROGRAMS.find((known) => known === name) ?? null;
}

/** One run of the program. */
export interface Invocation extends Outputs {
  readonly args: readonly string[];
  readonly program: Program;
  readonly environment: Environment;
}

/** An invocation of one subcommand. `args` has the remaining arguments, in their original order. */
export interface Call extends Invocation {
  /** The name of the subcommand: `['member', 'add']`. */
  readonly path: readonly string[];
  /** The command table, for help and completion. */
  readonly commands: readonly Command[];
}

export type Environment = Readonly<Record<string, string | undefined>>;

/** Does a command; the exit code. */
export type Run = (call: Call) => Promise<number>;

export interface Command {
  /** Its words: `member add`. */
  readonly path: string;
  /** What stands behind them: `NAME --peer-urls URLS`. */
  readonly usage: string;
  /** One line, without a full stop. */
  readonly summary: string;
  readonly group: keyof typeof GROUPS;
  /** Its own. */
  readonly flags?: readonly CliFlag[];
  /** It also takes the flags of a connection. */
  readonly connects?: boolean;
  /** What its help says beyond the summary; an empty line parts paragraphs. */
  readonly about?: string;
  readonly examples?: readonly string[];
  /** What its words are, for completion; the last one stands for all that follow. */
  readonly words?: readonly WordKind[];
  /** Not in lists, and not completed. */
  readonly hidden?: boolean;
  /** Loads the command's code, which nothing else may load: that is why a start is quick. */
  readonly load: () => Promise<Run>;
}

/** Returns a function that makes the `load` of a row from the name of one of a module's exports. */
export function loaderFor<Name extends string>(
  importModule: () => Promise<Readonly<Record<Name, unknown>>>,
): (name: Name) => Command['load'] {
  return (name) => async () => (await importModule())[name] as Run;
}

/** `file` and `dir` are completed by the shell, the rest by asking the cluster; a list is the words themselves. */
export type WordKind =
  | 'none'
  | 'file'
  | 'dir'
  | 'key'
  | 'member'
  | 'user'
  | 'role'
  | readonly string[];

/**
 * Reads a server's settings from its command line and environment. The syntax and the error messages
 * are those of Go's flag package.
 */
import { lastValues, parseArguments } from './command-line.js';
import { type ConfigError, type ShowRequest, configError } from '../config/config-result.js';
import { type IgnoredSetting, prefixedVariables, variableName } from './ignored-settings.js';
import type { Settings } from './flag-table.js';
import { type CheckedValue, type Flag, checkValue, nearest } from './flag-values.js';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface ServerFlagTable<F extends Flag = Flag> {
  readonly program: string;
  readonly flags: readonly F[];
  /** Prefixes of environment variables. The first takes precedence, and must also sort first. */
  readonly envPrefixes: readonly string[];
  /**
   * Follow etcd's rules: it is an error to set both a flag and its variable, an empty variable is
   * ignored, and `--b false` is not accepted. Otherwise a flag overrides its variable.
   */
  readonly followsEtcd?: boolean;
  /** Current names by deprecated name. */
  readonly aliases?: ReadonlyMap<string, string>;
  /** Flags that are accepted with a warning and have no effect. */
  readonly obsolete?: ReadonlyMap<string, 'bool' | 'value'>;
  /** Variables that have one of the prefixes but are not flags. */
  readonly otherVariables?: readonly string[];
}

export type SettingsResult =
  | {
      readonly type: 'read';
      readonly settings: Settings;
      readonly warnings: readonly string[];
      /** The input that is not part of `settings`, for `droppedSecuritySettings`. */
      readonly ignored: readonly IgnoredSetting[];
    }
  | ShowRequest
  | ConfigError;

const ACTIONS: ReadonlyMap<string, ShowRequest['what']> = new Map([
  ['version', 'version'],
  ['help', 'help'],
  ['h', 'help'],
  ['help-all', 'help-all'],
]);

const CARRIAGE_RETURN: CheckedValue = {
  ok: false,
  reason:
    'the value ends with a carriage return; convert the environment file to Unix (LF) line endings',
};

/** Unlike a shell, systemd and `docker run --env-file` recognize `#` only at the start of a line. */
const HAS_COMMENT =
  'contains a comment (" #"); in an environment file, move it to a line of its own';

export function readServerSettings(
  table: ServerFlagTable,
  args: readonly string[],
  env: Environment,
): SettingsResult {
  const parsed = parseServerArguments(table, args);
  const settings = lastValues(parsed);
  // Parsing stops at an error or a positional argument, so an action that was seen preceded them.
  const request = showRequest([...settings.keys()]);
  if (request !== null) return request;
  if (parsed.error !== null) return configError(parsed.error);
  const [word] = parsed.words;
  if (word !== undefined) {
    const [last = ''] = args.slice(0, args.lastIndexOf(word)).slice(-2).flatMap(secretFlagName);
    const what = last === '' ? `'${word}'` : `the argument after the value of ${last}`;
    return configError(`${what} is not a valid flag. See '${table.program} --help'.`, 1);
  }
  const obsolete = [...settings.keys()].filter((name) => table.obsolete?.has(name));
  for (const name of obsolete) settings.delete(name);
  const warnings = obsolete.map((name) => obsoleteFlagWarning(`--${name}`));
  const error = addVariables(table, env, settings, warnings);
  if (error !== null) return configError(error, table.followsEtcd ? 1 : 2);
  return { type: 'read', settings, warnings, ignored: unknownVariables(table, env) };
}

function unknownVariables(table: ServerFlagTable, env: Environment): IgnoredSetting[] {
  return prefixedVariables(env, table.envPrefixes, table.flags).flatMap(
    ({ variable, name, value }) => {
      const prefix = table.envPrefixes.find((one) => variable.startsWith(one));
      if (prefix !== undefined && findFlag(table, name) !== undefined) return [];
      const refusal = (flag: string): string => {
        const meant = variableName(prefix ?? table.envPrefixes[0] ?? '', flag);
        const remedy = findFlag(table, flag)
          ? `set ${meant} instead`
          : `set --${flag} on the members`;
        const form = flag.endsWith('-file') ? ', to the path of a file' : '';
        return `${variable} is not a setting of ${table.program}, and would protect nothing; ${remedy}${form}, or remove the variable`;
      };
      return [{ name, value, refusal }];
    },
  );
}

/** A stray argument after such a flag may be the password, or a part of it. */
function secretFlagName(arg: string): string[] {
  return /^--?[a-z-]*(?:user|password|tokens?)(?==|$)/.exec(arg) ?? [];
}

/** Returns the request of the first flag in `names` that prints a text, such as `help`, or null. */
export function showRequest(names: readonly string[]): ShowRequest | null {
  const [what] = names.flatMap((name) => ACTIONS.get(name) ?? []);
  return what === undefined ? null : { type: 'show', what };
}

/** Looks up a flag by its current or deprecated name. */
export function findFlag(table: ServerFlagTable, name: string): Flag | undefined {
  const current = table.aliases?.get(name) ?? name;
  return table.flags.find((flag) => flag.name === current);
}

function parseServerArguments(table: ServerFlagTable, args: readonly string[]) {
  return parseArguments<Flag>(args, {
    find: (name) => {
      const kind = ACTIONS.has(name) ? 'bool' : table.obsolete?.get(name);
      if (kind === undefined) return findFlag(table, name);
      return { name, type: kind === 'bool' ? 'bool' : 'string', fallback: '', help: '' };
    },
    check: (flag, value, name) => {
      if (ACTIONS.has(name)) return { ok: true, value };
      const checked = checkValue(flag, value);
      if (checked.ok) return checked;
      return { ok: false, reason: invalidValueMessage(flag, name, value, checked.reason) };
    },
    unknown: (name) => {
      const names = [...table.flags.map((flag) => flag.name), ...(table.aliases?.keys() ?? [])];
      const meant = nearest(name, names);
      const dashes = table.followsEtcd ? '--' : '-';
      const hint = meant === null ? '' : ` (did you mean ${dashes}${meant}?)`;
      return `flag provided but not defined: -${name}${hint}`;
    },
    missingValue: (_flag, name) => `flag needs an argument: -${name}`,
    separateBooleans: !table.followsEtcd,
    stopsAtWord: true,
  });
}

/** Adds the environment to `settings`, which holds the command line. Returns the first error. */
function addVariables(
  table: ServerFlagTable,
  env: Environment,
  settings: Map<string, string>,
  warnings: string[],
): string | null {
  const { envPrefixes, followsEtcd = false } = table;
  const fromArguments = new Set(settings.keys());
  for (const variable of followsEtcd ? Object.keys(env).sort() : Object.keys(env)) {
    const value = env[variable];
    const prefix = envPrefixes.find((candidate) => variable.startsWith(candidate));
    if (value === undefined || prefix === undefined) continue;
    if (table.otherVariables?.includes(variable)) continue;
    const name = variable.slice(prefix.length).toLowerCase().replaceAll('_', '-');
    const flag = findFlag(table, name);
    if (flag === undefined) {
      const unknown = `unrecognized environment variable ${variable}`;
      warnings.push(table.obsolete?.has(name) ? obsoleteFlagWarning(variable) : unknown);
      continue;
    }
    if (fromArguments.has(flag.name)) {
      if (!followsEtcd) continue;
      return (
        `conflicting environment variable "${variable}" is shadowed by corresponding ` +
        'command-line flag (either unset environment variable or disable flag)'
      );
    }
    if (prefix !== envPrefixes[0] && settings.has(flag.name)) continue;
    // A shell keeps the carriage returns of an environment file that was written on Windows.
    const hasCarriageReturn = followsEtcd && flag.type === 'string' && value.endsWith('\r');
    const checked = hasCarriageReturn ? CARRIAGE_RETURN : checkValue(flag, value);
    // Compose files and Helm charts pass an unset option as an empty variable.
    if (value === '' && (followsEtcd || !checked.ok)) continue;
    // The warning omits the value, which may be a password.
    const comment = /\s#/.test(value) ? `the value of ${variable} ${HAS_COMMENT}` : null;
    if (!checked.ok) {
      const error = `invalid value ${JSON.stringify(value)} for ${variable}: ${checked.reason}`;
      return comment === null ? error : `${error}; ${comment}`;
    }
    if (comment !== null) {
      warnings.push(
        `${comment}. The comment is part of the value in use, so if it names a directory, rename that too`,
      );
    }
    settings.set(flag.name, checked.value);
  }
  return null;
}

/** `name` is the flag, variable or key as the user wrote it. */
export function obsoleteFlagWarning(name: string): string {
  return `${name} has no effect: the flag was removed from etcd`;
}

/** `name` is the flag as the user wrote it, without dashes. */
export function invalidValueMessage(
  flag: Flag,
  name: string,
  value: string,
  reason: string,
): string {
  return flag.type === 'bool'
    ? `invalid boolean value ${JSON.stringify(value)} for -${name}: ${reason}`
    : `invalid value ${JSON.stringify(value)} for flag -${name}: ${reason}`;
}

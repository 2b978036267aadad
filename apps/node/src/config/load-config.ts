import { readFileSync } from 'node:fs';
import {
  type FlagFault,
  flagFault,
  flagHelp,
  logFormatArgument,
  withLogFormat,
} from '@conclave/process';
import { settingsOfFile } from './config-file.js';
import { FLAG_GROUPS, type NodeFlag } from './flag-table.js';
import { validate } from './node-config.js';
import type { NodeConfig } from './node-config.js';
import { type Given, parseArguments, withEnvironment } from './parse.js';

export type LoadResult =
  | { readonly type: 'run'; readonly config: NodeConfig; readonly warnings: readonly string[] }
  | { readonly type: 'show'; readonly what: 'version' | 'help' }
  | FlagFault;

const SEE_HELP = "See 'conclave-node --help'.";

type Environment = Readonly<Record<string, string | undefined>>;

/** Flags, environment and config file, with etcd's precedence and conflicts. */
export function loadConfig(args: readonly string[], environment: Environment): LoadResult {
  const { file, rest } = takeConfigFile(args, environment);
  const given = file === null ? readFlagsAndVariables(rest, environment) : readFile(file);
  const result = finish(given);
  if (result.type !== 'fault') return result;
  const format =
    (given.type === 'read' ? given.settings.get('log-format') : undefined) ??
    logFormatArgument(args) ??
    (environment['CONCLAVE_LOG_FORMAT'] || environment['ETCD_LOG_FORMAT']);
  return withLogFormat(result, format);
}

function readFlagsAndVariables(args: readonly string[], environment: Environment): Given {
  const flags = parseArguments(args);
  return flags.type === 'read' ? withEnvironment(flags, environment) : flags;
}

/** `--config-file` makes all other flags and variables void. */
function takeConfigFile(
  args: readonly string[],
  environment: Environment,
): { file: string | null; rest: readonly string[] } {
  for (let i = 0; i < args.length; i++) {
    const match = /^--?config-file(?:=(.*))?$/.exec(args[i] as string);
    if (match) return { file: match[1] ?? args[i + 1] ?? '', rest: [] };
  }
  const named = environment['CONCLAVE_CONFIG_FILE'] ?? environment['ETCD_CONFIG_FILE'];
  return { file: named ? named : null, rest: args };
}

function readFile(file: string): Given {
  try {
    return settingsOfFile(readFileSync(file));
  } catch (error) {
    return flagFault(`cannot read the config file: ${(error as Error).message}`, 1);
  }
}

function finish(parsed: Given): LoadResult {
  if (parsed.type === 'show') return parsed;
  if (parsed.type === 'fault') {
    // etcd adds the usage, some 300 lines in which the fault is hard to find.
    const { text, exitCode } = parsed;
    return exitCode === 2 ? flagFault(`${text}\n${SEE_HELP}`) : parsed;
  }
  const result = validate(parsed.settings);
  if ('faults' in result) {
    const text = result.faults.map((fault) => `error verifying flags, ${fault}`).join('\n');
    return flagFault(`${text}\n${SEE_HELP}`, 1);
  }
  const warnings = [...parsed.warnings, ...result.warnings];
  return { type: 'run', config: result.config, warnings };
}

function meaningOf(flag: NodeFlag): string {
  const { support, help } = flag;
  if (support === 'ignored') return `No effect: ${help}.`;
  return support === 'default-only' ? `${help} Not supported yet.` : flagHelp(flag);
}

export function usage(): string {
  const lines = [
    'Usage:',
    '',
    '  conclave-node [flags]',
    '    Start a member of a Conclave cluster.',
    '',
    'Each flag can also be set with an environment variable: --data-dir is CONCLAVE_DATA_DIR or ETCD_DATA_DIR.',
    '',
  ];
  for (const [title, flags] of FLAG_GROUPS) {
    lines.push(`${title}:`);
    for (const flag of flags) {
      lines.push(`  --${flag.name} '${flag.fallback}'`, `    ${meaningOf(flag)}`);
    }
    lines.push('');
  }
  lines.push(
    '  --config-file',
    '    Path to a YAML or JSON configuration file. If set, all other flags and variables are ignored.',
  );
  lines.push('  --version', '    Print the version and exit.');
  return lines.join('\n');
}

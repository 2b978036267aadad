import { readFileSync } from 'node:fs';
import {
  type ConfigProblems,
  type ConfigResult,
  type Environment,
  type SettingsResult,
  configError,
  formatFlagHelp,
  logFormatArgument,
  readServerSettings,
  withLogFormat,
} from '@conclave/process';
import { parseConfigFile } from './config-file.js';
import { FLAG_GROUPS, FLAG_TABLE } from './flag-table.js';
import { type NodeConfig, buildConfig } from './node-config.js';

export type LoadResult = ConfigResult<NodeConfig>;

const SEE_HELP = "See 'conclave-node --help'.";

/**
 * Loads the configuration from flags and variables, or from a file, with etcd's precedence rules.
 */
export function loadConfig(args: readonly string[], environment: Environment): LoadResult {
  const file = configFilePath(args, environment);
  const given = file === null ? readServerSettings(FLAG_TABLE, args, environment) : readFile(file);
  const result = finish(given);
  if (result.type !== 'error') return result;
  const format =
    (given.type === 'read' ? given.settings.get('log-format') : undefined) ??
    logFormatArgument(args) ??
    (environment['CONCLAVE_LOG_FORMAT'] || environment['ETCD_LOG_FORMAT']);
  return withLogFormat(result, format);
}

/** If a configuration file is set, all other flags and variables are ignored. */
function configFilePath(args: readonly string[], environment: Environment): string | null {
  for (let i = 0; i < args.length; i++) {
    const match = /^--?config-file(?:=(.*))?$/.exec(args[i] as string);
    if (match) return match[1] ?? args[i + 1] ?? '';
  }
  return (environment['CONCLAVE_CONFIG_FILE'] ?? environment['ETCD_CONFIG_FILE']) || null;
}

function readFile(file: string): SettingsResult {
  try {
    return parseConfigFile(readFileSync(file));
  } catch (error) {
    return configError(`cannot read the config file: ${(error as Error).message}`, 1);
  }
}

function finish(parsed: SettingsResult): LoadResult {
  if (parsed.type === 'show') return parsed;
  if (parsed.type === 'error') {
    // etcd prints its usage here, about 300 lines in which the error is hard to find.
    const { text, exitCode } = parsed;
    return exitCode === 2 ? configError(`${text}\n${SEE_HELP}`) : parsed;
  }
  const problems: ConfigProblems = { errors: [], warnings: [...parsed.warnings] };
  const config = buildConfig(parsed.settings, problems);
  if (problems.errors.length === 0) return { type: 'run', config, warnings: problems.warnings };
  const text = problems.errors.map((error) => `error verifying flags, ${error}`).join('\n');
  return configError(`${text}\n${SEE_HELP}`, 1);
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
    lines.push(`${title}:`, ...formatFlagHelp(flags), '');
  }
  lines.push(
    '  --config-file',
    '    Path to a YAML or JSON configuration file. If set, all other flags and variables are ignored.',
  );
  lines.push('  --version', '    Print the version and exit.');
  return lines.join('\n');
}

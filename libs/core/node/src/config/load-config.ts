import {
  type ConfigProblems,
  type ConfigResult,
  type Environment,
  type FlagGroup,
  type HelpLevel,
  type IgnoredSetting,
  type ServerFlagTable,
  type ServerHelp,
  type Settings,
  type SettingsResult,
  configError,
  defineFlags,
  droppedSecuritySettings,
  findFlag,
  logFormatArgument,
  prefixedVariables,
  readServerSettings,
  serverHelp,
  showRequest,
  withLogFormat,
  withoutSecrets,
} from '@conclave/process';
import { FileTooLargeError, readSettingFile } from '@conclave/sockets';
import { holdsMember } from '@conclave/storage';
import { CONFIG_FILE_BYTES_MAX, configFileKey, parseConfigFile } from './config-file.js';
import { COMMON_FLAGS, FLAG_TABLE, flagGroups } from './flag-table.js';
import { type NodeConfig, buildConfig } from './node-config.js';

export type LoadResult<Added = object> = ConfigResult<NodeConfig & Added>;

/** What optional features add to the configuration. */
export interface OptionalConfig<Added> {
  readonly flagGroups: readonly FlagGroup[];
  /** Reads those flags, and validates the values in `config` that only a feature can interpret. */
  read(config: NodeConfig, settings: Settings, errors: string[]): Added;
}

const SEE_HELP = "See 'conclave-node --help'.";

/**
 * Loads the configuration from flags and variables, or from a file, with etcd's precedence rules.
 */
export function loadNodeConfig<Added>(
  args: readonly string[],
  environment: Environment,
  optional: OptionalConfig<Added>,
): LoadResult<Added> {
  if (args[0] === 'grpc-proxy' || args[0] === 'gateway') {
    const advice =
      "use conclave-gateway with the peer URLs of the members. See 'conclave-gateway --help'.";
    return configError(`the ${args[0]} command is not supported; ${advice}`, 1);
  }
  const given = readNodeSettings(args, environment, optional.flagGroups);
  const fromFile = given.type === 'read' ? given.settings.values() : [];
  const inputs = [...args, ...Object.values(environment), ...fromFile];
  const result = withoutSecrets(finish(given, optional), inputs);
  if (result.type !== 'error') return result;
  const format =
    (given.type === 'read' ? given.settings.get('log-format') : undefined) ??
    logFormatArgument(args) ??
    (environment['CONCLAVE_LOG_FORMAT'] || environment['ETCD_LOG_FORMAT']);
  return withLogFormat(result, format);
}

/** Returns only the settings that are given. It derives nothing, and never waits. */
export function readNodeSettings(
  args: readonly string[],
  environment: Environment,
  optional: readonly FlagGroup[],
): SettingsResult {
  const file = configFilePath(args, environment);
  const table = tableWith(optional);
  if (file === null) return readServerSettings(table, args, environment);
  const result = showRequest(args.flatMap(flagName)) ?? readFile(file, table);
  if (result.type !== 'read') return result;
  // Unlike other settings, this one applies with a file too, because ignoring it would start the member.
  const variable = environment['CONCLAVE_DRY_RUN'] || environment['ETCD_DRY_RUN'] || 'false';
  const isDryRun = [...args, `--dry-run=${variable}`].some((arg) =>
    /^--?dry-run($|=(?!(false|f|0)$))/i.test(arg),
  );
  return {
    ...result,
    settings: isDryRun ? new Map([...result.settings, ['dry-run', 'true']]) : result.settings,
    ignored: [...result.ignored, ...besideFile(table, args, environment)],
  };
}

function tableWith(optional: readonly FlagGroup[]): ServerFlagTable {
  return { ...FLAG_TABLE, flags: flagGroups(optional).flatMap(([, group]) => group) };
}

/** If a configuration file is set, all other flags and variables are ignored. */
function configFilePath(args: readonly string[], environment: Environment): string | null {
  for (let i = 0; i < args.length; i++) {
    const match = /^--?config-file(?:=(.*))?$/.exec(args[i] as string);
    if (match) return match[1] ?? args[i + 1] ?? '';
  }
  return (environment['CONCLAVE_CONFIG_FILE'] ?? environment['ETCD_CONFIG_FILE']) || null;
}

function flagName(arg: string): string[] {
  return /^--?([^=]+)/.exec(arg)?.slice(1) ?? [];
}

/** Returns the flags and variables. As in etcd, they need not be valid beside a file. */
function besideFile(
  table: ServerFlagTable,
  args: readonly string[],
  environment: Environment,
): IgnoredSetting[] {
  const flags = args.flatMap((arg, i) => {
    const [, name, inline] = /^--?([^=]+)(?:=(.*))?$/s.exec(arg) ?? [];
    if (name === undefined) return [];
    const next = args[i + 1] ?? '-';
    const isSwitch = findFlag(table, name)?.type === 'bool' || next.startsWith('-');
    return [{ variable: `--${name}`, name, value: inline ?? (isSwitch ? 'true' : next) }];
  });
  const variables = prefixedVariables(environment, table.envPrefixes, table.flags);
  return [...flags, ...variables].map(({ variable, name, value }) => ({
    name,
    value,
    refusal: (flag) =>
      `${variable} is ignored beside a config file, and would protect nothing; set ` +
      `${configFileKey(flag)} in the file, or remove ${variable}`,
  }));
}

function readFile(file: string, table: ServerFlagTable): SettingsResult {
  try {
    return parseConfigFile(readSettingFile(file, CONFIG_FILE_BYTES_MAX), table);
  } catch (error) {
    const text = `cannot read the config file: ${(error as Error).message}`;
    if (error instanceof FileTooLargeError) return configError(text, 1);
    return { ...configError(text, 1), isTransient: true };
  }
}

function finish<Added>(parsed: SettingsResult, optional: OptionalConfig<Added>): LoadResult<Added> {
  if (parsed.type === 'show') return parsed;
  if (parsed.type === 'error') {
    // etcd prints its usage here, about 300 lines in which the error is hard to find.
    const { text, exitCode } = parsed;
    return exitCode === 2 ? configError(`${text}\n${SEE_HELP}`) : parsed;
  }
  const problems: ConfigProblems = { errors: [], warnings: [...parsed.warnings] };
  const own = buildConfig(parsed.settings, problems);
  const { flags } = tableWith(optional.flagGroups);
  let authenticationRefusal: string | null = null;
  for (const { flag, refusal } of droppedSecuritySettings(flags, parsed.settings, parsed.ignored)) {
    // A root password adds nothing if authentication is enabled, which only the data shows.
    if (flag === 'root-password-file' && holdsMember(own.dataDir)) authenticationRefusal = refusal;
    else problems.errors.push(refusal);
  }
  const added = optional.read(own, parsed.settings, problems.errors);
  const config = Object.freeze({ ...own, ...added, authenticationRefusal });
  if (problems.errors.length === 0) return { type: 'run', config, warnings: problems.warnings };
  const errors = problems.errors.map((error) => `error verifying flags, ${error}`);
  return configError(`${errors.join('\n')}\n${SEE_HELP}`, 1);
}

const CONFIG_FILE = defineFlags([
  [
    'config-file',
    'string',
    '',
    'Path to a YAML or JSON configuration file. If set, all other flags and variables are ignored, and a security setting among them is an error.',
  ],
]);

export function usage(groups: readonly FlagGroup[], level: HelpLevel): string {
  const help: ServerHelp = {
    program: FLAG_TABLE.program,
    summary:
      'Start a member of a Conclave cluster. For tests, --throwaway starts one with temporary data, and prints its URL.',
    variableExample: '--data-dir is CONCLAVE_DATA_DIR or ETCD_DATA_DIR',
    common: COMMON_FLAGS,
    groups: [...groups, ['Configuration file', CONFIG_FILE]],
  };
  return serverHelp(help, level);
}

import { readFileSync } from 'node:fs';
import {
  type ConfigProblems,
  type ConfigResult,
  type Environment,
  type Flag,
  type FlagGroup,
  type HelpLevel,
  type ServerFlagTable,
  type ServerHelp,
  type Settings,
  type SettingsResult,
  checkValue,
  configError,
  defineFlags,
  findFlag,
  logFormatArgument,
  nearest,
  obsoleteFlagWarning,
  readServerSettings,
  serverHelp,
  showRequest,
  withLogFormat,
} from '@conclave/process';
import { fileText, invisibleCharacterIn } from '@conclave/base';
import { isMap, isScalar, parseAllDocuments } from 'yaml';
import {
  ALIASES,
  COMMON_FLAGS,
  DEFAULT_FLAGS,
  FLAG_TABLE,
  type NodeFlag,
  OBSOLETE,
  flagGroups,
} from './flag-table.js';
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
  const result = finish(given, optional);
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
  const table = { ...FLAG_TABLE, flags: flagGroups(optional).flatMap(([, group]) => group) };
  return file === null
    ? readServerSettings(table, args, environment)
    : (showRequest(args.flatMap(flagName)) ?? withDryRun(readFile(file, table), args));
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

/** Unlike other flags, this one applies with a file too, because ignoring it would start the member. */
function withDryRun(result: SettingsResult, args: readonly string[]): SettingsResult {
  const isSet = args.some((arg) => /^--?dry-run(=(true|t|1))?$/i.test(arg));
  if (result.type !== 'read' || !isSet) return result;
  return { ...result, settings: new Map([...result.settings, ['dry-run', 'true']]) };
}

function readFile(file: string, table: ServerFlagTable): SettingsResult {
  try {
    return parseConfigFile(readFileSync(file), table);
  } catch (error) {
    const text = `cannot read the config file: ${(error as Error).message}`;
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
  const config = Object.freeze({ ...own, ...optional.read(own, parsed.settings, problems.errors) });
  if (problems.errors.length === 0) return { type: 'run', config, warnings: problems.warnings };
  const errors = problems.errors.map((error) => `error verifying flags, ${error}`);
  return configError(`${errors.join('\n')}\n${SEE_HELP}`, 1);
}

const CONFIG_FILE = defineFlags([
  [
    'config-file',
    'string',
    '',
    'Path to a YAML or JSON configuration file. If set, all other flags and variables are ignored.',
  ],
]);

export function usage(groups: readonly FlagGroup[], level: HelpLevel): string {
  const help: ServerHelp = {
    program: FLAG_TABLE.program,
    summary: 'Start a member of a Conclave cluster.',
    variableExample: '--data-dir is CONCLAVE_DATA_DIR or ETCD_DATA_DIR',
    common: COMMON_FLAGS,
    groups: [...groups, ['Configuration file', CONFIG_FILE]],
  };
  return serverHelp(help, level);
}

/** Maps the keys in sections to flags. */
const SECTION_KEYS: ReadonlyMap<string, NodeFlag['name']> = new Map([
  ['client-transport-security.cert-file', 'cert-file'],
  ['client-transport-security.key-file', 'key-file'],
  ['client-transport-security.client-cert-file', 'client-cert-file'],
  ['client-transport-security.client-key-file', 'client-key-file'],
  ['client-transport-security.client-cert-auth', 'client-cert-auth'],
  ['client-transport-security.trusted-ca-file', 'trusted-ca-file'],
  ['client-transport-security.auto-tls', 'auto-tls'],
  ['client-transport-security.allowed-hostname', 'client-cert-allowed-hostname'],
  ['peer-transport-security.cert-file', 'peer-cert-file'],
  ['peer-transport-security.key-file', 'peer-key-file'],
  ['peer-transport-security.client-cert-file', 'peer-client-cert-file'],
  ['peer-transport-security.client-key-file', 'peer-client-key-file'],
  ['peer-transport-security.client-cert-auth', 'peer-client-cert-auth'],
  ['peer-transport-security.trusted-ca-file', 'peer-trusted-ca-file'],
  ['peer-transport-security.auto-tls', 'peer-auto-tls'],
  ['peer-transport-security.allowed-cn', 'peer-cert-allowed-cn'],
  ['peer-transport-security.allowed-hostname', 'peer-cert-allowed-hostname'],
  ['peer-transport-security.skip-client-san-verification', 'peer-skip-client-san-verification'],
  ['socket-options.reuse-port', 'socket-reuse-port'],
  ['socket-options.reuse-address', 'socket-reuse-address'],
  ['discovery-config.token', 'discovery-token'],
  ['discovery-config.client.endpoints', 'discovery-endpoints'],
  ['discovery-config.client.dial-timeout', 'discovery-dial-timeout'],
  ['discovery-config.client.request-timeout', 'discovery-request-timeout'],
  ['discovery-config.client.keepalive-time', 'discovery-keepalive-time'],
  ['discovery-config.client.keepalive-timeout', 'discovery-keepalive-timeout'],
  ['discovery-config.client.secure.cert', 'discovery-cert'],
  ['discovery-config.client.secure.key', 'discovery-key'],
  ['discovery-config.client.secure.cacert', 'discovery-cacert'],
  ['discovery-config.client.secure.insecure-transport', 'discovery-insecure-transport'],
  ['discovery-config.client.secure.insecure-skip-tls-verify', 'discovery-insecure-skip-tls-verify'],
  ['discovery-config.client.auth.username', 'discovery-user'],
  ['discovery-config.client.auth.password', 'discovery-password'],
]);

/** The booleans of YAML 1.1 other than `true` and `false`. */
const BOOLEANS: ReadonlyMap<string, string> = new Map([
  ['yes', 'true'],
  ['y', 'true'],
  ['on', 'true'],
  ['no', 'false'],
  ['n', 'false'],
  ['off', 'false'],
]);

type Mapping = Readonly<Record<string, unknown>>;

/**
 * Reads a YAML or JSON configuration file as etcd does. Keys are flag names in any letter case, and
 * some are in sections. Values may be `yes` or `on`, integers with `_`, or durations in
 * nanoseconds. etcd ignores an unknown key, so it only causes a warning.
 */
export function parseConfigFile(
  bytes: Uint8Array,
  table: ServerFlagTable = FLAG_TABLE,
): SettingsResult {
  const file = fileText(bytes);
  if (!file.ok) return fail(`cannot read the config file: ${file.reason}`);
  const warnings: string[] = [];
  const document = parseYaml(file.text, warnings);
  if (typeof document === 'string') return fail(`cannot parse the config file: ${document}`);
  if (document === null)
    return fail('the config file must contain a mapping of flag names to values');
  const settings = new Map<string, string>();
  const errors: string[] = [];
  for (const [key, value] of flattenSections(document)) {
    const name = SECTION_KEYS.get(key) ?? key;
    const flag = findFlag(table, name);
    if (flag !== undefined) {
      const problem = readValue(settings, flag, value);
      if (problem !== null) errors.push(`config file: ${key}: ${problem}`);
      const invisible = typeof value === 'string' && invisibleCharacterIn(value);
      if (invisible) warnings.push(`config file: ${key} has the invisible character ${invisible}`);
    } else if (isSection(key)) {
      if (value !== null) errors.push(`config file: ${key} must be a mapping`);
    } else if (OBSOLETE.has(name)) {
      warnings.push(`config file: ${obsoleteFlagWarning(key)}`);
    } else {
      const names = table.flags.map((one) => one.name);
      const near = nearest(key, [...names, ...ALIASES.keys(), ...SECTION_KEYS.keys()]);
      const hint = near === null ? '' : ` (did you mean ${near}?)`;
      warnings.push(`config file: unknown key ${key} is ignored${hint}`);
    }
  }
  if (errors.length > 0)
    return withLogFormat(configError(errors.join('\n'), 1), settings.get('log-format'));
  if (settings.size === 0) warnings.push('config file: no settings found; using the defaults');
  defaultAdvertiseClientUrls(settings, warnings);
  return { type: 'read', settings, warnings };
}

/**
 * On the command line, `--listen-client-urls` requires `--advertise-client-urls`. In a file, etcd
 * does not require it.
 */
function defaultAdvertiseClientUrls(settings: Map<string, string>, warnings: string[]): void {
  const name = 'advertise-client-urls';
  if (!settings.has('listen-client-urls') || settings.has(name)) return;
  const advertised = DEFAULT_FLAGS.text(name);
  settings.set(name, advertised);
  warnings.push(`config file: ${name} is not set; advertising ${advertised}`);
}

function fail(text: string): SettingsResult {
  return configError(text, 1);
}

/**
 * Parses only the first document, as etcd does. Returns an error message for invalid YAML, or null
 * if the document is not a mapping.
 */
function parseYaml(text: string, warnings: string[]): Mapping | string | null {
  const documents = parseAllDocuments(text, { merge: true, uniqueKeys: false });
  const first = documents[0];
  if (first === undefined) return {};
  const problem = first.errors[0];
  if (problem !== undefined) return (problem.message.split('\n')[0] as string).replace(/:$/, '');
  if (documents.length > 1) {
    warnings.push('config file: ignoring all YAML documents after the first');
  }
  for (const key of new Set(repeatedKeys(first.contents))) {
    warnings.push(
      `config file: ${key} is set more than once; only the last value is used, so merge them`,
    );
  }
  try {
    const value: unknown = first.toJS() ?? {};
    return isMapping(value) ? value : null;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Yields the repeated keys of a YAML node, in the form that `flattenSections` gives them. */
function* repeatedKeys(node: unknown, above = ''): Generator<string> {
  if (!isMap(node)) return;
  const seen = new Set<string>();
  for (const { key, value } of node.items) {
    // The value of the merge key `<<` is a symbol.
    if (!isScalar(key) || typeof key.value !== 'string') continue;
    const path = above + key.value.toLowerCase();
    if (seen.has(path)) yield path;
    seen.add(path);
    yield* repeatedKeys(value, `${path}.`);
  }
}

function isMapping(value: unknown): value is Mapping {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isSection(path: string): boolean {
  for (const key of SECTION_KEYS.keys()) if (key.startsWith(`${path}.`)) return true;
  return false;
}

/** Yields each lowercased key with its value. A key in a section becomes `section.key`. */
function* flattenSections(mapping: Mapping, above = ''): Generator<readonly [string, unknown]> {
  for (const [key, value] of Object.entries(mapping)) {
    const path = above + key.toLowerCase();
    if (isMapping(value) && isSection(path)) yield* flattenSections(value, `${path}.`);
    else yield [path, value];
  }
}

/**
 * Sets the flag, or returns an error message. An empty value, as in `wal-dir:`, keeps the default.
 */
function readValue(settings: Map<string, string>, flag: Flag, value: unknown): string | null {
  if (value === null) return null;
  const parts = Array.isArray(value) ? value : [value];
  if (parts.some((part) => typeof part === 'object'))
    return 'expected a scalar or a list of scalars';
  const text = asOnCommandLine(flag, parts.map(String).join(','), typeof value === 'number');
  const checked = checkValue(flag, text);
  if (!checked.ok) return `${JSON.stringify(text)}: ${checked.reason}`;
  settings.set(flag.name, checked.value);
  return null;
}

function asOnCommandLine(flag: Flag, text: string, isNumber: boolean): string {
  const digits = text.replaceAll('_', '');
  switch (flag.type) {
    case 'bool':
      return BOOLEANS.get(text.toLowerCase()) ?? text;
    case 'int':
    case 'uint':
      // This also accepts 0b101 and 1e5, which are invalid on the command line.
      return digits !== '' && Number.isInteger(Number(digits)) ? String(Number(digits)) : text;
    case 'duration':
      return isNumber || (digits !== text && /^-?\d+$/.test(digits)) ? `${digits}ns` : text;
    default:
      return text;
  }
}

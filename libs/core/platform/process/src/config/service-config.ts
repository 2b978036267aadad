/** Configuration of the gateway and the discovery service, which have no configuration file. */
import {
  type ConfigProblems,
  type ConfigResult,
  configError,
  withoutSecrets,
} from './config-result.js';
import {
  FlagReader,
  type ServerFlag,
  type Settings,
  defineSecurityFlags,
} from '../flags/flag-table.js';
import { parseWaitMs } from '../flags/flag-values.js';
import {
  type CommonFlags,
  type FlagGroup,
  type HelpLevel,
  serverHelp,
} from '../flags/help-text.js';
import {
  type IgnoredSetting,
  droppedSecuritySettings,
  prefixedVariables,
  variableName,
} from '../flags/ignored-settings.js';
import { PEER_TLS_FLAGS } from './tls-flags.js';
import { logFormatArgument, withLogFormat } from './log-flags.js';
import {
  type Environment,
  type ServerFlagTable,
  invalidValueMessage,
  readServerSettings,
} from '../flags/server-settings.js';

export interface ServiceDefinition<F extends ServerFlag, Config> extends ServerFlagTable<F> {
  /** One sentence for `--help`. */
  readonly summary: string;
  /** All of `flags`, for `--help-all`. */
  readonly groups: readonly FlagGroup[];
  readonly common: CommonFlags<F['name']>;
  /** Builds and validates the configuration. The result is discarded if it reports an error. */
  build(read: FlagReader<F>, problems: ConfigProblems): Config;
}

/** Security settings that an operator may expect of every server, but that only members have. */
const MEMBER_FLAGS = defineSecurityFlags([
  ...PEER_TLS_FLAGS,
  ['root-password-file', 'string', '', ''],
]);

export function serviceUsage<F extends ServerFlag>(
  service: ServiceDefinition<F, unknown>,
  level: HelpLevel,
): string {
  const variableExample = `--log-level is ${service.envPrefixes[0]}LOG_LEVEL`;
  return serverHelp({ ...service, variableExample }, level);
}

export function loadServiceConfig<F extends ServerFlag, Config>(
  service: ServiceDefinition<F, Config>,
  args: readonly string[],
  env: Environment,
): ConfigResult<Config> {
  const result = withoutSecrets(load(service, args, env), [...args, ...Object.values(env)]);
  if (result.type !== 'error') return result;
  const format = logFormatArgument(args) ?? env[`${service.envPrefixes[0]}LOG_FORMAT`];
  return withLogFormat(result, format);
}

function load<F extends ServerFlag, Config>(
  service: ServiceDefinition<F, Config>,
  args: readonly string[],
  env: Environment,
): ConfigResult<Config> {
  const given = readServerSettings(service, args, env);
  if (given.type !== 'read') return given;
  for (const [name, value] of given.settings) {
    const flag = service.flags.find((candidate) => candidate.name === name);
    if (flag?.type !== 'duration' || parseWaitMs(value) !== null) continue;
    return configError(invalidValueMessage(flag, name, value, 'the duration must not be negative'));
  }
  const ignored = [...given.ignored, ...memberVariables(service, given.settings, env)];
  const dropped = droppedSecuritySettings(
    [...service.flags, ...MEMBER_FLAGS],
    given.settings,
    ignored,
  );
  const errors = dropped.map(({ refusal }) => refusal);
  const problems: ConfigProblems = { errors, warnings: [...given.warnings] };
  const config = service.build(new FlagReader(service.flags, given.settings), problems);
  if (problems.errors.length > 0) return configError(problems.errors.join('; '), 1);
  return { type: 'run', config: Object.freeze(config), warnings: problems.warnings };
}

/** Returns the variables with a member's prefix whose flag this service has, but was not given. */
function memberVariables(
  { program, flags, envPrefixes: [prefix = ''] }: ServerFlagTable,
  settings: Settings,
  env: Environment,
): IgnoredSetting[] {
  // A shared variable is meant for the members, but a gateway must not admit the clients that they reject.
  const isShared = sharesEnvironment(env);
  const isRelay = flags.some((flag) => flag.name === 'endpoints');
  return prefixedVariables(env, ['CONCLAVE_', 'ETCD_'], flags)
    .filter(({ name }) => flags.some((flag) => flag.name === name) && !settings.has(name))
    .filter(({ name }) => !isShared || (isRelay && /^(client-|trusted-ca-)/.test(name)))
    .map(({ variable, name, value }) => ({
      name,
      value,
      refusal: () =>
        `${variable} is a member's variable, and would not protect ${program}; set ` +
        `${variableName(prefix, name)} to the value for this server, or remove the variable`,
    }));
}

/** Reports whether Conclave's Compose files, which pass the same `.env` to every server, started this one. */
function sharesEnvironment(env: Environment): boolean {
  if (env['STACK_SHARED_ENV'] === 'true') return true;
  // The files of release 0.7.0 lack that marker. They set a health check, and clear the backup's credentials.
  const hasCheck = env['HEALTH_URL'] === 'http://127.0.0.1:2381/health' || 'HEALTH_PORT' in env;
  return hasCheck && env['AWS_SECRET_ACCESS_KEY'] === '' && env['AWS_SESSION_TOKEN'] === '';
}

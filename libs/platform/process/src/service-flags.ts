/**
 * Command line and environment of a small service (gateway, discovery), read by a table of its flags; a
 * flag wins over its variable. What the values mean together is the service's affair.
 */
import { type FlagFault, flagFault, invalidValue, readArguments } from './arguments.js';
import { FlagReader } from './flag-reader.js';
import { type Flag, checkValue, flagHelp, nearest, parseWaitMs } from './flag-values.js';
import { logFormatArgument, withLogFormat } from './log-flags.js';
import type { Loaded } from './process-life.js';

/** A program and its flags; the environment has each as `<envPrefix><NAME>`. */
export interface ServiceFlags {
  readonly program: string;
  /** One sentence for `--help`. */
  readonly summary: string;
  readonly envPrefix: string;
  readonly flags: readonly Flag[];
}

type ServiceFlagsRead =
  | { readonly type: 'read'; readonly read: FlagReader; readonly warnings: readonly string[] }
  | { readonly type: 'show'; readonly what: 'version' | 'help' }
  | FlagFault;

type Environment = Readonly<Record<string, string | undefined>>;

/** The answer to `--help`. */
export function serviceUsage({ program, summary, envPrefix, flags }: ServiceFlags): string {
  const rows = flags.map((f) => `  --${f.name} '${f.fallback}'\n    ${flagHelp(f)}`);
  const variables = `Each flag can also be set with an environment variable: --log-level is ${envPrefix}LOG_LEVEL.`;
  return ['Usage:', '', `  ${program} [flags]`, `    ${summary}`, '', variables, '', ...rows].join(
    '\n',
  );
}

/** Parses flags and environment variables, then calls `build` to validate them together. */
export function loadServiceConfig<Config>(
  service: ServiceFlags,
  args: readonly string[],
  env: Environment,
  build: (read: FlagReader, warnings: readonly string[]) => Loaded<Config>,
): Loaded<Config> {
  const given = readServiceFlags(service, args, env);
  const loaded = given.type === 'read' ? build(given.read, given.warnings) : given;
  if (loaded.type !== 'fault') return loaded;
  return withLogFormat(loaded, logFormatArgument(args) ?? env[`${service.envPrefix}LOG_FORMAT`]);
}

function readServiceFlags(
  service: ServiceFlags,
  args: readonly string[],
  env: Environment,
): ServiceFlagsRead {
  const flags = new Map(service.flags.map((flag) => [flag.name, flag]));
  const given = readArguments(args, {
    program: service.program,
    find: (name) => flags.get(name),
    meant: (name) => {
      const near = nearest(name, flags.keys());
      return near === null ? null : `-${near}`;
    },
    takesBooleanWords: true,
  });
  if (given.type !== 'read') return given;
  const settings = new Map(given.settings);
  const warnings: string[] = [];
  for (const [variable, value] of Object.entries(env)) {
    if (!variable.startsWith(service.envPrefix) || value === undefined) continue;
    const name = variable.slice(service.envPrefix.length).toLowerCase().replaceAll('_', '-');
    const flag = flags.get(name);
    if (flag === undefined) warnings.push(`unrecognized environment variable ${variable}`);
    else if (!given.settings.has(name)) {
      const checked = checkValue(flag, value);
      if (checked.ok) settings.set(name, checked.value);
      // Compose files and Helm charts pass an unset option as an empty variable.
      else if (value !== '') {
        return flagFault(
          `invalid value ${JSON.stringify(value)} for ${variable}: ${checked.reason}`,
        );
      }
    }
  }
  for (const [name, value] of settings) {
    const flag = flags.get(name) as Flag;
    if (flag.type !== 'duration' || parseWaitMs(value) !== null) continue;
    return flagFault(invalidValue(flag, name, value, 'the duration must not be negative'));
  }
  return { type: 'read', read: new FlagReader(service.flags, settings), warnings };
}

/** The outcomes of loading a server's configuration. */
import { hideSecrets } from '@conclave/base';

/** Collects the problems in a configuration, so that all of them are reported at once. */
export interface ConfigProblems {
  readonly errors: string[];
  readonly warnings: string[];
}

export interface ConfigError {
  readonly type: 'error';
  readonly text: string;
  /** As in etcd: 2 if a flag cannot be parsed, and 1 if the configuration is invalid. */
  readonly exitCode: 1 | 2;
  /** Set if a later start may succeed with the same settings, for example once a file exists. */
  readonly isTransient?: true;
  /** Set if the user explicitly selected JSON logs. Otherwise the error is printed as plain text. */
  readonly logFormat?: 'json';
}

/** The user passed `--version`, `--help` or `--help-all`. */
export interface ShowRequest {
  readonly type: 'show';
  readonly what: 'version' | 'help' | 'help-all';
}

export type ConfigResult<Config> =
  | { readonly type: 'run'; readonly config: Config; readonly warnings: readonly string[] }
  | ShowRequest
  | ConfigError;

export function configError(text: string, exitCode: 1 | 2 = 2): ConfigError {
  return { type: 'error', text, exitCode };
}

/** Removes the credentials in `inputs`, the arguments and values, from the error or the warnings. */
export function withoutSecrets<Config>(
  result: ConfigResult<Config>,
  inputs: readonly (string | undefined)[],
): ConfigResult<Config> {
  const values = inputs.filter((input) => input !== undefined);
  if (result.type === 'show') return result;
  if (result.type === 'error') return { ...result, text: hideSecrets(result.text, values) };
  return { ...result, warnings: result.warnings.map((warning) => hideSecrets(warning, values)) };
}

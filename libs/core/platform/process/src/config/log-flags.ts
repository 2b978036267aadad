/** The logging flags of every server. */
import type { LogLevel } from '@conclave/base';
import { LOG_ROTATION_DEFAULT, type LogRotation, resolveLogRotation } from '@conclave/telemetry';
import type { ConfigError } from './config-result.js';
import type { FlagSubset, FlagsOf } from '../flags/flag-table.js';

export interface LogConfig {
  readonly logLevel: LogLevel;
  readonly logFormat: 'json' | 'console';
  readonly logOutputs: readonly string[];
  /** Null if rotation is disabled. */
  readonly logRotation: LogRotation | null;
}

/** `levels` lists the accepted values of `--log-level`. */
export function logFlags(levels = ['debug', 'info', 'warn', 'error', 'panic', 'fatal']) {
  return [
    ['log-level', 'enum', 'info', 'Minimum level of the messages to log.', { values: levels }],
    ['log-format', 'enum', 'json', 'Log format.', { values: ['json', 'console'] }],
    [
      'log-outputs',
      'list',
      'default',
      'Comma-separated log destinations: stdout, stderr, systemd/journal or file paths. ' +
        '"default" means stderr.',
    ],
    [
      'enable-log-rotation',
      'bool',
      false,
      'Rotate the log file. --log-outputs must contain exactly one file path.',
    ],
    [
      'log-rotation-config-json',
      'string',
      LOG_ROTATION_DEFAULT,
      'Log rotation settings as JSON: maxsize (megabytes per file), maxage (days to retain) and ' +
        'maxbackups (files to retain). A maxage or maxbackups of 0 means no limit.',
    ],
  ] as const;
}

/**
 * Returns the value of `--log-format` on a command line that may be invalid. The normal parser stops at the first
 * error, which can precede the flag.
 */
export function logFormatArgument(args: readonly string[]): string | undefined {
  let format: string | undefined;
  for (const [i, arg] of args.entries()) {
    const match = /^--?log-format(?:=(.*))?$/.exec(arg);
    if (match !== null) format = match[1] ?? args[i + 1];
  }
  return format;
}

/** Marks a configuration error to be printed as a JSON log line if `format` is `json`. */
export function withLogFormat(error: ConfigError, format: string | undefined): ConfigError {
  return format === 'json' ? { ...error, logFormat: format } : error;
}

export function readLogConfig(
  read: FlagSubset<FlagsOf<ReturnType<typeof logFlags>>>,
  errors: string[],
): LogConfig {
  const level = read.text('log-level');
  const outputs = read.list('log-outputs');
  const rotation = {
    isOn: read.bool('enable-log-rotation'),
    json: read.text('log-rotation-config-json'),
    outputs,
  };
  return {
    // These are zap's two levels between error and fatal.
    logLevel: level === 'dpanic' || level === 'panic' ? 'fatal' : (level as LogLevel),
    logFormat: read.text('log-format') as 'json' | 'console',
    logOutputs: outputs,
    logRotation: resolveLogRotation(rotation, errors),
  };
}

/** The common part of the subcommands that use a cluster and that etcdctl does not have. */
import { EMPTY_BYTES, encodeUtf8, prefixRangeEnd } from '@conclave/base';
import { type CommandCall, type CommandRunner, withFormats } from '../command.js';
import {
  type ConnectionSettings,
  readConnection,
  settingOf,
} from '../connection/connection-settings.js';
import { Endpoints } from '../connection/endpoints.js';
import { CONNECTION, type CliFlag } from '../flags/flag-table.js';
import { type Flags, readFlags } from '../flags/parse-flags.js';
import { type Colours, coloursFor } from '../terminal/output.js';
import { UsageError, formatAdvice, orUsageError, withEtcdctlErrors } from './errors.js';
import { ALL_KEYS, type KeyRange } from './key-selection.js';

export interface NativeContext extends CommandCall {
  readonly flags: Flags;
  readonly connection: ConnectionSettings;
  /** Connects on its first request. */
  readonly endpoints: Endpoints;
  /** The value of `--write-out`. */
  readonly format: string;
  readonly isJson: boolean;
  /** For standard output. */
  readonly colours: Colours;
}

interface NativeOptions {
  /** The exit code for every error. */
  readonly failureCode?: number;
  /** The accepted values of `--write-out`. */
  readonly formats?: readonly string[];
}

/** `run` resolves with the exit code, or with nothing for 0. */
export function nativeCommand(
  ownFlags: readonly CliFlag[],
  run: (context: NativeContext) => Promise<number | void>,
  { failureCode, formats = ['simple', 'json'] }: NativeOptions = {},
): CommandRunner {
  const runner = withEtcdctlErrors(async (call) => {
    const flags = orUsageError(readFlags(call.args, [...CONNECTION, ...ownFlags]));
    const connection = orUsageError(readConnection(flags, call.environment));
    const format = settingOf(flags, call.environment, 'write-out');
    if (!formats.includes(format)) throw new UsageError(formatAdvice(formats, format));
    const endpoints = new Endpoints(connection);
    const colours = coloursFor(process.stdout.isTTY, call.environment);
    const isJson = format === 'json';
    const context = { ...call, flags, connection, endpoints, colours, format, isJson };
    return run(context).finally(() => endpoints.close());
  }, failureCode);
  return withFormats(formats, runner);
}

/** Parses `KEY`, `KEY --prefix`, or no argument for all keys. */
export function readKeyRange(flags: Flags): KeyRange {
  const [word, more] = flags.words;
  if (more !== undefined) throw new UsageError(`unexpected argument: ${more}`);
  if (word === undefined || (word === '' && flags.bool('prefix'))) return ALL_KEYS;
  if (word === '') throw new UsageError('KEY must not be empty');
  const key = encodeUtf8(word);
  return { key, rangeEnd: flags.bool('prefix') ? prefixRangeEnd(key) : EMPTY_BYTES };
}

export function readSingleKey({ flags, path }: NativeContext): Uint8Array {
  const [word = '', more] = flags.words;
  if (word !== '' && more === undefined) return encodeUtf8(word);
  throw new UsageError(`${path.join(' ')} requires exactly one KEY argument`);
}

/** Parses a value of `--rev`. Returns 0, the current revision, if there is none. */
export function readRevision(text: string | undefined): number {
  if (text === undefined) return 0;
  const revision = /^\d{1,16}$/.test(text) ? Number(text) : 0;
  if (revision > 0 && Number.isSafeInteger(revision)) return revision;
  throw new UsageError(`--rev must be a positive integer, got ${text}`);
}

/** What commands that etcdctl does not have read of a line alike: the cluster, keys, the form of output. */
import { EMPTY_BYTES, encodeUtf8, prefixRangeEnd } from '@conclave/base';
import type { CommandFault } from '../command-fault.js';
import { EXIT_USAGE } from '../commands/usage-fault.js';
import { type Connection, type Environment, readConnection, settingOf } from '../connection.js';
import { CONNECTION, type CliFlag } from '../flag-table.js';
import { type Flags, readFlags } from '../verb-flags.js';

export interface OwnLine {
  readonly flags: Flags;
  readonly connection: Connection;
  readonly isJson: boolean;
}

/** Keys as a request names them. */
export interface KeyRange {
  readonly key: Uint8Array;
  /** Empty: the one key. */
  readonly rangeEnd: Uint8Array;
}

const ZERO = Uint8Array.of(0);
export const ALL_KEYS: KeyRange = { key: ZERO, rangeEnd: ZERO };

export function usageFault(text: string, exitCode = EXIT_USAGE): CommandFault {
  return { type: 'etcdctl-fault', text, exitCode };
}

/** `args`: the name of the command first. */
export function readOwnLine(
  args: readonly string[],
  environment: Environment,
  own: readonly CliFlag[],
): OwnLine | string {
  const flags = readFlags(args.slice(1), [...CONNECTION, ...own]);
  if (typeof flags === 'string') return flags;
  const connection = readConnection(flags, environment);
  if (typeof connection === 'string') return connection;
  const format = settingOf(flags, environment, 'write-out');
  if (format !== 'simple' && format !== 'json') {
    return `--write-out must be simple or json for this command, got ${format}`;
  }
  return { flags, connection, isJson: format === 'json' };
}

/** `KEY`, `KEY --prefix`, or nothing: all keys. */
export function readRange(flags: Flags): KeyRange | string {
  const [word, more] = flags.words;
  if (more !== undefined) return `unexpected argument: ${more}`;
  if (word === undefined || (word === '' && flags.bool('prefix'))) return ALL_KEYS;
  if (word === '') return 'KEY must not be empty';
  const key = encodeUtf8(word);
  return { key, rangeEnd: flags.bool('prefix') ? prefixRangeEnd(key) : EMPTY_BYTES };
}

/** A revision: a number above 0. */
export function readRevision(text: string): number | string {
  const revision = /^\d{1,16}$/.test(text) ? Number(text) : 0;
  const isOne = revision > 0 && Number.isSafeInteger(revision);
  return isOne ? revision : `--rev must be a positive integer, got ${text}`;
}

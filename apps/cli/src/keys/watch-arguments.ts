/** Parses the arguments of `watch`, from the command line or from a line of `watch -i`. */
import { encodeUtf8 } from '@conclave/base';
import { ArgumentError } from '../subcommand/errors.js';
import type { Environment } from '../commands/command.js';
import { goQuote } from '../print/go-quote.js';
import type { CommandArguments } from '../subcommand/etcdctl-command.js';
import { numberOf } from '../flags/parse-flags.js';
import { type KeySelection, globSelection, selectKeys } from './key-selection.js';

export interface WatchOptions {
  readonly keys: KeySelection;
  /** 0 starts at the next change. */
  readonly revision: number;
  readonly prevKv: boolean;
  readonly progressNotify: boolean;
}

const COUNT = 'bad number of arguments';
const STAR = 0x2a;

/** Returns the key and range end from `ETCDCTL_WATCH_KEY` and `ETCDCTL_WATCH_RANGE_END`, if set. */
export function keysOfEnvironment(environment: Environment): readonly Uint8Array[] {
  const [key = '', end = ''] = ['KEY', 'RANGE_END'].map(
    (name) => environment[`ETCDCTL_WATCH_${name}`],
  );
  if (key !== '') return [key, end].filter((word) => word !== '').map(encodeUtf8);
  if (end === '') return [];
  throw new ArgumentError(
    `ETCDCTL_WATCH_KEY is empty but got ETCDCTL_WATCH_RANGE_END=${goQuote(end)}`,
  );
}

/** Conflicting key selectors. `watch -i` reports this error and continues with the next line. */
export class KeySelectionError extends ArgumentError {}

export interface WatchArguments extends CommandArguments {
  /** The command after `--` to run for each event, or null if there is no `--`. */
  readonly command: readonly string[] | null;
}

/** If `hasPatterns` is true, a key that contains `*` is a glob pattern by default. */
export function readWatch(
  { flags, words, command }: WatchArguments,
  preset: readonly Uint8Array[],
  hasPatterns: boolean,
): WatchOptions {
  if (command?.length === 0)
    throw new ArgumentError(`${COUNT} (found separator --, but no commands)`);
  if (preset.length > 0 && words.length > 0) {
    throw new ArgumentError(`${COUNT} (found conflicting environment key)`);
  }
  const [key, end, ...more] = preset.length > 0 ? preset : words;
  if (key === undefined || more.length > 0) throw new ArgumentError(COUNT);
  const isPrefix = flags.bool('prefix');
  if (end !== undefined && isPrefix) {
    throw new KeySelectionError('`range_end` and `--prefix` are mutually exclusive');
  }
  const isName = flags.given('glob') === 'false' || end !== undefined || isPrefix;
  const isPattern = flags.bool('glob') || (hasPatterns && !isName && key.includes(STAR));
  return {
    keys: isPattern
      ? patternOf(key, end, isPrefix)
      : selectKeys(key, end, isPrefix ? 'prefix' : 'one'),
    revision: Math.max(0, numberOf(flags, 'rev')),
    prevKv: flags.bool('prev-kv'),
    progressNotify: flags.bool('progress-notify'),
  };
}

function patternOf(key: Uint8Array, end: Uint8Array | undefined, isPrefix: boolean): KeySelection {
  if (isPrefix || end !== undefined)
    throw new KeySelectionError('--glob cannot be combined with --prefix or a range end');
  return globSelection(key);
}

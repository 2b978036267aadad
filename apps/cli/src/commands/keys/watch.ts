/**
 * `watch`: prints events, and optionally runs a command for each. With `-i`, watches are read from
 * standard input.
 */
import { decodeUtf8, encodeUtf8, fromByteString, toByteString } from '@conclave/base';
import type { RawWatch } from '@conclave/sdk';
import { EtcdError, EventType, WatchResponse } from '@conclave/wire';
import type { Environment } from '../../shared/command.js';
import { numberOf, readEtcdctlFlags } from '../../shared/flags/parse-flags.js';
import { goQuote } from '../../shared/print/go-format.js';
import { ArgumentError, ExitError } from '../../shared/subcommand/errors.js';
import {
  type CommandArguments,
  type EtcdctlContext,
  etcdctlCommand,
} from '../../shared/subcommand/etcdctl-command.js';
import {
  type KeySelection,
  globSelection,
  selectKeys,
} from '../../shared/subcommand/key-selection.js';
import { type UnusedHandler, unusedHandler } from '../../shared/subcommand/unused-arguments.js';
import { runCommand } from '../../shared/terminal/child-process.js';
import { WATCH } from './flags.js';
import { metadataOf } from './get.js';
import { inputError, splitWords } from './split-input-line.js';

// Parses the arguments of `watch`, from the command line or from a line of `watch -i`.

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

const EXIT_CANCELED = 5;
const LINE_BYTES_MAX = 1024 * 1024;

interface WatchCommandOptions {
  /** Null in interactive mode. */
  readonly options: WatchOptions | null;
  readonly command: readonly string[];
  readonly preset: readonly Uint8Array[];
  readonly hasPatterns: boolean;
  readonly onUnused: UnusedHandler;
}

export const watchCommand = etcdctlCommand<WatchCommandOptions>({
  flags: WATCH,
  responseType: WatchResponse,
  read: ({ flags, words }, call) => {
    const { args, environment, program } = call;
    const onUnused = unusedHandler(call);
    const preset = keysOfEnvironment(environment);
    const hasPatterns = program !== 'etcdctl';
    const at = args.indexOf('--');
    const command = at < 0 ? null : args.slice(at + 1);
    const rest = { preset, hasPatterns, onUnused, command: command ?? [] };
    if (flags.bool('interactive')) {
      const own = WATCH.filter(({ name }) => name !== 'interactive' && flags.isSet(name));
      const unused = [...words, ...own.map(({ name }) => `--${name}`)];
      onUnused(unused, 'With --interactive, each line of standard input has its own arguments.');
      return { options: null, ...rest };
    }
    const own = words.slice(0, words.length - rest.command.length);
    return { options: readWatch({ flags, words: own, command }, preset, hasPatterns), ...rest };
  },
  run: async (parsed, context) => {
    if (parsed.options === null) return runInteractive(parsed, context);
    await printWatch(
      await openWatch(parsed.options, context),
      parsed.options.keys,
      parsed.command,
      context,
    );
    if (!context.out.gone) throw new ExitError('watch is canceled by the server', EXIT_CANCELED);
  },
});

async function openWatch(options: WatchOptions, { endpoints }: EtcdctlContext): Promise<RawWatch> {
  const { keys, revision, prevKv, progressNotify } = options;
  const { key, rangeEnd } = keys;
  const request = { key, rangeEnd, startRevision: revision, prevKv, progressNotify };
  return (await endpoints.client()).requestWatch(request, { metadata: metadataOf(keys) });
}

/** Prints responses until the watch ends or standard output is closed. */
async function printWatch(
  watch: RawWatch,
  { glob }: KeySelection,
  command: readonly string[],
  { out, err, printer }: EtcdctlContext,
): Promise<void> {
  for await (let response of watch) {
    if (response.canceled) err.print(`watch was canceled (${reasonOf(response)})`);
    else if (response.events.length === 0) {
      out.print(`progress notify: ${response.header?.revision ?? 0}`);
    } else if (glob !== null) {
      // etcd ignores the pattern.
      const events = response.events.filter(
        ({ kv }) => kv !== null && glob.matches.matches(toByteString(kv.key)),
      );
      if (events.length === 0) continue;
      response = { ...response, events };
    }
    printer.show(WatchResponse, response);
    if (command.length > 0) await runForEach(response, command);
    if (out.gone) return;
  }
}

async function runForEach(
  { header, events }: WatchResponse,
  command: readonly string[],
): Promise<void> {
  for (const { type, kv } of events) {
    const { failure } = await runCommand(command, {
      ETCD_WATCH_REVISION: String(header?.revision ?? 0),
      ETCD_WATCH_EVENT_TYPE: type === EventType.PUT ? '"PUT"' : '"DELETE"',
      ETCD_WATCH_KEY: goQuote(kv?.key ?? ''),
      ETCD_WATCH_VALUE: goQuote(kv?.value ?? ''),
    });
    if (failure === null) continue;
    throw new ExitError(`command [${command.map(goQuote).join(' ')}] error (${failure})`, 1);
  }
}

function reasonOf({ compactRevision, cancelReason }: WatchResponse): string {
  if (compactRevision > 0) return EtcdError.COMPACTED;
  return cancelReason || EtcdError.FUTURE_REVISION;
}

/** Starts a watch for each line of standard input. The end of the input stops all of them. */
async function runInteractive(parsed: WatchCommandOptions, context: EtcdctlContext): Promise<void> {
  const watches: RawWatch[] = [];
  let fail: (error: unknown) => void = () => undefined;
  const failed = new Promise<never>((_resolve, reject) => (fail = reject));
  const typed = (async () => {
    for await (const line of inputLines()) {
      const options = readInteractiveLine(line, parsed, context);
      if (options === 'progress') for (const watch of watches) watch.requestProgress();
      else if (options !== null) {
        const watch = await openWatch(options.watch, context);
        watches.push(watch);
        printWatch(watch, options.watch.keys, options.command, context).catch(fail);
      }
    }
    throw inputError('error reading watch request line: EOF');
  })();
  try {
    await Promise.race([failed, typed]);
  } finally {
    for (const watch of watches) watch.close();
    process.stdin.destroy();
  }
}

async function* inputLines(): AsyncGenerator<string> {
  let rest = '';
  process.stdin.setEncoding('latin1');
  for await (const chunk of process.stdin) {
    const lines = (rest + String(chunk)).split('\n');
    rest = lines.pop() ?? '';
    if (rest.length > LINE_BYTES_MAX) return;
    yield* lines;
  }
}

interface InteractiveWatch {
  readonly watch: WatchOptions;
  readonly command: readonly string[];
}

/**
 * Prints an error and returns null for a line that etcdctl skips. Throws for one that makes it
 * exit.
 */
function readInteractiveLine(
  line: string,
  parsed: WatchCommandOptions,
  { err }: EtcdctlContext,
): InteractiveWatch | 'progress' | null {
  const shown = decodeUtf8(fromByteString(line));
  const reject = (text: string): null => {
    err.print(text);
    return null;
  };
  const [first, ...args] = splitWords(line);
  if (first === undefined)
    return reject(`Invalid command: ${shown} (watch and progress supported)`);
  if (first === 'progress') {
    parsed.onUnused(args.map(fromByteString), 'A progress request applies to all watches.');
    return first;
  }
  if (first !== 'watch') return reject(`Invalid command ${shown} (only support watch)`);
  if (args.length === 0 && parsed.preset.length === 0) {
    return reject(`Invalid command ${shown} (command type or key is not provided)`);
  }
  const at = args.indexOf('--');
  const command = at < 0 ? null : args.slice(at + 1);
  const flags = readEtcdctlFlags(at < 0 ? args : args.slice(0, at), WATCH);
  const words = flags.words.map(fromByteString);
  const texts = command?.map((word) => decodeUtf8(fromByteString(word))) ?? null;
  try {
    const watch = readWatch({ flags, words, command: texts }, parsed.preset, parsed.hasPatterns);
    return { watch, command: texts ?? [] };
  } catch (error) {
    if (error instanceof KeySelectionError)
      return reject(`Invalid command ${shown} (${error.message})`);
    throw error;
  }
}

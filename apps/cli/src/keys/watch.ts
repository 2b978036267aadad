/**
 * `watch`: prints events, and optionally runs a command for each. With `-i`, watches are read from
 * standard input.
 */
import { decodeUtf8, fromByteString, toByteString } from '@conclave/base';
import type { RawWatch } from '@conclave/sdk';
import { EtcdError, EventType, WatchResponse } from '@conclave/wire';
import { ExitFault } from '../subcommand/errors.js';
import { WATCH } from '../flags/flag-table.js';
import { goQuote } from '../print/go-quote.js';
import { runCommand } from '../terminal/child-process.js';
import { type Place, etcdctlCommand } from '../subcommand/etcdctl-command.js';
import { readVerbFlags } from '../flags/parse-flags.js';
import type { AskedKeys } from './key-selection.js';
import { metadataOf } from './get.js';
import { inputFault, wordsOf } from './split-input-line.js';
import { KeysFault, type WatchAsked, keysOfEnvironment, readWatch } from './watch-arguments.js';

const EXIT_CANCELED = 5;
const LINE_BYTES_MAX = 1024 * 1024;

interface WatchVerb {
  /** Null in interactive mode. */
  readonly asked: WatchAsked | null;
  readonly command: readonly string[];
  readonly preset: readonly Uint8Array[];
  readonly hasPatterns: boolean;
}

export const watchVerb = etcdctlCommand<WatchVerb>({
  flags: WATCH,
  answer: WatchResponse,
  read: ({ flags, words }, { args, environment, program }) => {
    const preset = keysOfEnvironment(environment);
    const hasPatterns = program !== 'etcdctl';
    const at = args.indexOf('--');
    const command = at < 0 ? null : args.slice(at + 1);
    const rest = { preset, hasPatterns, command: command ?? [] };
    if (flags.bool('interactive')) return { asked: null, ...rest };
    const own = words.slice(0, words.length - rest.command.length);
    return { asked: readWatch({ flags, words: own, command }, preset, hasPatterns), ...rest };
  },
  run: async (verb, place) => {
    if (verb.asked === null) return typedWatches(verb, place);
    await printWatch(await openWatch(verb.asked, place), verb.asked.keys, verb.command, place);
    if (!place.out.gone) throw new ExitFault('watch is canceled by the server', EXIT_CANCELED);
  },
});

async function openWatch(options: WatchAsked, { endpoints }: Place): Promise<RawWatch> {
  const { keys, revision, prevKv, progressNotify } = options;
  const { key, rangeEnd } = keys;
  const request = { key, rangeEnd, startRevision: revision, prevKv, progressNotify };
  return (await endpoints.client()).requestWatch(request, { metadata: metadataOf(keys) });
}

/** Prints responses until the watch ends or standard output is closed. */
async function printWatch(
  watch: RawWatch,
  { glob }: AskedKeys,
  command: readonly string[],
  { out, err, printer }: Place,
): Promise<void> {
  for await (let response of watch) {
    if (response.canceled) err.print(`watch was canceled (${reasonOf(response)})`);
    else if (response.events.length === 0) {
      out.print(`progress notify: ${response.header?.revision ?? 0}`);
    } else if (glob !== null) {
      // etcd and older members ignore the pattern.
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
    const { fault } = await runCommand(command, {
      ETCD_WATCH_REVISION: String(header?.revision ?? 0),
      ETCD_WATCH_EVENT_TYPE: type === EventType.PUT ? '"PUT"' : '"DELETE"',
      ETCD_WATCH_KEY: goQuote(kv?.key ?? ''),
      ETCD_WATCH_VALUE: goQuote(kv?.value ?? ''),
    });
    if (fault === null) continue;
    throw new ExitFault(`command [${command.map(goQuote).join(' ')}] error (${fault})`, 1);
  }
}

function reasonOf({ compactRevision, cancelReason }: WatchResponse): string {
  if (compactRevision > 0) return EtcdError.COMPACTED;
  return cancelReason || EtcdError.FUTURE_REVISION;
}

/** Starts a watch for each line of standard input. The end of the input stops all of them. */
async function typedWatches(verb: WatchVerb, place: Place): Promise<void> {
  const watches: RawWatch[] = [];
  let fail: (error: unknown) => void = () => undefined;
  const failed = new Promise<never>((_resolve, reject) => (fail = reject));
  const typed = (async () => {
    for await (const line of typedLines()) {
      const asked = readTyped(line, verb, place);
      if (asked === 'progress') for (const watch of watches) watch.requestProgress();
      else if (asked !== null) {
        const watch = await openWatch(asked.watch, place);
        watches.push(watch);
        printWatch(watch, asked.watch.keys, asked.command, place).catch(fail);
      }
    }
    throw inputFault('error reading watch request line: EOF');
  })();
  try {
    await Promise.race([failed, typed]);
  } finally {
    for (const watch of watches) watch.close();
    process.stdin.destroy();
  }
}

async function* typedLines(): AsyncGenerator<string> {
  let rest = '';
  process.stdin.setEncoding('latin1');
  for await (const piece of process.stdin) {
    const lines = (rest + String(piece)).split('\n');
    rest = lines.pop() ?? '';
    if (rest.length > LINE_BYTES_MAX) return;
    yield* lines;
  }
}

interface Typed {
  readonly watch: WatchAsked;
  readonly command: readonly string[];
}

/**
 * Prints an error and returns null for a line that etcdctl skips. Throws for one that makes it
 * exit.
 */
function readTyped(line: string, verb: WatchVerb, { err }: Place): Typed | 'progress' | null {
  const shown = decodeUtf8(fromByteString(line));
  const refused = (text: string): null => {
    err.print(text);
    return null;
  };
  const [first, ...args] = wordsOf(line);
  if (first === undefined)
    return refused(`Invalid command: ${shown} (watch and progress supported)`);
  if (first === 'progress') return first;
  if (first !== 'watch') return refused(`Invalid command ${shown} (only support watch)`);
  if (args.length === 0 && verb.preset.length === 0) {
    return refused(`Invalid command ${shown} (command type or key is not provided)`);
  }
  const at = args.indexOf('--');
  const command = at < 0 ? null : args.slice(at + 1);
  const flags = readVerbFlags(at < 0 ? args : args.slice(0, at), WATCH);
  const words = flags.words.map(fromByteString);
  const texts = command?.map((word) => decodeUtf8(fromByteString(word))) ?? null;
  try {
    const watch = readWatch({ flags, words, command: texts }, verb.preset, verb.hasPatterns);
    return { watch, command: texts ?? [] };
  } catch (error) {
    if (error instanceof KeysFault) return refused(`Invalid command ${shown} (${error.message})`);
    throw error;
  }
}

/**
 * `txn`: reads comparisons, success requests and failure requests from standard input. An empty
 * line ends each section.
 *
 * The unused rest of a line may be a condition or a part of a value, so it is an error. Compatibility
 * mode ignores it as etcdctl does, except after a comparison, where it accepts only a comment.
 */
import { EMPTY_BYTES, decodeUtf8, fromByteString } from '@conclave/base';
import {
  Compare,
  CompareResult,
  CompareTarget,
  KvService,
  type RequestOp,
  TxnRequest,
  TxnResponse,
} from '@conclave/wire';
import type { CommandCall, Program } from '../../shared/command.js';
import { type CliFlag } from '../../shared/flags/flag-table.js';
import { type Flags, parseGoInt, readEtcdctlFlags } from '../../shared/flags/parse-flags.js';
import { goQuote } from '../../shared/print/go-format.js';
import { ArgumentError } from '../../shared/subcommand/errors.js';
import { type CommandArguments, etcdctlCommand } from '../../shared/subcommand/etcdctl-command.js';
import { readKeys } from '../../shared/subcommand/key-selection.js';
import {
  QUOTE_ADVICE,
  unexpectedArguments,
  unusedHandler,
} from '../../shared/subcommand/unused-arguments.js';
import { InputLines } from '../../shared/terminal/standard-input.js';
import { DEL, GET, PUT, TXN } from './flags.js';
import { readDel } from './del.js';
import { readRange } from './get.js';
import { readPut } from './put.js';
import { hasUnmatchedQuote, inputError, splitWords, unquote } from './split-input-line.js';

const LINE_BYTES_MAX = 512 * 1024 * 1024;

type Caller = Pick<CommandCall, 'program' | 'err'>;
type RequestReader = (line: CommandArguments, program: Program) => RequestOp['request'];

const OPERATIONS: Readonly<Record<string, readonly [readonly CliFlag[], RequestReader]>> = {
  get: [GET, (line) => ({ $case: 'requestRange', requestRange: readGet(line) })],
  // Standard input holds the transaction, so it cannot also supply a value.
  put: [PUT, (line) => ({ $case: 'requestPut', requestPut: readPut(line, () => EMPTY_BYTES) })],
  del: [
    DEL,
    (line, program) => ({
      $case: 'requestDeleteRange',
      requestDeleteRange: readDel(line, program).request,
    }),
  ],
};

function readGet(line: CommandArguments): ReturnType<typeof readRange> {
  const keys = readKeys(line);
  if (keys.glob !== null) throw new ArgumentError('--glob is not supported in transactions');
  return readRange(line, keys);
}

export const txnCommand = etcdctlCommand({
  flags: TXN,
  responseType: TxnResponse,
  read: ({ flags, words }, call) => {
    if (words.length > 0) throw new ArgumentError('txn command does not accept argument');
    return { isInteractive: flags.bool('interactive'), call };
  },
  run: async ({ isInteractive, call }, { endpoints, printer, out }) => {
    const input = new InputLines(LINE_BYTES_MAX);
    const part = <T>(title: string, read: (line: string, call: Caller) => T): T[] => {
      if (isInteractive) out.line(title);
      out.flush();
      return readPart(input, (line) => read(line, call));
    };
    const request = TxnRequest.create({
      compare: part('compares:', readCompare),
      success: part('success requests (get, put, del):', readOperation),
      failure: part('failure requests (get, put, del):', readOperation),
    });
    printer.show(TxnResponse, await endpoints.request(KvService.txn, request));
  },
});

function readPart<T>(input: InputLines, read: (line: string) => T): T[] {
  const all: T[] = [];
  for (;;) {
    const line = input.next()?.replace(/^[\t\n\v\f\r ]+|[\t\n\v\f\r ]+$/g, '');
    if (line === undefined) throw inputError('EOF');
    if (line === '') return all;
    all.push(read(line));
  }
}

/** Parses one request, which has the syntax of the `get`, `put` or `del` subcommand. */
export function readOperation(line: string, call: Caller): RequestOp {
  const isStrict = call.program === 'conclavectl';
  if (isStrict && hasUnmatchedQuote(line))
    throw new ArgumentError(`unmatched quote in txn request: ${shown(line)}`);
  const words = splitWords(line);
  if (words.length < 2) throw inputError(`invalid txn compare request: ${shown(line)}`);
  const named = Object.entries(OPERATIONS).find(([name]) => name.startsWith(words[0] as string));
  if (named === undefined) throw inputError(`invalid txn request: ${shown(line)}`);
  const [, [table, read]] = named;
  let flags: Flags;
  try {
    flags = readEtcdctlFlags(words.slice(1), table);
  } catch {
    throw inputError(`invalid txn request: ${shown(line)}`);
  }
  const given = flags.words.map(fromByteString);
  const request = read({ flags, words: given }, call.program);
  const unused = given.slice(2);
  if (isStrict && unused.length > 0) throw unexpectedArguments(unused, QUOTE_ADVICE);
  unusedHandler(call)(unused, QUOTE_ADVICE);
  return { request };
}

function shown(line: string): string {
  return decodeUtf8(fromByteString(line));
}

// Parses a comparison of `txn`, such as `mod("key") > "0"`. All strings here are byte strings.

const COMPARISON_ADVICE = 'Write one comparison per line. All of them must hold.';

const RESULTS: Readonly<Record<string, CompareResult>> = {
  '=': CompareResult.EQUAL,
  '!=': CompareResult.NOT_EQUAL,
  '>': CompareResult.GREATER,
  '<': CompareResult.LESS,
};

const VERSION = [CompareTarget.VERSION, 'version'] as const;
const CREATE = [CompareTarget.CREATE, 'createRevision'] as const;
const MOD = [CompareTarget.MOD, 'modRevision'] as const;
/** The numeric targets, with their field in `Compare`. */
const NUMBERS: Readonly<Record<string, readonly [CompareTarget, string]>> = {
  ver: VERSION,
  version: VERSION,
  c: CREATE,
  create: CREATE,
  m: MOD,
  mod: MOD,
  lease: [CompareTarget.LEASE, 'lease'],
};

export function readCompare(line: string, call: Caller): Compare {
  const open = line.indexOf('(');
  if (open < 0) throw inputError(`malformed comparison: ${line}`);
  const target = line.slice(0, open);
  const [key, sign, value, rest = ''] = scanned(line.slice(open + 1));
  if (key === null || sign === null || value === null) {
    const got = `${target}(${goQuote(fromByteString(key ?? ''))}) ${sign ?? ''} ""`;
    throw inputError(`malformed comparison: ${line}; got ${got}`);
  }
  if (rest !== '') {
    const unused = [fromByteString(rest)];
    const isIgnored = call.program !== 'conclavectl' && rest.startsWith('#');
    if (!isIgnored) throw unexpectedArguments(unused, COMPARISON_ADVICE);
    unusedHandler(call)(unused, COMPARISON_ADVICE);
  }
  const compare = { key: fromByteString(key), result: RESULTS[sign] ?? -1 };
  const of = NUMBERS[target];
  const isValue = target === 'val' || target === 'value';
  if (of === undefined && !isValue) {
    throw inputError(`malformed comparison: ${line} (unknown target ${target})`);
  }
  if (compare.result < 0) {
    throw inputError(
      `malformed comparison: ${line} (unknown operator ${sign}; expected =, !=, < or >)`,
    );
  }
  if (of === undefined) {
    const targetUnion = { $case: 'value' as const, value: fromByteString(value) };
    return Compare.create({ ...compare, target: CompareTarget.VALUE, targetUnion });
  }
  const [kind, $case] = of;
  const isLease = kind === CompareTarget.LEASE;
  const operand = parseGoInt(value, isLease ? 16 : 10);
  if (typeof operand === 'string') throw inputError(`invalid txn compare request: ${line}`);
  const targetUnion = { $case, [$case]: isLease ? operand : Number(operand) };
  return Compare.create({ ...compare, target: kind, targetUnion } as Partial<Compare>);
}

/**
 * Scans like Go's `%q) %s %q`. Returns the parts before the first mismatch, or all three and the
 * text after them.
 */
function scanned(text: string): readonly [string | null, string | null, string | null, string?] {
  const first = /^[\t\n\v\f\r ]*("(?:[^"\\]|\\[\s\S])*"|`[^`]*`)/.exec(text);
  const key = first === null ? null : unquote(first[1] as string);
  if (first === null || key === null) return [null, null, null];
  const second = /^\)[\t\v\f\r ]+([^\t\n\v\f\r ]+)/.exec(text.slice(first[0].length));
  if (second === null) return [key, null, null];
  const rest = text.slice(first[0].length + second[0].length);
  const third = /^[\t\v\f\r ]+("(?:[^"\\]|\\[\s\S])*"|`[^`]*`)/.exec(rest);
  if (third === null) return [key, second[1] as string, null];
  const trailing = rest.slice(third[0].length).replace(/^[\t ]+/, '');
  return [key, second[1] as string, unquote(third[1] as string), trailing];
}

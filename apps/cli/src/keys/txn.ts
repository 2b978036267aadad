/**
 * `txn`: reads comparisons, success requests and failure requests from standard input. An empty
 * line ends each section.
 */
import { decodeUtf8, fromByteString } from '@conclave/base';
import { KvService, type RequestOp, TxnRequest, TxnResponse } from '@conclave/wire';
import { ArgumentError } from '../subcommand/errors.js';
import { DEL, GET, PUT, TXN } from '../flags/flag-table.js';
import { InputLines } from '../terminal/standard-input.js';
import { type CommandArguments, etcdctlCommand } from '../subcommand/etcdctl-command.js';
import { type Flags, readEtcdctlFlags } from '../flags/parse-flags.js';
import { readKeys } from './key-selection.js';
import { readCompare } from './compare-text.js';
import { readDel } from './del.js';
import { readRange } from './get.js';
import { inputError, splitWords } from './split-input-line.js';
import { readPut } from './put.js';

const LINE_BYTES_MAX = 512 * 1024 * 1024;

const OPERATIONS = {
  get: [
    GET,
    (line: CommandArguments) => ({ $case: 'requestRange', requestRange: readGet(line) }) as const,
  ],
  put: [
    PUT,
    // Standard input holds the transaction, so it cannot also supply a value.
    (line: CommandArguments) =>
      ({ $case: 'requestPut', requestPut: readPut(line, () => new Uint8Array(0)) }) as const,
  ],
  del: [
    DEL,
    (line: CommandArguments) =>
      ({ $case: 'requestDeleteRange', requestDeleteRange: readDel(line).request }) as const,
  ],
} as const;

function readGet(line: CommandArguments): ReturnType<typeof readRange> {
  const keys = readKeys(line);
  if (keys.glob !== null) throw new ArgumentError('--glob is not supported in transactions');
  return readRange(line, keys);
}

export const txnCommand = etcdctlCommand({
  flags: TXN,
  responseType: TxnResponse,
  read: ({ flags, words }) => {
    if (words.length > 0) throw new ArgumentError('txn command does not accept argument');
    return flags.bool('interactive');
  },
  run: async (isInteractive, { endpoints, printer, out }) => {
    const input = new InputLines(LINE_BYTES_MAX);
    const part = <T>(title: string, read: (line: string) => T): T[] => {
      if (isInteractive) out.line(title);
      out.flush();
      return readPart(input, read);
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
export function readOperation(line: string): RequestOp {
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
  return { request: read({ flags, words: flags.words.map(fromByteString) }) };
}

function shown(line: string): string {
  return decodeUtf8(fromByteString(line));
}

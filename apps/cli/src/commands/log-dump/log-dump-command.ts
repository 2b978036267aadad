/** `conclavectl log dump`. */
import { hexId } from '@conclave/base';
import { type DumpedEntry, dumpLine } from '@conclave/log';
import { type MemberLogOptions, readMemberLog } from '@conclave/migration/offline';
import {
  ConfChangeType,
  DecodeError,
  EntryType,
  RequestField,
  decodeConfChange,
  decodeInternalRaftRequest,
} from '@conclave/wire';
import { type Flags, readFlags } from '../../shared/flags/parse-flags.js';
import { failureText, orUsageError, withFileErrors } from '../../shared/subcommand/errors.js';
import type { Output } from '../../shared/terminal/output.js';
import { LOG_DUMP } from './flags.js';

export const logDumpCommand = withFileErrors(
  'log dump',
  async ({ args, out }) => {
    const error = logDump(orUsageError(readLogDump(args)), out);
    if (error !== null) throw new Error(error);
  },
  failureText,
);

export interface LogDumpOptions extends MemberLogOptions {
  /** Prints request types instead of bytes. */
  readonly decode: boolean;
}

/** Prints the log up to the first error. Returns that error's message, or null. */
export function logDump(options: LogDumpOptions, out: Output): string | null {
  const error = readMemberLog(options, (entry) => {
    if (!out.gone) out.line(options.decode ? decodedLine(entry) : dumpLine(entry));
  });
  out.flush();
  return error;
}

/** Returns an error message if the arguments are invalid. */
export function readLogDump(args: readonly string[]): LogDumpOptions | string {
  const flags = readFlags(args, LOG_DUMP);
  if (typeof flags === 'string') return flags;
  if (flags.words.length > 0) return `unexpected argument: ${flags.words[0]}`;
  const dataDir = flags.given('data-dir');
  if (dataDir === undefined || dataDir === '') return '--data-dir is required';
  const from = readIndex(flags, 'from', 0);
  const to = readIndex(flags, 'to', Number.MAX_SAFE_INTEGER);
  if (from === null) return `--from must be a log index, got ${flags.given('from')}`;
  if (to === null) return `--to must be a log index, got ${flags.given('to')}`;
  if (from > to) return `--from ${from} is greater than --to ${to}`;
  const [decode, all] = [flags.bool('decode'), flags.bool('all')];
  return { dataDir, from, to, decode, all };
}

function readIndex(flags: Flags, name: 'from' | 'to', initial: number): number | null {
  const text = flags.given(name);
  if (text === undefined) return initial;
  const index = /^\d{1,16}$/.test(text) ? Number(text) : NaN;
  return Number.isSafeInteger(index) ? index : null;
}

// Formats log entries for `conclavectl log dump --decode`.

const FIELD_NAMES = new Map<number, string>(
  Object.entries(RequestField).map(([name, field]) => [field, name.toLowerCase()]),
);
const CHANGE_NAMES = new Map<number, string>(
  Object.entries(ConfChangeType).map(([name, type]) => [type, name.toLowerCase()]),
);

/**
 * Returns `index term norm <field of InternalRaftRequest> <header ID in hex>` or `index term conf
 * <change>:<member ID in hex>,...`. The description is `empty` for a new leader's first entry,
 * `leave_joint` for the end of a joint configuration, and `unreadable` with a reason if decoding
 * fails.
 */
export function decodedLine(entry: DumpedEntry): string {
  const conf = entry.type === EntryType.CONF_CHANGE;
  const head = `${entry.index} ${entry.term} ${conf ? 'conf' : 'norm'}`;
  try {
    return `${head} ${conf ? confText(entry.data) : requestText(entry.data)}`;
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return `${head} unreadable ${error.message}`;
  }
}

function requestText(data: Uint8Array): string {
  if (data.length === 0) return 'empty';
  const { header, field } = decodeInternalRaftRequest(data);
  const name = field === 0 ? 'none' : (FIELD_NAMES.get(field) ?? `field_${field}`);
  return `${name} ${hexId(header.ID)}`;
}

function confText(data: Uint8Array): string {
  const { changes } = decodeConfChange(data);
  if (changes.length === 0) return 'leave_joint';
  return changes.map(({ type, id }) => `${CHANGE_NAMES.get(type) ?? type}:${hexId(id)}`).join(',');
}

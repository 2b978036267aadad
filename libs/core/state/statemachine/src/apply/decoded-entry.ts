/**
 * A decoded NORMAL entry. If a committed entry cannot be decoded, the process stops before the
 * entry changes anything. Skipping it would make this member diverge permanently.
 */
import { AssertionError, announcePart } from '@conclave/base';
import {
  DecodeError,
  type Entry,
  type RequestHeader,
  decodeInternalRaftRequest,
} from '@conclave/wire';
import { type Command, decodeCommand, operationOf } from './command.js';

export interface DecodedEntry {
  readonly entry: Entry;
  readonly header: RequestHeader;
  readonly command: Command;
  /** The operation's label in metrics. */
  readonly operation: string;
}

export function decodeEntryRequest(entry: Entry): DecodedEntry {
  announcePart(entry.data.length);
  return requireDecodable(entry, () => {
    const { header, field, body } = decodeInternalRaftRequest(entry.data);
    const operation = operationOf(field);
    return { entry, header, command: decodeCommand(field, body), operation };
  });
}

/** Runs `decode`, and converts a DecodeError to an AssertionError. */
export function requireDecodable<T>(entry: Entry, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new AssertionError(`cannot decode committed entry ${entry.index}: ${error.message}`);
  }
}

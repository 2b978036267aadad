/** Identifies an entry that cannot be applied, so that an operator can skip it (ADR 22). */
import { crc32c } from '@conclave/base';
import { type Entry, EntryType, decodeInternalRaftRequest } from '@conclave/wire';
import { operationOf } from './command.js';

/** The index and a checksum. With a mistyped or outdated ID, no other entry can be skipped. */
export function entryId({ index, term, data }: Entry): string {
  return `${index}-${(crc32c(data, term >>> 0) >>> 0).toString(16).padStart(8, '0')}`;
}

export function describeEntry(entry: Entry): string {
  return `entry ${entry.index} (${kindOf(entry)}, ${entry.data.length} bytes, ID ${entryId(entry)})`;
}

/** Adds the entry to the message of an error that applying it has thrown. */
export function entryFailure(entry: Entry, error: unknown): unknown {
  if (error instanceof Error) {
    error.message = `cannot apply ${describeEntry(entry)}: ${error.message}`;
  }
  return error;
}

function kindOf({ type, data }: Entry): string {
  if (type === EntryType.CONF_CHANGE) return 'ConfChange';
  try {
    return operationOf(decodeInternalRaftRequest(data).field);
  } catch {
    return 'Unknown';
  }
}

/**
 * The header tables, which let a call refer to a method and metadata by index. The client has a
 * `SentHeaderTable` and the server a `ReceivedHeaderTable`.
 */
import {
  CallerMetadata,
  type Metadata,
  SessionMetadata,
  type UnaryHandler,
  type WriteSequence,
  type UnaryResponder,
} from '@conclave/base';
import { HEADER_TABLE_ENTRIES_MAX, type HeadersFrame, type LinkFrame } from '@conclave/wire';

interface HeaderEntry {
  readonly method: string;
  readonly metadata: Metadata;
}

/** Metadata with more fields is sent again instead of being compared. */
const SHARED_NAMES_MAX = 8;

interface SentHeaders extends HeaderEntry {
  /** The entry is for session writes, whose sequence fields are sent separately. */
  readonly isSequenced: boolean;
}

/** Assigns indexes to the headers that calls share, which exclude the write sequence. */
export class SentHeaderTable {
  readonly #headerTable: SentHeaders[] = [];
  #next = 0;

  /**
   * Returns the index of the headers, and appends a `head` frame to `batch` if they are new.
   * `isSequenced` is true if `metadata` contains a write sequence.
   */
  indexOf(method: string, metadata: Metadata, isSequenced: boolean, batch: LinkFrame[]): number {
    const shared = isSequenced ? metadata.size - sequenceFieldCount(metadata) : metadata.size;
    const known = this.#find(method, metadata, isSequenced, shared);
    if (known >= 0) return known;
    return this.#add(
      method,
      isSequenced ? withoutWriteSequence(metadata) : metadata,
      isSequenced,
      batch,
    );
  }

  /** Like `indexOf`, for metadata from which the write sequence is already separate. */
  indexOfShared(
    method: string,
    metadata: Metadata,
    isSequenced: boolean,
    batch: LinkFrame[],
  ): number {
    const known = this.#find(method, metadata, isSequenced, metadata.size);
    return known >= 0 ? known : this.#add(method, metadata, isSequenced, batch);
  }

  /** Returns -1 if the headers are not in the table. */
  #find(method: string, metadata: Metadata, isSequenced: boolean, shared: number): number {
    const entries = this.#headerTable;
    for (let i = 0; i < entries.length; i++) {
      const known = entries[i] as SentHeaders;
      if (known.method !== method || known.isSequenced !== isSequenced) continue;
      if (isSame(known.metadata, metadata, shared)) return i;
    }
    return -1;
  }

  #add(method: string, metadata: Metadata, isSequenced: boolean, batch: LinkFrame[]): number {
    const headersIndex = this.#next;
    this.#next = (headersIndex + 1) % HEADER_TABLE_ENTRIES_MAX;
    this.#headerTable[headersIndex] = { method, metadata, isSequenced };
    batch.push({ type: 'head', headersIndex, method, metadata });
    return headersIndex;
  }
}

/** An entry of the server's table. */
export interface ReceivedHeaders extends HeaderEntry {
  /** Null if the method has no unary handler, and undefined until the first lookup. */
  unaryHandler: UnaryHandler | null | undefined;
  responder: UnaryResponder | null;
}

export class ReceivedHeaderTable {
  readonly #headerTable: (ReceivedHeaders | undefined)[] = [];

  store({ headersIndex, method, metadata }: HeadersFrame): void {
    this.#headerTable[headersIndex] = {
      method,
      metadata,
      unaryHandler: undefined,
      responder: null,
    };
  }

  get(number: number): ReceivedHeaders | undefined {
    return this.#headerTable[number];
  }
}

/** `shared` is the number of fields of `metadata` that belong in the table. */
function isSame(known: Metadata, metadata: Metadata, shared: number): boolean {
  if (known === metadata) return true;
  if (known.size !== shared || shared > SHARED_NAMES_MAX) return false;
  for (const [name, value] of known) if (metadata.get(name) !== value) return false;
  return true;
}

/** Returns the number of metadata fields that make up the write sequence. */
function sequenceFieldCount(metadata: Metadata): number {
  return metadata.has(CallerMetadata.ADDRESS) ? 3 : 2;
}

/** Parses the write sequence in `metadata`. Returns null if there is no valid one. */
export function writeSequenceOf(metadata: Metadata): WriteSequence | null {
  const text = metadata.get(SessionMetadata.SEQUENCE);
  if (text === undefined) return null;
  const sequence = Number(text);
  const lowest = Number(metadata.get(SessionMetadata.LOWEST));
  const isValid = Number.isSafeInteger(sequence) && Number.isInteger(lowest);
  if (!isValid || lowest < 1 || lowest > sequence) return null;
  return { sequence, lowest, address: metadata.get(CallerMetadata.ADDRESS) ?? '' };
}

function withoutWriteSequence(metadata: Metadata): Metadata {
  const shared = new Map(metadata);
  shared.delete(SessionMetadata.SEQUENCE);
  shared.delete(SessionMetadata.LOWEST);
  shared.delete(CallerMetadata.ADDRESS);
  return shared;
}

/**
 * Heads of Calls that were said before, by number: `HeadTable` at the side that opens Calls, `HeadList`
 * at the one that answers them.
 */
import {
  CallerMetadata,
  type Metadata,
  SessionMetadata,
  type UnaryHandler,
  type WriteSequence,
} from '@conclave/base';
import { CALL_HEADS_MAX, type HeadFrame, type LinkFrame } from '@conclave/wire';

interface HeaderEntry {
  readonly method: string;
  readonly metadata: Metadata;
}

/** More than that is not compared: it is said again. */
const SHARED_NAMES_MAX = 8;

interface SentHeaders extends HeaderEntry {
  /** Of writes of a session; other calls may have in their metadata what a place says for these. */
  readonly isSequenced: boolean;
}

/** What calls have in common, said once: all but which write of its session each is. */
export class SentHeaderTable {
  readonly #headerTable: SentHeaders[] = [];
  #next = 0;

  /**
   * The number of a head; if it has none, it gets one by a frame that goes into `batch`. `isPlaced`:
   * `placeOf` finds a place in `metadata`.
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

  /** The same where no place is in `metadata`: a Call that has one says it beside. */
  indexOfShared(
    method: string,
    metadata: Metadata,
    isSequenced: boolean,
    batch: LinkFrame[],
  ): number {
    const known = this.#find(method, metadata, isSequenced, metadata.size);
    return known >= 0 ? known : this.#add(method, metadata, isSequenced, batch);
  }

  /** -1: it was not said, or too long ago. */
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
    this.#next = (headersIndex + 1) % CALL_HEADS_MAX;
    this.#headerTable[headersIndex] = { method, metadata, isSequenced };
    batch.push({ type: 'head', headersIndex, method, metadata });
    return headersIndex;
  }
}

/** A head as the answering side has it. */
export interface ReceivedHeaders extends HeaderEntry {
  /** Answers whole Calls under it; null: nobody does; undefined: nobody was asked yet. */
  unaryHandler: UnaryHandler | null | undefined;
}

export class ReceivedHeaderTable {
  readonly #headerTable: (ReceivedHeaders | undefined)[] = [];

  store({ headersIndex, method, metadata }: HeadFrame): void {
    this.#headerTable[headersIndex] = { method, metadata, unaryHandler: undefined };
  }

  get(number: number): ReceivedHeaders | undefined {
    return this.#headerTable[number];
  }
}

/** `shared`: how many names of `metadata` are in its head. */
function isSame(known: Metadata, metadata: Metadata, shared: number): boolean {
  if (known === metadata) return true;
  if (known.size !== shared || shared > SHARED_NAMES_MAX) return false;
  for (const [name, value] of known) if (metadata.get(name) !== value) return false;
  return true;
}

/** How many of its names are said by a place. */
function sequenceFieldCount(metadata: Metadata): number {
  return metadata.has(CallerMetadata.ADDRESS) ? 3 : 2;
}

/** Which write of its session a Call is, by its metadata; null: none. */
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

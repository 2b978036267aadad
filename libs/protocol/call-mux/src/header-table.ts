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

interface Head {
  readonly method: string;
  readonly metadata: Metadata;
}

/** More than that is not compared: it is said again. */
const SHARED_NAMES_MAX = 8;

interface SaidHead extends Head {
  /** Of writes of a session; other calls may have in their metadata what a place says for these. */
  readonly isPlaced: boolean;
}

/** What calls have in common, said once: all but which write of its session each is. */
export class HeadTable {
  readonly #heads: SaidHead[] = [];
  #next = 0;

  /**
   * The number of a head; if it has none, it gets one by a frame that goes into `batch`. `isPlaced`:
   * `placeOf` finds a place in `metadata`.
   */
  numberOf(method: string, metadata: Metadata, isPlaced: boolean, batch: LinkFrame[]): number {
    const shared = isPlaced ? metadata.size - placed(metadata) : metadata.size;
    const known = this.#find(method, metadata, isPlaced, shared);
    if (known >= 0) return known;
    return this.#say(method, isPlaced ? withoutPlace(metadata) : metadata, isPlaced, batch);
  }

  /** The same where no place is in `metadata`: a Call that has one says it beside. */
  numberOfShared(
    method: string,
    metadata: Metadata,
    isPlaced: boolean,
    batch: LinkFrame[],
  ): number {
    const known = this.#find(method, metadata, isPlaced, metadata.size);
    return known >= 0 ? known : this.#say(method, metadata, isPlaced, batch);
  }

  /** -1: it was not said, or too long ago. */
  #find(method: string, metadata: Metadata, isPlaced: boolean, shared: number): number {
    const heads = this.#heads;
    for (let i = 0; i < heads.length; i++) {
      const known = heads[i] as SaidHead;
      if (known.method !== method || known.isPlaced !== isPlaced) continue;
      if (isSame(known.metadata, metadata, shared)) return i;
    }
    return -1;
  }

  #say(method: string, metadata: Metadata, isPlaced: boolean, batch: LinkFrame[]): number {
    const head = this.#next;
    this.#next = (head + 1) % CALL_HEADS_MAX;
    this.#heads[head] = { method, metadata, isPlaced };
    batch.push({ type: 'head', head, method, metadata });
    return head;
  }
}

/** A head as the answering side has it. */
export interface HeardHead extends Head {
  /** Answers whole Calls under it; null: nobody does; undefined: nobody was asked yet. */
  whole: UnaryHandler | null | undefined;
}

export class HeadList {
  readonly #heads: (HeardHead | undefined)[] = [];

  keep({ head, method, metadata }: HeadFrame): void {
    this.#heads[head] = { method, metadata, whole: undefined };
  }

  get(number: number): HeardHead | undefined {
    return this.#heads[number];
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
function placed(metadata: Metadata): number {
  return metadata.has(CallerMetadata.ADDRESS) ? 3 : 2;
}

/** Which write of its session a Call is, by its metadata; null: none. */
export function placeOf(metadata: Metadata): WriteSequence | null {
  const text = metadata.get(SessionMetadata.SEQUENCE);
  if (text === undefined) return null;
  const sequence = Number(text);
  const lowest = Number(metadata.get(SessionMetadata.LOWEST));
  const isPlace = Number.isSafeInteger(sequence) && Number.isInteger(lowest);
  if (!isPlace || lowest < 1 || lowest > sequence) return null;
  return { sequence, lowest, address: metadata.get(CallerMetadata.ADDRESS) ?? '' };
}

function withoutPlace(metadata: Metadata): Metadata {
  const shared = new Map(metadata);
  shared.delete(SessionMetadata.SEQUENCE);
  shared.delete(SessionMetadata.LOWEST);
  shared.delete(CallerMetadata.ADDRESS);
  return shared;
}

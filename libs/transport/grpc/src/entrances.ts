/**
 * The entrances for whole calls of one connection, by what its calls have in common: method and metadata. The
 * deadline is each call's own, and clients tell another one each time.
 */
import type { CallHandler, RequestHeaders, Metadata, UnaryHandler } from '@conclave/base';

/** Of more heads than these the oldest is forgotten. */
const HEADS_MAX = 8;
/** More names than these are not compared. */
const NAMES_MAX = 8;

interface KnownHead {
  readonly head: RequestHeaders;
  /** Undefined: no second call came yet. */
  entrance: UnaryHandler | null | undefined;
}

export class Entrances {
  readonly #known: KnownHead[] = [];
  #next = 0;

  /** Null: the call is opened, as is the first one of each head. `handler` is that of the head's service. */
  of(head: RequestHeaders, handler: CallHandler): UnaryHandler | null {
    if (handler.unary === undefined || head.metadata.size > NAMES_MAX) return null;
    for (const known of this.#known) {
      if (known.head.method !== head.method || !isSame(known.head.metadata, head.metadata))
        continue;
      if (known.entrance === undefined) known.entrance = handler.unary(known.head);
      return known.entrance;
    }
    this.#known[this.#next] = { head: { ...head, timeoutMs: null }, entrance: undefined };
    this.#next = (this.#next + 1) % HEADS_MAX;
    return null;
  }
}

function isSame(one: Metadata, other: Metadata): boolean {
  if (one === other) return true;
  if (one.size !== other.size) return false;
  for (const [name, value] of one) if (other.get(name) !== value) return false;
  return true;
}

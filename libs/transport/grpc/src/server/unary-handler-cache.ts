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
  readonly entrance: UnaryHandler | null;
}

export class Entrances {
  readonly #known: KnownHead[] = [];
  #next = 0;

  /** Returns null if the call must be opened. `handler` serves the service in `head`. */
  of(head: RequestHeaders, handler: CallHandler): UnaryHandler | null {
    if (handler.unary === undefined || head.metadata.size > NAMES_MAX) return null;
    for (const known of this.#known) {
      if (known.head.method === head.method && isSame(known.head.metadata, head.metadata)) {
        return known.entrance;
      }
    }
    const shared = { ...head, timeoutMs: null };
    const entrance = handler.unary(shared);
    this.#known[this.#next] = { head: shared, entrance };
    this.#next = (this.#next + 1) % HEADS_MAX;
    return entrance;
  }
}

function isSame(one: Metadata, other: Metadata): boolean {
  if (one === other) return true;
  if (one.size !== other.size) return false;
  for (const [name, value] of one) if (other.get(name) !== value) return false;
  return true;
}

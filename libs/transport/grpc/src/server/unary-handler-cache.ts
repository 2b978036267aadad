/**
 * Caches one connection's unary handlers by method and metadata. The timeout is not part of the
 * key, because it differs for every call.
 */
import type { CallHandler, RequestHeaders, Metadata, UnaryHandler } from '@conclave/base';

/** The oldest entry is evicted above this size. */
const ENTRIES_MAX = 8;
/** A call with more metadata fields is opened instead. */
const NAMES_MAX = 8;

interface CacheEntry {
  readonly headers: RequestHeaders;
  readonly unaryHandler: UnaryHandler | null;
}

export class UnaryHandlerCache {
  readonly #entries: CacheEntry[] = [];
  #next = 0;

  /** Returns null if the call must be opened. `handler` serves the service in `headers`. */
  get(headers: RequestHeaders, handler: CallHandler): UnaryHandler | null {
    if (handler.unary === undefined || headers.metadata.size > NAMES_MAX) return null;
    for (const entry of this.#entries) {
      if (
        entry.headers.method === headers.method &&
        isSame(entry.headers.metadata, headers.metadata)
      ) {
        return entry.unaryHandler;
      }
    }
    const shared = { ...headers, timeoutMs: null };
    const unaryHandler = handler.unary(shared);
    this.#entries[this.#next] = { headers: shared, unaryHandler };
    this.#next = (this.#next + 1) % ENTRIES_MAX;
    return unaryHandler;
  }
}

function isSame(one: Metadata, other: Metadata): boolean {
  if (one === other) return true;
  if (one.size !== other.size) return false;
  for (const [name, value] of one) if (other.get(name) !== value) return false;
  return true;
}

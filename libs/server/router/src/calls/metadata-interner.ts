/** Maps equal metadata to one object, so that links and sessions can compare it by identity. */
import type { Metadata } from '@conclave/base';

/** At this limit, the oldest entry is replaced. */
const ENTRIES_MAX = 16;
/** Metadata with more names is not interned. */
const NAMES_MAX = 8;

export class MetadataInterner {
  readonly #entries: Metadata[] = [];
  #next = 0;

  intern(metadata: Metadata): Metadata {
    if (metadata.size > NAMES_MAX) return metadata;
    for (const entry of this.#entries) if (isSame(entry, metadata)) return entry;
    this.#entries[this.#next] = metadata;
    this.#next = (this.#next + 1) % ENTRIES_MAX;
    return metadata;
  }
}

function isSame(one: Metadata, other: Metadata): boolean {
  if (one === other) return true;
  if (one.size !== other.size) return false;
  for (const [name, value] of one) if (other.get(name) !== value) return false;
  return true;
}

/**
 * Metadata that many clients send alike, as one object: whoever compares it, or keeps something for it, then
 * does so at once.
 */
import type { Metadata } from '@conclave/base';

/** Of more kinds than these the oldest is forgotten. */
const KINDS_MAX = 16;
/** More than that is not compared. */
const NAMES_MAX = 8;

export class SharedMetadata {
  readonly #kinds: Metadata[] = [];
  #next = 0;

  /** The object that stands for all that are like `metadata`. */
  of(metadata: Metadata): Metadata {
    if (metadata.size > NAMES_MAX) return metadata;
    for (const kind of this.#kinds) if (isSame(kind, metadata)) return kind;
    this.#kinds[this.#next] = metadata;
    this.#next = (this.#next + 1) % KINDS_MAX;
    return metadata;
  }
}

function isSame(one: Metadata, other: Metadata): boolean {
  if (one === other) return true;
  if (one.size !== other.size) return false;
  for (const [name, value] of one) if (other.get(name) !== value) return false;
  return true;
}

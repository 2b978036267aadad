/**
 * Condenses the segments of a timeline, which can number a million, to those that a catalog needs.
 *
 * Segments that follow each other exactly become one, with the name of the last. Those next to a hole or
 * an overlap stay as they are, because they are read to name a missing object or to detect a fork.
 */
import type { Named, SegmentName } from '../format/object-names.js';

/** A segment that overlaps more than this many others is compared only with the last of them. */
const RECENT_MAX = 1_000;

interface Listed {
  readonly segment: Named<SegmentName>;
  isAtEdge: boolean;
}

export class SegmentRuns {
  readonly #condensed: Listed[] = [];
  readonly #recent: Listed[] = [];

  /** Segments must be added in the order of their names. */
  add(segment: Named<SegmentName>): void {
    const recent = this.#recent;
    const isAtEdge = segment.firstIndex - 1 !== recent.at(-1)?.segment.index;
    for (const earlier of isAtEdge ? recent.toReversed() : []) {
      earlier.isAtEdge = true;
      if (earlier.segment.index < segment.firstIndex) break;
    }
    if (recent.push({ segment, isAtEdge }) > RECENT_MAX) this.#condense(recent.shift() as Listed);
  }

  /** Returns the condensed segments. */
  finish(): Named<SegmentName>[] {
    for (const listed of this.#recent.splice(0)) this.#condense(listed);
    return this.#condensed.map(({ segment }) => segment);
  }

  #condense(next: Listed): void {
    const run = this.#condensed.at(-1);
    if (run === undefined || run.isAtEdge || next.isAtEdge) return void this.#condensed.push(next);
    const segment = { ...next.segment, firstIndex: run.segment.firstIndex };
    this.#condensed.splice(-1, 1, { segment, isAtEdge: false });
  }
}

/**
 * How far a timeline has been uploaded. The store is the only record of that, so a member learns it
 * from listings, and the leader also from its own uploads.
 *
 * Invariant: a manifest is written only after the segments up to its index. A full backup beyond the
 * last segment therefore means that the stream starts there.
 */
import type { Index, Revision, Term } from '@conclave/base';
import {
  type FullBackupName,
  type Named,
  type SegmentName,
  type TimelineName,
  parseAll,
  parseFullBackup,
  parseSegment,
  segmentsFrom,
  timelinePrefix,
} from '../format/object-names.js';
import type { UploadContext } from './ports.js';
import { listAll, listPage } from './steps.js';
import type { Steps } from './task.js';

/** The last entry that needs no upload. A field is absent if no object records it. */
export interface Tail {
  readonly index: Index;
  readonly term?: Term;
  readonly revision?: Revision;
  readonly entryCrc?: number;
}

export class TimelineCursor {
  readonly timeline: Named<TimelineName>;
  tail: Tail;
  /** The name of the segment that ends at `tail`, or empty. */
  segment = '';
  /** The newest full backup. */
  full: FullBackupName | null = null;
  /** Segments cover every entry after this one, up to `tail`. */
  #startIndex: Index;

  constructor(timeline: Named<TimelineName>, startIndex: Index) {
    this.timeline = timeline;
    this.tail = { index: startIndex };
    this.#startIndex = startIndex;
  }

  /** Whether the state at `tail` can be restored. */
  get isRestorable(): boolean {
    return this.full !== null && this.full.index >= this.#startIndex;
  }

  /** Records a segment that exists. Segments must be added in the order of their last entries. */
  add(segment: Named<SegmentName>): void {
    if (segment.index <= this.tail.index) return;
    if (segment.firstIndex > this.tail.index + 1) this.#startIndex = segment.firstIndex - 1;
    this.tail = segment;
    this.segment = segment.name;
  }

  /** Continues after `tail` without the entries before it. */
  skipTo(tail: Tail): void {
    this.tail = tail;
    this.segment = '';
    this.#startIndex = tail.index;
  }

  /** Reads what other members have uploaded since the last call. */
  *refresh(context: UploadContext): Steps {
    const { timeline } = this;
    const fullBackups = yield* listAll(context, timelinePrefix(timeline, 'full'));
    const full = parseAll(fullBackups, parseFullBackup).at(-1) ?? null;
    // Earlier segments do not affect `tail` or `isRestorable`.
    const from = Math.max(this.tail.index + 1, full?.index ?? 0);
    let after = segmentsFrom(timeline, from);
    for (;;) {
      const page = yield* listPage(context, timelinePrefix(timeline, 'changes'), after);
      for (const segment of parseAll(page, parseSegment)) this.add(segment);
      if (page.length < context.options.pageSize) break;
      after = page.at(-1) as string;
    }
    if (full !== null && full.index > this.tail.index) this.skipTo(full);
    this.full = full;
  }
}

import { TRACE_CONTEXT_BYTES, assertEq, assertLt } from '@conclave/base';
import type { Index, TraceSpan, Tracer } from '@conclave/base';
import { traceOfEntry } from '@conclave/wire';
import type { Entry } from '@conclave/wire';

/** Maximum traced entries between append and apply. Further entries get no spans. */
const ENTRIES_MAX = 1_024;

/** The spans of one traced entry. A span is null before and after its stage. */
interface EntryTrace {
  readonly index: Index;
  /** The trace context stored in the entry. */
  readonly context: Uint8Array;
  write: TraceSpan | null;
  /** Only on the leader. */
  replicate: TraceSpan | null;
  apply: TraceSpan | null;
}

/**
 * Creates the spans of traced entries: `log write` until the entry is durable locally, `replicate`
 * (on the leader) until it is committed, and `apply` until it is applied, including queueing.
 *
 * The entry carries the trace context, so every member adds its spans to the same trace. An
 * untraced entry costs only a few byte comparisons and no map lookup.
 *
 * Invariants: at most `ENTRIES_MAX` entries are tracked, in index order. Every span is ended, at
 * the latest by `clear`.
 */
export class EntryTraces {
  readonly #tracer: Tracer;
  readonly #held = new Map<Index, EntryTrace>();
  /** The range of tracked indexes, which allows untraced entries to skip the map. */
  #lowest: Index = Number.POSITIVE_INFINITY;
  #highest: Index = 0;

  constructor(tracer: Tracer) {
    this.#tracer = tracer;
  }

  get size(): number {
    return this.#held.size;
  }

  /**
   * Starts the spans of entries being appended. Returns the traces to pass to `written`, or null.
   */
  appending(entries: readonly Entry[], isLeader: boolean): readonly EntryTrace[] | null {
    let traced: EntryTrace[] | null = null;
    const first = entries[0];
    // These entries overwrite those of an earlier term.
    if (first !== undefined && first.index <= this.#highest) this.#dropFrom(first.index);
    for (const entry of entries) {
      const context = traceOfEntry(entry.data);
      if (context === null || this.#held.size >= ENTRIES_MAX) continue;
      const one = this.#begin(entry, context, isLeader);
      if (one === null) continue;
      traced ??= [];
      traced.push(one);
    }
    return traced;
  }

  /** Ends the write spans of the traces that `appending` returned. */
  written(traced: readonly EntryTrace[]): void {
    for (const one of traced) {
      one.write?.end();
      one.write = null;
    }
  }

  /** Entries must be reported in order and without gaps. */
  committed(entries: readonly Entry[]): void {
    const last = entries[entries.length - 1];
    if (last === undefined || last.index < this.#lowest) return;
    const lowest = (entries[0] as Entry).index;
    for (const one of this.#held.values()) {
      if (one.index > last.index) return;
      if (one.index < lowest) continue;
      one.replicate?.end();
      one.replicate = null;
      one.apply = this.#span(one.context, 'apply', one.index);
    }
  }

  applied({ index }: Entry): void {
    if (index < this.#lowest) return;
    const one = this.#held.get(index);
    if (one !== undefined) this.#drop(one, '');
  }

  /** Ends all spans, after a snapshot installation or at shutdown. */
  clear(): void {
    for (const one of this.#held.values()) this.#drop(one, 'interrupted by a snapshot or shutdown');
  }

  #begin(entry: Entry, context: Uint8Array, isLeader: boolean): EntryTrace | null {
    assertEq(context.length, TRACE_CONTEXT_BYTES, 'EntryTraces: a context has a fixed length');
    const { index } = entry;
    const write = this.#span(context, 'log write', index);
    if (write === null) return null;
    write.set('conclave.entry.bytes', entry.data.length);
    const replicate = isLeader ? this.#span(context, 'replicate', index) : null;
    const one: EntryTrace = { index, context, write, replicate, apply: null };
    assertLt(this.#highest, index, 'EntryTraces: indexes increase');
    this.#held.set(index, one);
    this.#highest = index;
    this.#lowest = Math.min(this.#lowest, index);
    return one;
  }

  #span(context: Uint8Array, name: string, index: Index): TraceSpan | null {
    const span = this.#tracer.resume(context, name);
    span?.set('conclave.entry.index', index);
    return span;
  }

  #dropFrom(first: Index): void {
    for (const one of this.#held.values()) if (one.index >= first) this.#drop(one, 'overwritten');
    this.#highest = 0;
    for (const index of this.#held.keys()) this.#highest = index;
  }

  #drop(one: EntryTrace, failure: string): void {
    this.#held.delete(one.index);
    if (one.index === this.#lowest) {
      const next = this.#held.keys().next();
      this.#lowest = next.done === true ? Number.POSITIVE_INFINITY : next.value;
    }
    // If the entry was committed before the local write completed, `written` ends that span.
    if (failure !== '') {
      one.write?.end(failure);
      one.write = null;
    }
    one.replicate?.end(failure);
    one.apply?.end(failure);
  }
}

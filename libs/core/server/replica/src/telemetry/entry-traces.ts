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
  readonly #traces = new Map<Index, EntryTrace>();
  /** The range of tracked indexes, which allows untraced entries to skip the map. */
  #lowest: Index = Number.POSITIVE_INFINITY;
  #highest: Index = 0;

  constructor(tracer: Tracer) {
    this.#tracer = tracer;
  }

  get size(): number {
    return this.#traces.size;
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
      if (context === null || this.#traces.size >= ENTRIES_MAX) continue;
      const trace = this.#begin(entry, context, isLeader);
      if (trace === null) continue;
      traced ??= [];
      traced.push(trace);
    }
    return traced;
  }

  /** Ends the write spans of the traces that `appending` returned. */
  written(traced: readonly EntryTrace[]): void {
    for (const trace of traced) {
      trace.write?.end();
      trace.write = null;
    }
  }

  /** Entries must be reported in order and without gaps. */
  committed(entries: readonly Entry[]): void {
    const last = entries[entries.length - 1];
    if (last === undefined || last.index < this.#lowest) return;
    const lowest = (entries[0] as Entry).index;
    for (const trace of this.#traces.values()) {
      if (trace.index > last.index) return;
      if (trace.index < lowest) continue;
      trace.replicate?.end();
      trace.replicate = null;
      trace.apply = this.#span(trace.context, 'apply', trace.index);
    }
  }

  applied({ index }: Entry): void {
    if (index < this.#lowest) return;
    const trace = this.#traces.get(index);
    if (trace !== undefined) this.#drop(trace, '');
  }

  /** Ends all spans, after a snapshot installation or at shutdown. */
  clear(): void {
    for (const trace of this.#traces.values())
      this.#drop(trace, 'interrupted by a snapshot or shutdown');
  }

  #begin(entry: Entry, context: Uint8Array, isLeader: boolean): EntryTrace | null {
    assertEq(context.length, TRACE_CONTEXT_BYTES, 'EntryTraces: a context has a fixed length');
    const { index } = entry;
    const write = this.#span(context, 'log write', index);
    if (write === null) return null;
    write.set('conclave.entry.bytes', entry.data.length);
    const replicate = isLeader ? this.#span(context, 'replicate', index) : null;
    const trace: EntryTrace = { index, context, write, replicate, apply: null };
    assertLt(this.#highest, index, 'EntryTraces: indexes increase');
    this.#traces.set(index, trace);
    this.#highest = index;
    this.#lowest = Math.min(this.#lowest, index);
    return trace;
  }

  #span(context: Uint8Array, name: string, index: Index): TraceSpan | null {
    const span = this.#tracer.resume(context, name);
    span?.set('conclave.entry.index', index);
    return span;
  }

  #dropFrom(first: Index): void {
    for (const trace of this.#traces.values())
      if (trace.index >= first) this.#drop(trace, 'overwritten');
    this.#highest = 0;
    for (const index of this.#traces.keys()) this.#highest = index;
  }

  #drop(trace: EntryTrace, failure: string): void {
    this.#traces.delete(trace.index);
    if (trace.index === this.#lowest) {
      const next = this.#traces.keys().next();
      this.#lowest = next.done === true ? Number.POSITIVE_INFINITY : next.value;
    }
    // If the entry was committed before the local write completed, `written` ends that span.
    if (failure !== '') {
      trace.write?.end(failure);
      trace.write = null;
    }
    trace.replicate?.end(failure);
    trace.apply?.end(failure);
  }
}

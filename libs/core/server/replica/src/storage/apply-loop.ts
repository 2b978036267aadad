import {
  EMPTY_BYTES,
  Fifo,
  type Index,
  type Probe,
  type ProbeSeries,
  assert,
  assertEq,
  seriesOf,
} from '@conclave/base';
import { type Applied, describeEntry, entryFailure } from '@conclave/statemachine';
import { type Entry, InternalRaftRequest, describeRequest } from '@conclave/wire';
import type { EntryTraces } from '../telemetry/entry-traces.js';
import type { ReplicaOptions, ReplicaPorts } from '../options.js';

/** Limits on the entries and time of one slice, after which the loop yields to the event loop. */
const SLICE_ENTRIES = 256;
const SLICE_MS = 10;
/** While one entry waits for the engine, the values of this many later ones are read as well. */
const READ_AHEAD_ENTRIES = 128;
/** etcd's default for --warning-apply-duration. */
const WARNING_MS = 100;
/** An entry is logged once it has taken this long, in case the process is killed before it ends. */
const UNFINISHED_MS = 2_000;

type ApplyPorts = Pick<ReplicaPorts, 'machine' | 'watches' | 'scheduler' | 'clock' | 'probe'> & {
  /** Null if tracing is disabled. */
  readonly traces: EntryTraces | null;
};

export interface ApplyEvents {
  /** Called after each entry, in order. */
  applied(entry: Entry, applied: Applied): void;
  /** Called after each slice. */
  sliceDone(index: Index): void;
}

/**
 * Applies committed entries in order. A write is staged by `prefetch`, one slice each time, so
 * applying it performs no I/O. The loop pauses while the engine or the delivery of watch events is
 * too far behind, and while a snapshot is being installed.
 *
 * Invariant: entries are applied without gaps.
 */
export class ApplyLoop {
  readonly #options: ReplicaOptions;
  readonly #ports: ApplyPorts;
  readonly #events: ApplyEvents;
  readonly #queue = new Fifo<Entry>();
  /** Entries up to this index have been read ahead. */
  #readAheadIndex: Index = 0;
  #state: 'idle' | 'scheduled' | 'waiting' | 'paused' = 'idle';
  /** Incremented by `pause`, so that prefetches for a replaced state are ignored. */
  #generation = 0;
  /** The auth version against which the watchers' permissions were last checked. */
  #authVersion = 0;
  /** The entry that did not finish in one slice, and when to log it. */
  #unfinished = { index: 0, reportMs: 0 };
  readonly #warningMs: number;
  readonly #durations: ApplyDurations;

  constructor(options: ReplicaOptions, ports: ApplyPorts, events: ApplyEvents) {
    this.#options = options;
    this.#ports = ports;
    this.#events = events;
    this.#durations = new ApplyDurations(ports.probe);
    this.#warningMs = options.warningApplyMs ?? WARNING_MS;
  }

  get backlog(): number {
    return this.#queue.length;
  }

  /**
   * Queues committed entries. Raft bounds the queue through `committedBytesMax` and `appliedTo`.
   */
  push(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const isSkipped = entry.index === this.#options.skippedIndex;
      this.#queue.push(isSkipped ? { ...entry, data: EMPTY_BYTES } : entry);
    }
    if (this.#state === 'idle') this.run();
  }

  /** Applies one slice. Also resumes the loop after the engine has caught up. */
  run(): void {
    if (this.#state === 'waiting' || this.#state === 'paused') return;
    this.#state = 'idle';
    const { machine, clock, watches } = this.#ports;
    const startMs = clock.monotonicMs();
    let nowMs = startMs;
    let count = 0;
    let sliceOver = false;
    if (this.backlog > 1) watches.cork();
    for (let entry = this.#queue.peek(); entry !== undefined; entry = this.#queue.peek()) {
      sliceOver = count === SLICE_ENTRIES || nowMs - startMs >= SLICE_MS;
      if (sliceOver || machine.overlayBytes >= this.#options.overlayBytesMax) break;
      if (this.#waitsForWatchers()) break;
      try {
        if (!this.#prefetched(entry, nowMs)) break;
        nowMs = this.#apply(entry, nowMs);
      } catch (error) {
        throw entryFailure(entry, error);
      }
      count++;
    }
    watches.uncork();
    if (count > 0) this.#events.sliceDone(machine.appliedIndex);
    if (sliceOver && this.backlog > 0 && this.#state === 'idle') this.#scheduleSlice();
  }

  /** Discards the queued entries and stops, for a snapshot installation or a shutdown. */
  pause(): void {
    this.#state = 'paused';
    this.#generation++;
    this.#queue.clear();
  }

  resume(): void {
    assert(this.#state === 'paused', 'ApplyLoop: was paused');
    this.#state = 'idle';
    this.#checkWatchPermissions();
    this.run();
  }

  #waitsForWatchers(): boolean {
    const { pacer } = this.#ports.watches;
    // Reads and renewals wait for the backlog, and matter more than a watcher's delay.
    if (!pacer.mustWait && !(pacer.shouldWait && this.backlog <= SLICE_ENTRIES)) return false;
    const generation = this.#generation;
    this.#state = 'waiting';
    pacer.wait(() => this.#endWait(generation));
    return true;
  }

  #endWait(generation: number): void {
    if (generation !== this.#generation) return;
    this.#state = 'idle';
    this.run();
  }

  #prefetched(entry: Entry, nowMs: number): boolean {
    const generation = this.#generation;
    let isSynchronous = true;
    const ready = this.#ports.machine.prefetch(entry, () => {
      if (!isSynchronous) this.#endWait(generation);
    });
    isSynchronous = false;
    if (ready) return true;
    this.#state = 'waiting';
    this.#reportUnfinished(entry, nowMs);
    this.#readAhead();
    return false;
  }

  #reportUnfinished(entry: Entry, nowMs: number): void {
    if (this.#unfinished.index !== entry.index) {
      this.#unfinished = { index: entry.index, reportMs: nowMs + UNFINISHED_MS };
    } else if (nowMs >= this.#unfinished.reportMs) {
      this.#unfinished.reportMs = Infinity;
      this.#ports.probe.log('warn', `still applying ${describeEntry(entry)}`);
    }
  }

  #readAhead(): void {
    for (let at = 1; at <= READ_AHEAD_ENTRIES && at < this.#queue.length; at++) {
      const entry = this.#queue.peek(at) as Entry;
      if (entry.index <= this.#readAheadIndex) continue;
      this.#readAheadIndex = entry.index;
      if (!this.#ports.machine.readAhead(entry)) return;
    }
  }

  /** Applies one entry and returns the time at which it finished. */
  #apply(entry: Entry, nowMs: number): number {
    const { machine, clock, traces } = this.#ports;
    assertEq(entry.index, machine.appliedIndex + 1, 'apply: the next entry');
    const applied = machine.apply(entry, nowMs);
    this.#queue.shift();
    this.#checkWatchPermissions();
    traces?.applied(entry);
    this.#events.applied(entry, applied);
    const afterMs = clock.monotonicMs();
    this.#durations.observe(applied, afterMs - nowMs);
    if (afterMs - nowMs >= this.#warningMs) this.#reportSlow(entry, applied, afterMs - nowMs);
    return afterMs;
  }

  /** Cancels watchers that lost their permission before they can receive any later event. */
  #checkWatchPermissions(): void {
    const { version } = this.#ports.machine.auth;
    if (version === this.#authVersion) return;
    this.#authVersion = version;
    this.#ports.watches.permissionsChanged();
  }

  /**
   * Reports a slow entry. Each takes at least `warningMs`, which limits the rate of these lines.
   */
  #reportSlow(entry: Entry, { operation, result }: Applied, tookMs: number): void {
    const { probe } = this.#ports;
    probe.count('etcd_server_slow_apply_total');
    probe.log('warn', 'apply request took too long', {
      took: `${tookMs.toFixed(3)}ms`,
      'expected-duration': `${this.#warningMs}ms`,
      prefix: '',
      request: operation === '' ? '' : describeRequest(InternalRaftRequest, entry.data),
      index: entry.index,
      bytes: entry.data.length,
      ...(result.ok ? {} : { error: result.code }),
    });
  }

  #scheduleSlice(): void {
    this.#state = 'scheduled';
    this.#ports.scheduler.yieldTo(() => {
      if (this.#state === 'scheduled') this.run();
    });
  }
}

const MS_PER_S = 1_000;

/** The series of one operation, created on first use. */
interface OperationSeries {
  succeeded: ProbeSeries | null;
  failed: ProbeSeries | null;
}

/** Records `etcd_server_apply_duration_seconds` by operation and success, and caches the series. */
class ApplyDurations {
  readonly #probe: Probe;
  /** Bounded, because the state machine has a fixed set of operation names. */
  readonly #operations = new Map<string, OperationSeries>();
  /** The previous entry's operation, which the next entry usually repeats. */
  #lastName = '';
  #last: OperationSeries = { succeeded: null, failed: null };

  constructor(probe: Probe) {
    this.#probe = probe;
  }

  /** Records that an entry took `ms` to apply. Skips empty entries and configuration changes. */
  observe({ operation, result }: Applied, ms: number): void {
    if (operation === '') return;
    if (operation !== this.#lastName) {
      this.#lastName = operation;
      this.#last = this.#operations.get(operation) ?? { succeeded: null, failed: null };
      this.#operations.set(operation, this.#last);
    }
    const cached = this.#last;
    const series = result.ok
      ? (cached.succeeded ??= this.#series(operation, 'true'))
      : (cached.failed ??= this.#series(operation, 'false'));
    series.observe(ms / MS_PER_S);
  }

  #series(op: string, success: string): ProbeSeries {
    const labels = Object.freeze({ version: 'v3', op, success });
    return seriesOf(this.#probe, 'etcd_server_apply_duration_seconds', labels);
  }
}

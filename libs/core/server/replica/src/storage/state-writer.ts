import {
  type Engine,
  type EngineOp,
  type Index,
  type FatalCause,
  fatalCauseOf,
} from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import type { Machine } from '@conclave/statemachine';
import type { ReplicaContext } from '../context.js';
import type { ReplicaOptions } from '../options.js';
import { FlushSizer } from './flush-sizer.js';
import { SpaceReclaim } from './space-reclaim.js';

/** A batch starts once this many bytes are pending, or this long after the last periodic one. */
const BATCH_BYTES = 512 * 1024;
const BATCH_MS = 500;
/** The interval while a backup, a snapshot, an import or a compaction waits for the batch. */
const AWAITED_BATCH_MS = 50;
/** A flush is due after this share of the state, but not before this share of `flushBytes`. */
const FLUSH_STATE_SHARE = 1 / 8;
const FLUSH_SHARE_MIN = 1 / 2;
/** A flush exceeds its size by up to one batch. */
const BATCHES_PER_FLUSH_MIN = 4;

/** How long followers and the continuous backup may delay the removal of damaged log entries. */
const DAMAGE_RETENTION_MS = 5_000;

export interface StateWriterEvents {
  /** Returns the index, at most `wanted`, up to which the log may be cut. */
  cutLimit(wanted: Index): Index;
  batchDone(): void;
  /** Calls `done`, possibly synchronously, once every applied entry is in the durable log. */
  whenAppliedIsDurable(done: () => void): void;
}

/**
 * Writes applied changes to the engine, and cuts the log once they are flushed.
 *
 * One batch is in flight at a time. No request waits for a batch, so small ones are delayed to
 * amortize the fixed cost. A completed batch is not durable, because the engine's WAL is not relied
 * on. The engine is flushed within `flushBytes` or `flushIntervalMs`. The log is cut only up to the
 * index that was written before a completed flush, and only as far as `LogRetention` allows. After
 * a crash, the log is the only copy of the changes since that flush.
 *
 * Invariant: cut <= flushed <= written <= applied. The written index is also in the durable log, which
 * recovery relies on, so a batch waits for entries that were applied ahead of a slow disk.
 */
export class StateWriter {
  readonly #options: ReplicaOptions;
  readonly #context: ReplicaContext;
  readonly #events: StateWriterEvents;
  readonly space: SpaceReclaim;
  readonly flushSizer = new FlushSizer();
  #engine: Engine;
  readonly #log: DurableLog;
  #writing = false;
  #flushing = false;
  #cutting = false;
  #stopped = false;
  #bytesSinceFlush = 0;
  #flushBytesForDisk = this.flushSizer.bytesMax;
  #lastFlush: { readonly atMs: number; readonly cpuMs: number } | null = null;
  #changedMs: number | null = null;
  /** When `poll` last tried to start a batch. */
  #batchPolledMs = Number.NEGATIVE_INFINITY;
  /** Since when the log has had damaged entries. */
  #damagedMs: number | null = null;
  #written: Index;
  #flushed: Index;
  readonly #idle: (() => void)[] = [];
  readonly #afterBatch: (() => void)[] = [];
  /** The pending calls of `whenWritten`, by ascending index. */
  readonly #writeWaiters: { readonly index: Index; readonly done: () => void }[] = [];

  constructor(context: ReplicaContext, events: StateWriterEvents) {
    const { options, machine } = context;
    this.#options = options;
    this.#context = context;
    this.#engine = context.engine;
    this.#log = context.log;
    this.#written = machine.appliedIndex;
    this.#flushed = machine.appliedIndex;
    this.#events = events;
    this.space = new SpaceReclaim(context.engine, options.quotaBytes ?? Number.POSITIVE_INFINITY, {
      ...context,
      fatal: (message, cause) => this.#fail(message, cause),
    });
  }

  get engine(): Engine {
    return this.#engine;
  }

  get busy(): boolean {
    return this.#writing || this.#flushing || this.#cutting;
  }

  get machine(): Machine {
    return this.#context.machine;
  }

  /** Unflushed rows take memory, so a small state, which is cheap to rewrite, is flushed earlier. */
  get #flushBytes(): number {
    const { flushBytes } = this.#options;
    const share = this.#engine.sizeBytes().inUse * FLUSH_STATE_SHARE;
    return Math.min(
      flushBytes,
      this.#flushBytesForDisk,
      Math.max(flushBytes * FLUSH_SHARE_MIN, share),
    );
  }

  /** Starts a batch if enough applied bytes are pending. */
  maybeWriteBatch(): void {
    // Applying pauses at `overlayBytesMax`, and must not wait for the next poll.
    const bytes = Math.min(
      BATCH_BYTES,
      this.#options.overlayBytesMax,
      this.#flushBytesForDisk / BATCHES_PER_FLUSH_MIN,
    );
    if (this.machine.overlayBytes >= bytes) this.writeBatch();
  }

  /** Starts a batch if none is in flight and there is something to write. */
  writeBatch(): void {
    if (this.#writing || this.#stopped) return;
    const { ops, appliedIndex } = this.machine.takeBatch();
    if (ops.length === 0) return;
    this.#writing = true;
    this.#events.whenAppliedIsDurable(() => this.#write(ops, appliedIndex));
  }

  #write(ops: readonly EngineOp[], appliedIndex: Index): void {
    let bytes = 0;
    for (const op of ops) {
      if (op.type === 'put') bytes += op.key.length + op.value.length;
    }
    const startMs = this.#context.clock.monotonicMs();
    this.#changedMs ??= startMs;
    this.#engine.write(ops, (failure) => {
      if (failure) {
        this.#fail(`cannot write the state: ${failure.message}`, fatalCauseOf(failure));
        return;
      }
      this.#writing = false;
      this.#written = appliedIndex;
      // A flush that started during this batch does not cover it.
      this.#changedMs ??= startMs;
      this.#bytesSinceFlush += bytes;
      const seconds = (this.#context.clock.monotonicMs() - startMs) / 1_000;
      this.#context.probe.observe('etcd_disk_backend_commit_duration_seconds', seconds);
      this.#flushBytesForDisk = Math.max(this.flushSizer.bytesMax, this.#engine.flushBytesMin ?? 0);
      this.machine.batchDone();
      this.maybeWriteBatch();
      this.#events.batchDone();
      for (const done of this.#afterBatch.splice(0)) done();
      this.#notifyWritten();
      if (this.#bytesSinceFlush >= this.#flushBytes) this.flush();
      this.#notifyIdle();
    });
  }

  /** Calls `done` when the batch in flight is written, or at once if there is none. */
  afterBatch(done: () => void): void {
    if (this.#writing) this.#afterBatch.push(done);
    else done();
  }

  /** Calls `done`, possibly synchronously, once the engine has all entries applied so far. */
  whenWritten(done: () => void): void {
    this.#writeWaiters.push({ index: this.machine.appliedIndex, done });
    this.#notifyWritten();
  }

  /** Starts a batch or a flush if its interval has passed. */
  poll(nowMs: number): void {
    const isAwaited = this.#writeWaiters.length > 0 || this.machine.store.isBatchAwaited;
    if (nowMs - this.#batchPolledMs >= (isAwaited ? AWAITED_BATCH_MS : BATCH_MS)) {
      this.#batchPolledMs = nowMs;
      this.writeBatch();
    }
    if (this.#changedMs !== null && nowMs - this.#changedMs >= this.#options.flushIntervalMs) {
      this.flush();
    }
    if (this.#holdsSkippedEntry(this.#written) && !this.#cutting) this.flush();
    if (this.#stopped) return;
    this.#cutDamage(nowMs);
    this.space.poll(nowMs);
  }

  /** Makes damaged log entries durable in the state, and then removes them from the log. */
  #cutDamage(nowMs: number): void {
    const index = this.#log.damagedIndex;
    this.#damagedMs = index > this.#log.cut.index ? (this.#damagedMs ?? nowMs) : null;
    if (this.#damagedMs === null || this.#cutting) return;
    if (this.#flushed < index) {
      this.writeBatch();
      if (this.#flushed < this.#written) this.flush();
    } else if (
      nowMs - this.#damagedMs >= DAMAGE_RETENTION_MS ||
      this.#events.cutLimit(index) >= index
    )
      this.#cutTo(index);
  }

  /** Makes everything written durable, then cuts the log if it has grown enough. */
  flush(): void {
    if (this.#flushing || this.#stopped) return;
    const writtenIndex = this.#written;
    const [bytes, startMs] = [this.#bytesSinceFlush, this.#context.clock.monotonicMs()];
    this.flushSizer.flushStarted();
    this.#flushing = true;
    this.#bytesSinceFlush = 0;
    this.#changedMs = null;
    this.#engine.flush((failure) => {
      if (failure) {
        this.#fail(`cannot flush the state: ${failure.message}`, fatalCauseOf(failure));
        return;
      }
      this.#flushing = false;
      const { clock } = this.#context;
      const [before, atMs, cpuMs] = [this.#lastFlush, clock.monotonicMs(), clock.cpuMs?.() ?? 0];
      this.#lastFlush = { atMs, cpuMs };
      const cpuShare = before === null ? 0 : (cpuMs - before.cpuMs) / (atMs - before.atMs);
      this.flushSizer.flushEnded(bytes, atMs - startMs, cpuShare);
      if (writtenIndex > this.#flushed) this.#flushed = writtenIndex;
      this.#cut();
      this.#notifyIdle();
    });
  }

  /** Writes and flushes all remaining changes for a shutdown, then calls `done`. */
  drain(done: () => void): void {
    // Wait for the batch in flight, then for one with the changes applied meanwhile.
    this.#whenIdle(() => {
      this.writeBatch();
      this.#whenIdle(() => {
        if (this.#flushed < this.#written) this.flush();
        this.#whenIdle(done);
      });
    });
  }

  /** Stops starting work and waits for the work in flight, before a snapshot replaces the state. */
  pause(done: () => void): void {
    this.#stopped = true;
    this.#whenIdle(done);
  }

  /** Resumes with the engine of an installed snapshot. */
  resume(engine: Engine, applied: Index): void {
    this.#engine = engine;
    this.#stopped = false;
    this.#written = applied;
    this.#flushed = applied;
    this.#bytesSinceFlush = 0;
    this.#changedMs = null;
    this.space.attach(engine);
    this.#notifyWritten();
  }

  /** Reports whether the log has a skipped entry at or below `index`. */
  #holdsSkippedEntry(index: Index): boolean {
    const { skippedIndex = 0 } = this.#options;
    return this.#log.cut.index < skippedIndex && skippedIndex <= index;
  }

  #cut(): void {
    const { catchUpEntries, catchUpBytes, snapshotCount } = this.#options;
    const cutIndex = this.#log.cut.index;
    const bySize = Math.min(this.#flushed, this.#log.cutIndexFor(catchUpBytes));
    const isForced = this.#holdsSkippedEntry(this.#flushed);
    const target = isForced
      ? this.#flushed
      : this.#events.cutLimit(Math.max(this.#flushed - catchUpEntries, bySize));
    const isDue = target - cutIndex >= snapshotCount || (bySize > cutIndex && target >= bySize);
    if (this.#cutting || !(isDue || isForced)) return;
    this.#cutTo(target);
  }

  #cutTo(target: Index): void {
    this.#cutting = true;
    this.#log.cutTo(target, this.machine.confState, (failure) => {
      if (failure) {
        this.#fail(`cannot compact the WAL: ${failure.message}`);
        return;
      }
      this.#cutting = false;
      this.#context.probe.log('info', 'compacted Raft logs', { 'compact-index': target });
      this.#context.raft.logCut(this.#log.cut.index, this.#log.cut.term);
      this.#notifyIdle();
    });
  }

  #notifyWritten(): void {
    const waiters = this.#writeWaiters;
    while (waiters[0] !== undefined && waiters[0].index <= this.#written) waiters.shift()?.done();
  }

  #whenIdle(done: () => void): void {
    if (this.busy) this.#idle.push(done);
    else done();
  }

  #notifyIdle(): void {
    while (!this.busy && this.#idle.length > 0) (this.#idle.shift() as () => void)();
  }

  #fail(message: string, cause?: FatalCause): void {
    this.#stopped = true;
    this.#context.fatal(message, cause);
  }
}

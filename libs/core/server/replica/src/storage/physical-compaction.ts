import { yieldToBackground } from '@conclave/base';
import type { ReplicaContext } from '../context.js';
import type { SnapshotInstaller } from './snapshot-installer.js';
import type { StateWriter } from './state-writer.js';

/** Bounds the deletions that accumulate for the next batch while one is being written. */
const STEPS_PER_BATCH_MAX = 4;

/**
 * Deletes compacted revisions, one slice per event-loop iteration. A run continues until nothing is
 * left, so it also covers compactions that are applied meanwhile.
 */
export class PhysicalCompaction {
  readonly #context: ReplicaContext;
  readonly #writer: StateWriter;
  readonly #installer: SnapshotInstaller;
  #running = false;
  #startMs = 0;
  #steps = 0;

  constructor(context: ReplicaContext, writer: StateWriter, installer: SnapshotInstaller) {
    this.#context = context;
    this.#writer = writer;
    this.#installer = installer;
  }

  /** Resumes any unfinished compaction after a state was loaded. */
  resume(): void {
    if (this.#context.machine.store.compactRevision > 0) this.#start(0);
  }

  /** Call this after a compaction was applied. */
  start(): void {
    this.#writer.space.compacted();
    this.#start(1);
  }

  #start(steps: number): void {
    this.#steps = Math.max(this.#steps, steps);
    if (this.#running) return;
    this.#running = true;
    this.#startMs = this.#context.clock.monotonicMs();
    this.#context.scheduler.yieldTo(() => this.#step());
  }

  #step(): void {
    const { machine, scheduler, probe, clock } = this.#context;
    if (this.#context.replica.isStopped || this.#installer.running) {
      this.#running = false;
      this.#steps = 0;
      return;
    }
    const stepMs = clock.monotonicMs();
    const dropped = machine.store.droppedVersions;
    const more = machine.store.compactionStep();
    const pauseMs = clock.monotonicMs() - stepMs;
    // A step that only waited for the hash would otherwise start a tiny batch in every iteration.
    if (!more || machine.store.droppedVersions > dropped) this.#writer.writeBatch();
    if (this.#steps > 0) {
      probe.observe('etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds', pauseMs);
    }
    if (more) {
      this.#steps++;
      const next = (): void =>
        machine.store.afterResponses(() => yieldToBackground(scheduler, () => this.#step()));
      if (this.#steps % STEPS_PER_BATCH_MAX === 0) this.#writer.afterBatch(next);
      else next();
      return;
    }
    this.#running = false;
    const steps = this.#steps;
    this.#steps = 0;
    if (steps === 0) return;
    const tookMs = clock.monotonicMs() - this.#startMs;
    probe.observe('etcd_debugging_mvcc_db_compaction_total_duration_milliseconds', tookMs);
    const wallSeconds = Math.floor(clock.wallMs() / 1_000);
    probe.gauge('etcd_debugging_mvcc_db_compaction_last', wallSeconds);
    probe.log('info', 'finished scheduled compaction', {
      'compact-revision': machine.store.compactRevision,
      took: `${tookMs.toFixed(3)}ms`,
    });
  }
}

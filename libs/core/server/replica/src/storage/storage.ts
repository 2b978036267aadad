/**
 * The member's durable data: the log, and the state that is built from it. The loop passes in the
 * appends, committed entries and snapshots of each `Ready`, and receives their completions as events.
 */
import { type Engine, type Index, assert, fatalCauseOf, isDamage } from '@conclave/base';
import type { RaftAppend, SlotSnapshotMeta } from '@conclave/raft';
import type { Entry, SnapshotMeta } from '@conclave/wire';
import type { ReplicaContext } from '../context.js';
import { EntryTraces } from '../telemetry/entry-traces.js';
import { reportSlowSync } from '../telemetry/reports.js';
import type { LatencyRecorder } from '../telemetry/latency-recorder.js';
import { POLL_MS } from '../time/poll-scheduler.js';
import { type ApplyEvents, ApplyLoop } from './apply-loop.js';
import { DiskMeter } from './disk-meter.js';
import { LogRetention } from './log-retention.js';
import { PhysicalCompaction } from './physical-compaction.js';
import { SnapshotInstaller } from './snapshot-installer.js';
import { StateWriter } from './state-writer.js';

/** etcd's threshold for the "slow fdatasync" warning. */
const SLOW_SYNC_MS = 1_000;

export interface StorageEvents extends ApplyEvents {
  /** Called once these appends, and all earlier ones, are durable. */
  durable(appends: readonly RaftAppend[]): void;
  /** Called after a snapshot replaced the state. */
  installed(): void;
}

export class Storage {
  readonly disk: DiskMeter;
  readonly writer: StateWriter;
  readonly retention: LogRetention;
  readonly compaction: PhysicalCompaction;
  readonly #context: ReplicaContext;
  readonly #events: StorageEvents;
  readonly #apply: ApplyLoop;
  readonly #installer: SnapshotInstaller;
  /** Null if tracing is disabled. */
  readonly #traces: EntryTraces | null;
  #appendsInFlight = 0;
  /** Whether the last write of entries lasted for a poll interval. */
  #wasSlow = false;
  /** The pending call of `whenAppliedIsDurable`, and the number of appends that it waits for. */
  #barrier: { appends: number; readonly done: () => void } | null = null;
  /** Appends that contain only messages and wait for an earlier write, in order. */
  #messageOnlyAppends: RaftAppend[] = [];

  constructor(context: ReplicaContext, events: StorageEvents) {
    const { options, raft, slots, transport, tracer } = context;
    this.#context = context;
    this.#events = events;
    this.#traces = tracer ? new EntryTraces(tracer) : null;
    this.disk = new DiskMeter(context.log);
    context.log.onDamage((error) =>
      context.probe.log('warn', 'replacing a damaged WAL file', {
        error,
        advice: 'check the disk, and exclude the data directory and --wal-dir from cleanup jobs',
      }),
    );
    this.retention = new LogRetention({
      ...context,
      archivers: context.hooks.archivers,
      stateBytes: () => this.engine.sizeBytes().inUse,
      progress: () => raft.status().progress,
      slot: slots.slotOf(options.memberId),
      isConnected: (slot) => transport.connectedSinceMs(slots.idOf(slot)) !== null,
    });
    this.writer = new StateWriter(context, {
      cutLimit: (wanted) => this.retention.limit(wanted),
      // Applying may have paused because the engine was too far behind.
      batchDone: () => this.#apply.run(),
      whenAppliedIsDurable: (done) => this.#whenAppliedIsDurable(done),
    });
    this.#apply = new ApplyLoop(options, { ...context, traces: this.#traces }, events);
    this.#installer = new SnapshotInstaller(context, this.#apply, this.writer);
    this.compaction = new PhysicalCompaction(context, this.writer, this.#installer);
  }

  get engine(): Engine {
    return this.writer.engine;
  }

  get isWriting(): boolean {
    return this.#appendsInFlight > 0;
  }

  /** Applies no further entries. */
  stop(): void {
    this.#traces?.clear();
    this.#apply.pause();
  }

  /**
   * Calls `done` once every applied entry is in the durable log, even after `stop`. At most one call
   * may be pending.
   */
  #whenAppliedIsDurable(done: () => void): void {
    assert(this.#barrier === null, 'whenAppliedIsDurable: one call at a time');
    if (!this.#context.raft.hasAppliedAhead || this.#appendsInFlight === 0) done();
    else this.#barrier = { appends: this.#appendsInFlight, done };
  }

  /** Applies committed entries, now or in later slices. */
  apply(entries: readonly Entry[], nowMs: number): void {
    this.#context.replica.latencies.committed((entries[entries.length - 1] as Entry).index, nowMs);
    this.#traces?.committed(entries);
    this.#apply.push(entries);
  }

  append(append: RaftAppend): void {
    const { clock, probe, log, slots, raft, pollScheduler, replica } = this.#context;
    const { latencies } = replica;
    const traces = this.#traces;
    const { entries } = append;
    const hardState = append.hardState && {
      ...append.hardState,
      vote: slots.idOf(append.hardState.vote),
    };
    if (hardState === null && entries.length === 0) {
      // There is nothing to write, so this append is complete as soon as the previous one is.
      if (this.#appendsInFlight === 0) this.#events.durable([append]);
      else this.#messageOnlyAppends.push(append);
      return;
    }
    const startMs = clock.monotonicMs();
    const traced = traces === null ? null : traces.appending(entries, raft.isLeader);
    const group = entries.length === 0 ? -1 : recordAppend(latencies, entries, startMs);
    this.#appendsInFlight++;
    // `DiskMeter` samples a write with polls, which are not worth their cost on a fast disk.
    if (this.#wasSlow) pollScheduler.pollBy(startMs, startMs);
    log.append({ hardState, entries }, (failure) => {
      this.#appendsInFlight--;
      if (failure) {
        // After a failed sync, the kernel may have dropped the pages, so a retry could falsely succeed.
        this.#context.fatal(`cannot write the WAL: ${failure.message}`);
        return;
      }
      this.#advanceBarrier();
      if (replica.isStopped) return;
      if (traced !== null) traces?.written(traced);
      if (entries.length > 0) {
        const nowMs = clock.monotonicMs();
        const ms = nowMs - startMs;
        latencies.durable(group, nowMs);
        this.writer.flushSizer.appended(ms);
        this.#wasSlow = ms >= POLL_MS;
        pollScheduler.markActive(nowMs);
        // With O_DSYNC, one call both writes and syncs, so both metrics have the same value.
        probe.observe('etcd_disk_wal_fsync_duration_seconds', ms / 1_000);
        probe.observe('etcd_disk_wal_write_duration_seconds', ms / 1_000);
        probe.gauge('etcd_disk_wal_write_bytes_total', log.writtenBytes);
        if (ms > SLOW_SYNC_MS) reportSlowSync(probe, ms, SLOW_SYNC_MS);
      }
      this.disk.appended();
      const appends = [append];
      while (this.#messageOnlyAppends[0]?.sequence === append.sequence + appends.length) {
        appends.push(this.#messageOnlyAppends.shift() as RaftAppend);
      }
      this.#events.durable(appends);
      if (this.#appendsInFlight === 0) this.#installer.appendsDone();
    });
  }

  #advanceBarrier(): void {
    const barrier = this.#barrier;
    if (barrier === null || --barrier.appends > 0) return;
    this.#barrier = null;
    barrier.done();
  }

  /** Reads the entries that a lagging follower needs. */
  read(id: number, lo: Index, hi: Index, bytesMax: number): void {
    const { log, machine, raft, replica } = this.#context;
    log.read(lo, hi, bytesMax, (failure, entries) => {
      // A shutdown may close the log during a read.
      if (replica.isStopped) return;
      // Raft reads applied entries only for followers. It retries, and sends a snapshot after the repair.
      if (failure && !(isDamage(failure) && lo <= machine.appliedIndex)) {
        this.#context.fatal(`cannot read the WAL: ${failure.message}`, fatalCauseOf(failure));
        return;
      }
      raft.entriesRead(id, entries);
      replica.wake();
    });
  }

  /**
   * A snapshot is taken from the engine. If that lagged behind the entry that added the receiver,
   * the receiver could not install the snapshot, and the whole transfer would be repeated.
   */
  sendSnapshot(slot: number): void {
    const { raft, slots, replica } = this.#context;
    const { retention, writer } = this;
    const to = slots.idOf(slot);
    writer.whenWritten(() => {
      if (replica.isStopped || !raft.isLeader) return;
      this.#context.snapshots.send(to, (meta: SnapshotMeta | null) => {
        if (replica.isStopped) return;
        if (meta && raft.sendSnapshot(slot, meta)) retention.delivered(slot, meta.index);
        raft.reportSnapshot(slot, meta !== null);
        replica.wake();
      });
    });
  }

  install(slotMeta: SlotSnapshotMeta): void {
    const { raft, slots, replica } = this.#context;
    const meta = { ...slotMeta, confState: slots.toIds(slotMeta.confState) };
    this.#installer.start(meta, this.#appendsInFlight, (outcome) => {
      if (typeof outcome === 'object') {
        this.#context.fatal(outcome.failed);
        return;
      }
      if (replica.isStopped) return;
      if (outcome === 'missing') raft.snapshotFailed();
      else {
        raft.snapshotInstalled(slotMeta);
        this.#traces?.clear();
        this.#apply.resume();
        this.#events.installed();
      }
      replica.wake();
    });
  }
}

/** Records an append in the recorder, and returns its group number. */
function recordAppend(
  latencies: LatencyRecorder,
  entries: readonly Entry[],
  nowMs: number,
): number {
  const first = entries[0] as Entry;
  const last = entries[entries.length - 1] as Entry;
  return latencies.appended(first.index, last.index, nowMs);
}

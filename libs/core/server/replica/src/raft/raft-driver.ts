import { assert, type Index } from '@conclave/base';
import type { RaftAppend, RawNode, Ready, SlotSnapshotMeta, SoftState } from '@conclave/raft';
import type { Entry, RaftMessage, SnapshotMeta } from '@conclave/wire';
import type { ApplyLoop } from '../apply/apply-loop.js';
import type { EntryTraces } from '../telemetry/entry-traces.js';
import type { LogRetention } from '../snapshots/log-retention.js';
import type { ReplicaPorts } from '../options.js';
import type { ReadQueue } from '../reads/read-queue.js';
import { reportSlowSync } from '../telemetry/reports.js';
import type { SlotTable } from './slot-table.js';
import { SnapshotInstaller } from '../snapshots/snapshot-installer.js';
import type { StateWriter } from '../apply/state-writer.js';
import { POLL_MS, type PollScheduler } from '../time/poll-scheduler.js';
import type { LatencyTimeline } from '../telemetry/timeline.js';

/** etcd's threshold for the "slow fdatasync" warning. */
const SLOW_SYNC_MS = 1_000;

export interface RaftDriverParts {
  readonly raft: RawNode;
  readonly slots: SlotTable;
  readonly reads: ReadQueue;
  readonly apply: ApplyLoop;
  readonly writer: StateWriter;
  readonly retention: LogRetention;
  /** Null if tracing is disabled. */
  readonly traces: EntryTraces | null;
  readonly timeline: LatencyTimeline;
  readonly pollScheduler: PollScheduler;
}

export interface RaftDriverEvents {
  softState(state: SoftState): void;
  /** Called when an append became durable. */
  written(): void;
  /** Returns the message to send in place of `message`, or null to drop it. */
  outgoing(message: RaftMessage): RaftMessage | null;
  /** Called after a snapshot replaced the state. */
  installed(): void;
  fatal(message: string): void;
}

/**
 * Processes each `Ready`: passes its parts to the log, the peers, the apply loop, the read queue
 * and the snapshot transfer, and reports their completions to Raft. All inputs of one event-loop
 * iteration are drained together.
 *
 * Invariant: the `messages` of an append are sent only after that append is durable.
 */
export class RaftDriver {
  readonly #ports: ReplicaPorts;
  readonly #parts: RaftDriverParts;
  readonly #events: RaftDriverEvents;
  /** Outgoing messages by slot, so that each peer receives one frame per drain, in order. */
  readonly #outbox = new Map<number, RaftMessage[]>();
  readonly #installer: SnapshotInstaller;
  #drainScheduled = false;
  #draining = false;
  #stopped = false;
  #appendsInFlight = 0;
  /** Whether the last write of entries lasted for a poll interval. */
  #wasSlow = false;
  /** The pending call of `whenAppliedIsDurable`, and the number of appends that it waits for. */
  #barrier: { appends: number; readonly done: () => void } | null = null;
  /** Appends that contain only messages and wait for an earlier write, in order. */
  #messageOnlyAppends: RaftAppend[] = [];

  constructor(ports: ReplicaPorts, parts: RaftDriverParts, events: RaftDriverEvents) {
    this.#ports = ports;
    this.#parts = parts;
    this.#events = events;
    this.#installer = new SnapshotInstaller(ports, parts.apply, parts.writer);
  }

  get installing(): boolean {
    return this.#installer.running;
  }

  get isWriting(): boolean {
    return this.#appendsInFlight > 0;
  }

  /** Makes the driver ignore all later completions. */
  stop(): void {
    this.#stopped = true;
    this.#parts.traces?.clear();
  }

  /**
   * Calls `done` once every applied entry is in the durable log, even after `stop`. At most one call
   * may be pending.
   */
  whenAppliedIsDurable(done: () => void): void {
    assert(this.#barrier === null, 'whenAppliedIsDurable: one call at a time');
    if (!this.#parts.raft.hasAppliedAhead || this.#appendsInFlight === 0) done();
    else this.#barrier = { appends: this.#appendsInFlight, done };
  }

  /** Schedules a drain. */
  wake(): void {
    if (this.#drainScheduled || this.#stopped) return;
    this.#drainScheduled = true;
    this.#ports.scheduler.yieldTo(() => {
      this.#drainScheduled = false;
      this.drain();
    });
  }

  drain(): void {
    if (this.#draining || this.#stopped) return;
    const { raft, reads, writer } = this.#parts;
    this.#draining = true;
    reads.flush(this.#ports.clock.monotonicMs());
    while (!this.#stopped && raft.hasReady()) this.#handle(raft.ready());
    this.#draining = false;
    // A fatal error may have stopped the member during the drain. If so, send nothing.
    if (this.#stopped) return;
    this.#flushOutbox();
    writer.maybeWriteBatch();
  }

  #queue(messages: readonly RaftMessage[]): void {
    for (const original of messages) {
      const message = this.#events.outgoing(original);
      if (message === null) continue;
      const queue = this.#outbox.get(message.to);
      if (queue) queue.push(message);
      else this.#outbox.set(message.to, [message]);
    }
  }

  #flushOutbox(): void {
    if (this.#outbox.size === 0) return;
    for (const [slot, messages] of this.#outbox) {
      this.#ports.transport.send(this.#parts.slots.idOf(slot), messages);
    }
    this.#outbox.clear();
  }

  #handle(ready: Ready): void {
    const { reads, apply, traces, timeline } = this.#parts;
    const nowMs = this.#ports.clock.monotonicMs();
    if (ready.softState) {
      this.#parts.pollScheduler.markAlert(nowMs);
      this.#events.softState(ready.softState);
    }
    this.#queue(ready.messages);
    if (ready.append) this.#append(ready.append);
    if (ready.readsDropped.length > 0) reads.dropped(ready.readsDropped, nowMs);
    for (const state of ready.readStates) reads.confirmed(state.context, state.index, nowMs);
    for (const { id, lo, hi, bytesMax } of ready.entriesRequests) this.#read(id, lo, hi, bytesMax);
    const committed = ready.committed[ready.committed.length - 1];
    if (committed !== undefined) {
      timeline.committed(committed.index, nowMs);
      traces?.committed(ready.committed);
      apply.push(ready.committed);
    }
    for (const slot of ready.snapshotsToSend) this.#sendSnapshot(slot);
    if (ready.snapshotToInstall) this.#install(ready.snapshotToInstall);
  }

  #append(append: RaftAppend): void {
    const { clock, probe, log } = this.#ports;
    const { slots, raft, traces, timeline, pollScheduler } = this.#parts;
    const { entries } = append;
    const hardState = append.hardState && {
      ...append.hardState,
      vote: slots.idOf(append.hardState.vote),
    };
    if (hardState === null && entries.length === 0) {
      // There is nothing to write, so this append is complete as soon as the previous one is.
      if (this.#appendsInFlight === 0) this.#appended(append);
      else this.#messageOnlyAppends.push(append);
      return;
    }
    const startMs = clock.monotonicMs();
    const traced = traces === null ? null : traces.appending(entries, raft.isLeader);
    const group = entries.length === 0 ? -1 : recordAppend(timeline, entries, startMs);
    this.#appendsInFlight++;
    // `DiskMeter` samples a write with polls, which are not worth their cost on a fast disk.
    if (this.#wasSlow) pollScheduler.pollBy(startMs, startMs);
    log.append({ hardState, entries }, (failure) => {
      this.#appendsInFlight--;
      if (failure) {
        this.#events.fatal(`cannot write the WAL: ${failure.message}`);
        return;
      }
      this.#advanceBarrier();
      if (this.#stopped) return;
      if (traced !== null) traces?.written(traced);
      if (entries.length > 0) {
        const nowMs = clock.monotonicMs();
        const ms = nowMs - startMs;
        timeline.durable(group, nowMs);
        this.#wasSlow = ms >= POLL_MS;
        pollScheduler.markActive(nowMs);
        // With O_DSYNC, one call both writes and syncs, so both metrics have the same value.
        probe.observe('etcd_disk_wal_fsync_duration_seconds', ms / 1_000);
        probe.observe('etcd_disk_wal_write_duration_seconds', ms / 1_000);
        probe.gauge('etcd_disk_wal_write_bytes_total', log.writtenBytes);
        if (ms > SLOW_SYNC_MS) reportSlowSync(probe, ms, SLOW_SYNC_MS);
      }
      this.#events.written();
      this.#appended(append);
      let next = append.sequence + 1;
      while (this.#messageOnlyAppends[0]?.sequence === next) {
        this.#appended(this.#messageOnlyAppends.shift() as RaftAppend);
        next++;
      }
      this.drain();
      if (this.#appendsInFlight === 0) this.#installer.appendsDone();
    });
  }

  #advanceBarrier(): void {
    const barrier = this.#barrier;
    if (barrier === null || --barrier.appends > 0) return;
    this.#barrier = null;
    barrier.done();
  }

  #appended({ messages, sequence }: RaftAppend): void {
    this.#queue(messages);
    this.#parts.raft.appendDone(sequence);
  }

  #read(id: number, lo: Index, hi: Index, bytesMax: number): void {
    this.#ports.log.read(lo, hi, bytesMax, (failure, entries) => {
      // A shutdown may close the log during a read.
      if (this.#stopped) return;
      if (failure) {
        this.#events.fatal(`cannot read the WAL: ${failure.message}`);
        return;
      }
      this.#parts.raft.entriesRead(id, entries);
      this.wake();
    });
  }

  /**
   * A snapshot is taken from the engine. If that lagged behind the entry that added the receiver,
   * the receiver could not install the snapshot, and the whole transfer would be repeated.
   */
  #sendSnapshot(slot: number): void {
    const { raft, slots, retention, writer } = this.#parts;
    const to = slots.idOf(slot);
    writer.whenWritten(() => {
      if (this.#stopped || !raft.isLeader) return;
      this.#ports.snapshots.send(to, (meta: SnapshotMeta | null) => {
        if (this.#stopped) return;
        if (meta && raft.sendSnapshot(slot, meta)) retention.delivered(slot, meta.index);
        raft.reportSnapshot(slot, meta !== null);
        this.wake();
      });
    });
  }

  #install(slotMeta: SlotSnapshotMeta): void {
    const { raft, slots, apply, traces } = this.#parts;
    const meta = { ...slotMeta, confState: slots.toIds(slotMeta.confState) };
    this.#installer.start(meta, this.#appendsInFlight, (outcome) => {
      if (typeof outcome === 'object') {
        this.#events.fatal(outcome.failed);
        return;
      }
      if (this.#stopped) return;
      if (outcome === 'missing') raft.snapshotFailed();
      else {
        raft.snapshotInstalled(slotMeta);
        traces?.clear();
        apply.resume();
        this.#events.installed();
      }
      this.wake();
    });
  }
}

/** Records an append in the timeline, and returns its group number. */
function recordAppend(timeline: LatencyTimeline, entries: readonly Entry[], nowMs: number): number {
  const first = entries[0] as Entry;
  const last = entries[entries.length - 1] as Entry;
  return timeline.appended(first.index, last.index, nowMs);
}

import { SLOW_DISK_MS } from '@conclave/base';
import type { RawNode } from '@conclave/raft';
import type { StateWriter } from '../apply/state-writer.js';
import type { DiskMeter } from '../leadership/disk-meter.js';
import type { LeaderRole } from '../leadership/leader-role.js';
import type { Leadership } from '../leadership/leadership.js';
import type { ForkGuard } from '../lineage/fork-guard.js';
import type { LogEpochs } from '../lineage/log-epochs.js';
import { GapCrossing } from '../maintenance/gap-crossing.js';
import type { MemberPublisher, MembershipSync } from '../membership/configuration.js';
import type { UpgradeReporter } from '../membership/upgrade-reporter.js';
import type { ReplicaOptions, ReplicaPorts } from '../options.js';
import type { Proposer } from '../proposals/proposer.js';
import type { RaftDriver } from '../raft/raft-driver.js';
import type { ReadQueue } from '../reads/read-queue.js';
import type { LogRetention } from '../snapshots/log-retention.js';
import { reportGauges, reportLateHeartbeat } from '../telemetry/reports.js';
import type { ReplicaView } from '../types.js';
import { POLL_MS, type PollScheduler } from './poll-scheduler.js';
import type { Timers } from './timers.js';

/** The interval between checks of proposal and read deadlines. No poll of an active member skips one. */
const EXPIRE_MS = 90;

export interface PolledParts {
  readonly raft: RawNode;
  readonly pollScheduler: PollScheduler;
  readonly timers: Timers;
  readonly driver: RaftDriver;
  readonly disk: DiskMeter;
  readonly writer: StateWriter;
  readonly retention: LogRetention;
  readonly proposer: Proposer;
  readonly reads: ReadQueue;
  readonly leadership: Leadership;
  readonly role: LeaderRole;
  readonly configuration: MembershipSync;
  readonly publisher: MemberPublisher;
  readonly upgrade: UpgradeReporter;
  readonly epochs: LogEpochs;
  readonly lineage: ForkGuard;
}

/** Runs all of the replica's time-driven work, in a fixed order. `PollScheduler` decides when. */
export class ReplicaPoller {
  readonly #replica: ReplicaView;
  readonly #tickMs: number;
  readonly #ports: ReplicaPorts;
  readonly #parts: PolledParts;
  readonly #crossing: GapCrossing;
  #expireMs = 0;

  constructor(
    replica: ReplicaView,
    { tickMs }: ReplicaOptions,
    ports: ReplicaPorts,
    parts: PolledParts,
  ) {
    this.#replica = replica;
    this.#tickMs = tickMs;
    this.#ports = ports;
    this.#parts = parts;
    this.#crossing = new GapCrossing(replica);
  }

  nextMs(wake: () => void, others: readonly number[]): number {
    const { proposer, reads, timers, role, driver, pollScheduler } = this.#parts;
    const { nowMs } = this.#replica;
    const waiting = proposer.size + reads.size + timers.length;
    const periodic = [role.dueMs, ...others].filter((ms) => ms > nowMs);
    const sampleMs = driver.isWriting ? nowMs + POLL_MS : Infinity;
    const deadlineMs = Math.min(timers.nextMs, sampleMs, ...periodic);
    return pollScheduler.nextMs(nowMs, waiting > 0, wake, deadlineMs);
  }

  poll(): void {
    const replica = this.#replica;
    const parts = this.#parts;
    const { nowMs } = replica;
    parts.pollScheduler.polled(nowMs);
    parts.disk.poll(nowMs, parts.driver.isWriting);
    this.#ports.log.tick(nowMs);
    const lateMs = parts.pollScheduler.advance(nowMs);
    if (replica.isLeader) reportLateHeartbeat(this.#ports.probe, replica, this.#tickMs, lateMs);
    parts.leadership.setDiskStalled(replica.isDiskStalled);
    parts.role.enforceLeaseDeadlines(nowMs, lateMs > 0);
    parts.timers.poll(nowMs);
    replica.watches.tick(nowMs);
    parts.writer.poll(nowMs);
    // Checked on every poll, because the member serves no clients until it is published.
    const self = replica.leaderId === 0n ? null : parts.configuration.self;
    if (self) parts.publisher.poll(nowMs, self, replica.machine.feature);
    if (nowMs >= this.#expireMs) this.#checkDeadlines(nowMs);
    parts.epochs.poll();
    parts.lineage.poll(nowMs);
    parts.role.poll(nowMs);
    parts.driver.drain();
  }

  #checkDeadlines(nowMs: number): void {
    const { proposer, reads, retention, publisher, upgrade, raft, disk } = this.#parts;
    this.#expireMs = nowMs + EXPIRE_MS;
    proposer.expire(nowMs);
    reads.poll(nowMs);
    reads.pollConfirmed(nowMs);
    proposer.proposeWaiting();
    retention.poll(nowMs);
    if (publisher.done && this.#replica.leaderId !== 0n) upgrade.poll(nowMs);
    this.#crossing.poll();
    // Clients of a member with a slow disk then wait only for the quorum.
    raft.applyAhead(disk.latencyMs >= SLOW_DISK_MS);
    this.reportGauges();
  }

  reportGauges(): void {
    reportGauges(this.#ports.probe, this.#replica, this.#parts.proposer.size);
  }
}

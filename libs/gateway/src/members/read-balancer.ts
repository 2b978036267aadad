/**
 * Chooses the member for linearizable reads. Any voting member can serve them after a ReadIndex
 * request. A follower needs only one such request for reads that arrive together, so the reads of
 * one event-loop iteration form a batch that goes to one member.
 *
 * Under light load the leader serves all reads, because a ReadIndex request costs it as much as
 * dozens of reads. Under heavy load, each batch goes to the member with the fewest pending batches.
 * A member with a slow disk receives none, because a read waits until it has applied the log.
 *
 * A follower may be partitioned from a leader that the gateway can reach. If a follower completes
 * no read during a tick, it is probed with a request that needs the leader. If the probe times out,
 * its reads move to the leader, and it receives no more until a probe succeeds.
 */
import { FollowerProbe, type LinkEntry, ReadBatch } from './member-link.js';
import type { MemberTable } from './member-table.js';
import type { RouterOptions, RouterPorts } from '../options.js';

export class ReadBalancer {
  readonly #options: RouterOptions;
  readonly #table: MemberTable;
  readonly #ports: Pick<RouterPorts, 'scheduler' | 'probe'>;
  #batch: ReadBatch | null = null;

  constructor(
    options: RouterOptions,
    table: MemberTable,
    ports: Pick<RouterPorts, 'scheduler' | 'probe'>,
  ) {
    this.#options = options;
    this.#table = table;
    this.#ports = ports;
  }

  /** The number of reads in this iteration's batch. */
  get batchSize(): number {
    return this.#batch?.users.size ?? 0;
  }

  /** Returns the batch for a new read, or null if no leader is linked. */
  join(nowMs: number): ReadBatch | null {
    if (this.#batch !== null) return this.#batch;
    const leader = this.#table.leader(nowMs);
    if (leader === null) return null;
    const batch = new ReadBatch(this.#choose(leader, nowMs));
    const { reads } = batch.entry;
    reads.batches.add(batch);
    reads.lastBatchMs = nowMs;
    this.#batch = batch;
    this.#ports.scheduler.yieldTo(() => {
      this.#batch = null;
      if (batch.entry === leader) return;
      this.#ports.probe.count('conclave_router_reads_at_followers_total', batch.users.size);
    });
    return batch;
  }

  #choose(leader: LinkEntry, nowMs: number): LinkEntry {
    const followers = this.#table.reachable(nowMs).filter((entry) => {
      const isLed = entry !== leader && entry.leaderId === leader.memberId;
      return isLed && !entry.isSlow && !this.#isStuck(entry);
    });
    const count = followers.reduce((sum, { reads }) => sum + reads.count(), leader.reads.count());
    // A stalled leader also counts as loaded, because a few large ranges can keep it busy.
    const isLight = count < this.#options.readsAtLeader && !leader.reads.isStalled;
    if (isLight && !leader.isSlow) return leader;
    const first = leader.isSlow ? (followers[0] ?? leader) : leader;
    return followers.reduce((best, entry) => {
      const [{ batches, lastBatchMs }, least] = [entry.reads, best.reads];
      const order = batches.size - least.batches.size || lastBatchMs - least.lastBatchMs;
      return order < 0 ? entry : best;
    }, first);
  }

  #isStuck({ reads }: LinkEntry): boolean {
    const { tickMs, leaderlessMs } = this.#options;
    return reads.probe !== null && reads.probe.ticks * tickMs > leaderlessMs;
  }

  /** Probes stalled followers, and moves the reads of those that cannot reach the leader. */
  tick(nowMs: number): void {
    const leader = this.#table.leader(nowMs);
    for (const entry of this.#table.reachable(nowMs)) {
      const { reads } = entry;
      reads.tick();
      const isFine = !reads.isStalled && !this.#isStuck(entry);
      if (entry === leader || isFine || reads.probe?.hasSucceeded === true) reads.probe = null;
      else reads.probe ??= new FollowerProbe();
      reads.probe?.tick(entry.channel, this.#options);
      // If the leader is stalled too, an election may be in progress, and the followers will learn
      // its result.
      if (!this.#isStuck(entry) || leader === null || leader.reads.isStalled) continue;
      for (const { users } of reads.batches) for (const user of users.values()) user.reconsider();
    }
  }
}

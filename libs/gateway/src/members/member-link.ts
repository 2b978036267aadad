/** The router's state for one link to a member. */
import {
  type Channel,
  type ClientCallEvents,
  EMPTY_BYTES,
  EMPTY_METADATA,
  NumberMap,
} from '@conclave/base';
import { ANONYMOUS_READ } from '../calls/methods.js';
import type { RouterOptions } from '../options.js';

export interface MemberLink {
  /** Identifies the connection. It is unique for the lifetime of the router. */
  readonly linkId: number;
  readonly memberId: bigint;
  readonly channel: Channel;
}

/** A call that uses a link and can move to another one. */
export interface LinkUser {
  /** The link is no longer healthy. The call should move if there is a better link. */
  reconsider(): void;
}

export interface LinkEntry extends MemberLink {
  lastReportMs: number;
  leaderId: bigint;
  term: number;
  learner: boolean;
  /** A lower bound on the member's revision, from its responses. */
  revision: number;
  /** When the member lost its leader, or -1 if it has one. */
  leaderlessMs: number;
  commitDelayMs: number;
  /** Whether the member is avoided because of its commit delay. See `markSlowMembers`. */
  isSlow: boolean;
  /** When the reports last agreed with `isSlow`. */
  slowConfirmedMs: number;
  /** The calls on this link, except for the balanced reads in `reads`. */
  readonly users: NumberMap<LinkUser>;
  readonly reads: MemberReads;
}

/** The reads of one event-loop iteration, and the member that serves them. */
export class ReadBatch {
  readonly entry: LinkEntry;
  /** The reads that are still pending. */
  readonly users = new NumberMap<LinkUser>();

  constructor(entry: LinkEntry) {
    this.entry = entry;
  }
}

/** Periodically tests whether a stalled follower can reach the leader. */
export class FollowerProbe implements ClientCallEvents {
  hasSucceeded = false;
  ticks = 0;

  tick(channel: Channel, { tickMs, silentMs }: RouterOptions): void {
    const isDue = this.ticks++ % Math.ceil(silentMs / tickMs) === 0;
    if (!isDue) return;
    const call = channel.open(ANONYMOUS_READ, EMPTY_METADATA, silentMs, this);
    call.send(EMPTY_BYTES);
    call.halfClose();
  }

  message(): void {
    this.hasSucceeded = true;
  }

  ended(): void {}

  drained(): void {}
}

/** The balanced reads of one member. */
export class MemberReads {
  /** Oldest first. */
  readonly batches = new Set<ReadBatch>();
  lastBatchMs = 0;
  /** No read in the oldest batch completed during the last tick. */
  isStalled = false;
  probe: FollowerProbe | null = null;
  #oldest: ReadBatch | undefined;
  #oldestCount = 0;

  /** Returns the number of pending reads, and drops finished batches. */
  count(): number {
    let count = 0;
    for (const batch of this.batches) {
      if (batch.users.size === 0) this.batches.delete(batch);
      count += batch.users.size;
    }
    return count;
  }

  tick(): void {
    this.count();
    const [oldest] = this.batches;
    const count = oldest?.users.size ?? 0;
    this.isStalled = count > 0 && oldest === this.#oldest && count === this.#oldestCount;
    this.#oldest = oldest;
    this.#oldestCount = count;
  }
}

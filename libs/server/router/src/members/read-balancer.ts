/**
 * Which member answers linearizable reads. Any voting member can, once it has applied what the
 * leader had committed, and it asks once for all reads that reach it together: those that come in
 * one turn of the event loop stay together.
 *
 * While there are few the leader takes them, for to be asked costs it as much as to answer dozens.
 * Many are shared out, each turn to the member with the fewest turns unanswered: who is slow gets
 * few.
 *
 * A follower may be cut off from a leader that we reach. One that answers nothing from one tick to
 * the next is asked something for which it needs the leader as well. Without an answer to that its
 * reads move to the leader, and it gets no more until it has answered.
 */
import { type Channel, type ClientCallEvents, EMPTY_BYTES, EMPTY_METADATA } from '@conclave/base';
import type { LinkEntry, LinkUser, MemberTable } from './member-table.js';
import { OPEN_READ } from '../calls/methods.js';
import type { RouterOptions, RouterPorts } from '../options.js';

/** Reads that came together, at the member that answers them. */
export class ReadTurn {
  readonly entry: LinkEntry;
  /** Those without an answer. */
  readonly users = new Set<LinkUser>();

  constructor(entry: LinkEntry) {
    this.entry = entry;
  }
}

/** A member that answers nothing is asked for a sign, again and again. */
class Doubt implements ClientCallEvents {
  isOver = false;
  ticks = 0;

  tick(channel: Channel, { tickMs, silentMs }: RouterOptions): void {
    const isDue = this.ticks++ % Math.ceil(silentMs / tickMs) === 0;
    if (!isDue) return;
    const call = channel.open(OPEN_READ, EMPTY_METADATA, silentMs, this);
    call.send(EMPTY_BYTES);
    call.halfClose();
  }

  message(): void {
    this.isOver = true;
  }

  ended(): void {}

  drained(): void {}
}

/** What one member has of them. */
export class MemberReads {
  /** By age. */
  readonly turns = new Set<ReadTurn>();
  lastTurnMs = 0;
  /** Nothing of the oldest turn was answered from one tick to the next. */
  standsStill = false;
  doubt: Doubt | null = null;
  #oldest: ReadTurn | undefined;
  #oldestCount = 0;

  /** Reads without an answer; forgets the turns that have none. */
  count(): number {
    let count = 0;
    for (const turn of this.turns) {
      if (turn.users.size === 0) this.turns.delete(turn);
      count += turn.users.size;
    }
    return count;
  }

  tick(): void {
    this.count();
    const [oldest] = this.turns;
    const count = oldest?.users.size ?? 0;
    this.standsStill = count > 0 && oldest === this.#oldest && count === this.#oldestCount;
    this.#oldest = oldest;
    this.#oldestCount = count;
  }
}

export class ReadTurns {
  readonly #options: RouterOptions;
  readonly #table: MemberTable;
  readonly #ports: Pick<RouterPorts, 'scheduler' | 'probe'>;
  #turn: ReadTurn | null = null;

  constructor(
    options: RouterOptions,
    table: MemberTable,
    ports: Pick<RouterPorts, 'scheduler' | 'probe'>,
  ) {
    this.#options = options;
    this.#table = table;
    this.#ports = ports;
  }

  /** Reads that this turn has brought so far. */
  get turnSize(): number {
    return this.#turn?.users.size ?? 0;
  }

  /** The turn of a read that comes now; null: no leader is linked. */
  join(nowMs: number): ReadTurn | null {
    if (this.#turn !== null) return this.#turn;
    const leader = this.#table.leader(nowMs);
    if (leader === null) return null;
    const turn = new ReadTurn(this.#choose(leader, nowMs));
    const { reads } = turn.entry;
    reads.turns.add(turn);
    reads.lastTurnMs = nowMs;
    this.#turn = turn;
    this.#ports.scheduler.yieldTo(() => {
      this.#turn = null;
      if (turn.entry === leader) return;
      this.#ports.probe.count('conclave_router_reads_at_followers_total', turn.users.size);
    });
    return turn;
  }

  #choose(leader: LinkEntry, nowMs: number): LinkEntry {
    const followers = this.#table.reachable(nowMs).filter((entry) => {
      const isLed = entry !== leader && entry.leaderId === leader.memberId;
      return isLed && !this.#isStuck(entry);
    });
    const count = followers.reduce((sum, { reads }) => sum + reads.count(), leader.reads.count());
    // A few large ranges are as much as many keys, and take long.
    if (count < this.#options.readsAtLeader && !leader.reads.standsStill) return leader;
    return followers.reduce((best, entry) => {
      const [{ turns, lastTurnMs }, least] = [entry.reads, best.reads];
      const isFreer = turns.size - least.turns.size || lastTurnMs - least.lastTurnMs;
      return isFreer < 0 ? entry : best;
    }, leader);
  }

  #isStuck({ reads }: LinkEntry): boolean {
    const { tickMs, leaderlessMs } = this.#options;
    return reads.doubt !== null && reads.doubt.ticks * tickMs > leaderlessMs;
  }

  /** Finds out who cannot answer, and moves their reads. */
  tick(nowMs: number): void {
    const leader = this.#table.leader(nowMs);
    for (const entry of this.#table.reachable(nowMs)) {
      const { reads } = entry;
      reads.tick();
      const isFine = !reads.standsStill && !this.#isStuck(entry);
      if (entry === leader || isFine || reads.doubt?.isOver === true) reads.doubt = null;
      else reads.doubt ??= new Doubt();
      reads.doubt?.tick(entry.channel, this.#options);
      // While the leader answers nothing either, another may be on its way: followers hear of it.
      if (!this.#isStuck(entry) || leader === null || leader.reads.standsStill) continue;
      for (const { users } of reads.turns) for (const user of [...users]) user.reconsider();
    }
  }
}

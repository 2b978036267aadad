/**
 * Sessions make it safe to retry a write. A write gets a session and a sequence number before its
 * first attempt and uses them for every attempt, so the cluster applies it at most once.
 *
 * If one slow write fills the window of a session, the pool opens another.
 */
import {
  EMPTY_METADATA,
  type Metadata,
  SequenceWindow,
  SessionMetadata,
  assert,
} from '@conclave/base';
import type { RouterRandom } from '../options.js';

export class Session extends SequenceWindow {
  readonly id: bigint;
  /** The ID as 16 lowercase hex digits. */
  readonly name: string;
  state: 'opening' | 'open' | 'dead' = 'opening';
  /** The last argument of `addTo`, which most writes share. */
  #metadata: Metadata = EMPTY_METADATA;
  #withSession: Metadata;

  constructor(id: bigint) {
    super();
    this.id = id;
    this.name = id.toString(16).padStart(16, '0');
    this.#withSession = new Map([[SessionMetadata.SESSION, this.name]]);
  }

  /**
   * Returns `metadata` with the session added. Consecutive calls with the same argument return the
   * same object.
   */
  addTo(metadata: Metadata): Metadata {
    if (metadata !== this.#metadata) {
      this.#withSession = new Map(metadata).set(SessionMetadata.SESSION, this.name);
      this.#metadata = metadata;
    }
    return this.#withSession;
  }
}

/** The session and sequence number of one write. */
export interface SessionSlot {
  readonly session: Session;
  readonly sequence: number;
}

export interface SessionWaiter {
  sessionReady(slot: SessionSlot): void;
}

export interface SessionPoolPorts {
  readonly random: RouterRandom;
  /** Opens the session through the Raft log, with retries, and reports the result. */
  open(session: Session, done: (ok: boolean) => void): void;
  /** Calls `again` after a delay. */
  later(again: () => void): void;
}

export class SessionPool {
  readonly #sessionsMax: number;
  readonly #waitingMax: number;
  readonly #ports: SessionPoolPorts;
  readonly #sessions: Session[] = [];
  readonly #waiters = new Set<SessionWaiter>();
  /** True while a session is being opened, and during the delay after a failure. */
  #opening = false;
  /** True once the process is shutting down. */
  #isShuttingDown = false;

  constructor(sessionsMax: number, waitingMax: number, ports: SessionPoolPorts) {
    assert(sessionsMax >= 1, 'sessionsMax must be at least 1');
    this.#sessionsMax = sessionsMax;
    this.#waitingMax = waitingMax;
    this.#ports = ports;
  }

  /** Opens the first session before a write needs it. */
  prepare(): void {
    if (this.#sessions.length === 0 && !this.#isShuttingDown) this.#openMore();
  }

  /**
   * Returns a slot, `wait` if the waiter will be called later, or `full` if too many writes are
   * waiting.
   */
  acquire(waiter: SessionWaiter): SessionSlot | 'wait' | 'full' {
    const slot = this.#waiters.size === 0 ? this.#take() : null;
    if (slot !== null) return slot;
    if (this.#waiters.size >= this.#waitingMax) return 'full';
    this.#waiters.add(waiter);
    this.#openMore();
    return 'wait';
  }

  stopWaiting(waiter: SessionWaiter): void {
    this.#waiters.delete(waiter);
  }

  release(slot: SessionSlot): void {
    slot.session.release(slot.sequence);
    if (this.#waiters.size > 0) this.#serve();
  }

  /** Stops using a session that the cluster no longer has. */
  invalidate(session: Session): void {
    if (session.state === 'dead') return;
    session.state = 'dead';
    this.#remove(session);
  }

  /** Removes all sessions at shutdown, and returns those that must be closed. */
  takeAll(): readonly Session[] {
    this.#isShuttingDown = true;
    const open = this.#sessions.filter((s) => s.state === 'open');
    for (const s of open) s.state = 'dead';
    this.#sessions.length = 0;
    return open;
  }

  #remove(session: Session): void {
    const at = this.#sessions.indexOf(session);
    if (at >= 0) this.#sessions.splice(at, 1);
  }

  #take(): SessionSlot | null {
    for (const session of this.#sessions) {
      if (session.state === 'open' && session.hasCapacity()) {
        return { session, sequence: session.take() };
      }
    }
    return null;
  }

  #serve(): void {
    for (const waiter of this.#waiters) {
      const slot = this.#take();
      if (slot === null) return this.#openMore();
      this.#waiters.delete(waiter);
      waiter.sessionReady(slot);
    }
  }

  #openMore(): void {
    if (this.#opening || this.#sessions.length >= this.#sessionsMax) return;
    this.#opening = true;
    const session = new Session(nonZero(this.#ports.random));
    this.#sessions.push(session);
    this.#ports.open(session, (ok) => this.#opened(session, ok));
  }

  #opened(session: Session, ok: boolean): void {
    if (ok && session.state === 'opening') {
      this.#opening = false;
      session.state = 'open';
      this.#serve();
      return;
    }
    session.state = 'dead';
    this.#remove(session);
    this.#ports.later(() => {
      this.#opening = false;
      if (this.#waiters.size > 0) this.#openMore();
    });
  }
}

function nonZero(random: RouterRandom): bigint {
  for (;;) {
    const id = random.uint64();
    if (id !== 0n) return id;
  }
}

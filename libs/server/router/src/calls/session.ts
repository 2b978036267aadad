/**
 * Sessions: what makes a repeated write safe. Each write gets a (session, sequence) before its first
 * try and keeps it over all tries, so the members apply it once or not at all.
 *
 * A session remembers which sequences are still waited for; `lowest` is the first of them, and tells
 * the members which kept answers they may drop. At most `SESSION_WINDOW` sequences lie at or above
 * `lowest`: one write that hangs must not stop the others, so a full session is joined by another.
 *
 * Invariants: lowest <= next; a sequence is given out once; `lowest` never passes a sequence whose
 * write may still be tried.
 */
import {
  EMPTY_METADATA,
  type Metadata,
  SESSION_WINDOW,
  SessionMetadata,
  assert,
  assertLt,
} from '@conclave/base';
import type { Chance } from '../options.js';

export class Session {
  readonly id: bigint;
  /** 16 lower-case hex digits. */
  readonly name: string;
  state: 'opening' | 'open' | 'dead' = 'opening';
  #next = 1;
  #lowest = 1;
  /** One byte per sequence in the window, at sequence % window: 1 when it is finished. */
  readonly #finished = new Uint8Array(SESSION_WINDOW);
  /** Most writes have the same metadata. */
  #metadata: Metadata = EMPTY_METADATA;
  #named: Metadata;

  constructor(id: bigint) {
    this.id = id;
    this.name = id.toString(16).padStart(16, '0');
    this.#named = new Map([[SessionMetadata.SESSION, this.name]]);
  }

  /** `metadata` with the name of this session: the same object for the same one. */
  named(metadata: Metadata): Metadata {
    if (metadata !== this.#metadata) {
      this.#named = new Map(metadata).set(SessionMetadata.SESSION, this.name);
      this.#metadata = metadata;
    }
    return this.#named;
  }

  get lowest(): number {
    return this.#lowest;
  }

  hasRoom(): boolean {
    return this.#next - this.#lowest < SESSION_WINDOW;
  }

  take(): number {
    assert(this.hasRoom(), 'Session: a sequence is taken only when there is room');
    return this.#next++;
  }

  /** The write of `sequence` will never be tried again. */
  release(sequence: number): void {
    assertLt(sequence, this.#next, 'Session: only a taken sequence is released');
    assert(sequence >= this.#lowest, 'Session: a sequence is released once');
    this.#finished[sequence % SESSION_WINDOW] = 1;
    while (this.#lowest < this.#next && this.#finished[this.#lowest % SESSION_WINDOW] === 1) {
      this.#finished[this.#lowest % SESSION_WINDOW] = 0;
      this.#lowest++;
    }
  }
}

/** A write that has its place in a session. */
export interface SessionSlot {
  readonly session: Session;
  readonly sequence: number;
}

export interface SessionWaiter {
  sessionReady(slot: SessionSlot): void;
}

export interface SessionPoolPorts {
  readonly random: Chance;
  /** Opens the session through the log, trying as long as is sensible; then says how it went. */
  open(session: Session, done: (ok: boolean) => void): void;
  /** Calls `again` after a while. */
  later(again: () => void): void;
}

export class SessionPool {
  readonly #sessionsMax: number;
  readonly #waitingMax: number;
  readonly #ports: SessionPoolPorts;
  readonly #sessions: Session[] = [];
  readonly #waiters = new Set<SessionWaiter>();
  /** One is being opened, or it failed just now. */
  #opening = false;
  /** The process ends: nobody is going to need one. */
  #ending = false;

  constructor(sessionsMax: number, waitingMax: number, ports: SessionPoolPorts) {
    assert(sessionsMax >= 1, 'SessionPool: one session at least');
    this.#sessionsMax = sessionsMax;
    this.#waitingMax = waitingMax;
    this.#ports = ports;
  }

  /** Opens the first session before a write needs it. */
  prepare(): void {
    if (this.#sessions.length === 0 && !this.#ending) this.#openMore();
  }

  /** A slot now, `wait` (the waiter is called later), or `full` when too many wait. */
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

  /** The members do not know this session any more: no further write goes under it. */
  invalidate(session: Session): void {
    if (session.state === 'dead') return;
    session.state = 'dead';
    this.#remove(session);
  }

  /** The open sessions, taken out for closing at the end of the process. */
  takeAll(): readonly Session[] {
    this.#ending = true;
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
      if (session.state === 'open' && session.hasRoom()) {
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

function nonZero(random: Chance): bigint {
  for (;;) {
    const id = random.uint64();
    if (id !== 0n) return id;
  }
}

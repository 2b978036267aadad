/**
 * The calls of one connection, answered or asked, that have something to write: those whose turn comes, and
 * those that wait for the connection's window. A call that waits for its own stream's window is in neither.
 *
 * Invariant: a call is in one of the two lists at most once (`isInLine`).
 */
import { FRAME_BYTES_MAX } from './frames.js';
import type { OutBuffer } from './out-buffer.js';

/** How a call's turn to write ended. */
export const enum Wrote {
  /** Nothing is left, or the call waits for whoever fills it. */
  All,
  /** The windows of the stream or the connection are used up. */
  StreamBlocked,
  ConnectionBlocked,
  /** Others are to have a turn first. */
  More,
}

/** A call that stands in line. */
export interface Writer {
  /** Waits for its turn to write, or for the connection's window. Belongs to the line. */
  isInLine: boolean;
  readonly queuedBytes: number;
  /** Puts into `out` what there is, as far as the windows go. */
  write(out: OutBuffer): Wrote;
}

/** What one call may write in its turn. */
export const TURN_BYTES = 4 * FRAME_BYTES_MAX;

/** Bytes a connection may have at its socket: above it, calls wait until the socket has taken all. */
export const AT_SOCKET_MAX = 128 * 1024;
/** Closed calls stay in the list of the blocked until it is this much longer than the open ones. */
const CLOSED_KEPT = 1000;

export class WriteLine {
  #ready: Writer[] = [];
  #blocked: Writer[] = [];

  add(call: Writer): void {
    if (call.isInLine) return;
    call.isInLine = true;
    this.#ready.push(call);
  }

  get hasReady(): boolean {
    return this.#ready.length > 0;
  }

  /** The connection's window has grown. */
  unblock(): void {
    if (this.#blocked.length === 0) return;
    const blocked = this.#blocked;
    this.#blocked = [];
    for (const call of blocked) this.#ready.push(call);
  }

  /** Lets each call write in its turn, until all did or the socket has enough. */
  write(out: OutBuffer): void {
    const ready = this.#ready;
    let next = 0;
    while (next < ready.length && out.waiting < AT_SOCKET_MAX) {
      const call = ready[next++] as Writer;
      call.isInLine = false;
      const wrote = call.write(out);
      if (wrote === Wrote.More) this.add(call);
      else if (wrote === Wrote.ConnectionBlocked && !call.isInLine) {
        call.isInLine = true;
        this.#blocked.push(call);
      }
    }
    if (next === ready.length) ready.length = 0;
    else ready.splice(0, next);
  }

  /** These calls write nothing here any more; another line may have them. */
  leave(gone: ReadonlySet<Writer>): void {
    const stays = (call: Writer): boolean => !gone.has(call);
    this.#ready = this.#ready.filter(stays);
    this.#blocked = this.#blocked.filter(stays);
    for (const call of gone) call.isInLine = false;
  }

  /** Forgets closed calls once they are many. */
  prune(openCalls: number): void {
    if (this.#blocked.length <= openCalls + CLOSED_KEPT) return;
    this.#blocked = this.#blocked.filter((call) => call.queuedBytes > 0);
  }

  clear(): void {
    this.#ready = [];
    this.#blocked = [];
  }
}

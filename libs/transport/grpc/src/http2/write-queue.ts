/**
 * The calls of one connection, answered or asked, that have something to write: those whose turn comes, and
 * those that wait for the connection's window. A call that waits for its own stream's window is in neither.
 *
 * Invariant: a call is in one of the two lists at most once (`isInLine`).
 */
import { FRAME_BYTES_MAX } from './frames.js';
import type { OutBuffer } from './out-buffer.js';

/** How a call's turn to write ended. */
export const enum WriteResult {
  /** Nothing is left, or the call waits for whoever fills it. */
  All,
  /** The windows of the stream or the connection are used up. */
  StreamBlocked,
  ConnectionBlocked,
  /** Others are to have a turn first. */
  More,
}

/** A call that stands in line. */
export interface StreamWriter {
  /** Waits for its turn to write, or for the connection's window. Belongs to the line. */
  isQueued: boolean;
  readonly queuedBytes: number;
  /** Puts into `out` what there is, as far as the windows go. */
  write(out: OutBuffer): WriteResult;
}

/** What one call may write in its turn. */
export const WRITE_QUANTUM_BYTES = 4 * FRAME_BYTES_MAX;

/** Bytes a connection may have at its socket: above it, calls wait until the socket has taken all. */
export const SOCKET_BUFFER_BYTES_MAX = 128 * 1024;
/** Closed calls stay in the list of the blocked until it is this much longer than the open ones. */
const CLOSED_RETAINED_MAX = 1000;

export class WriteQueue {
  #ready: StreamWriter[] = [];
  #blocked: StreamWriter[] = [];

  add(call: StreamWriter): void {
    if (call.isQueued) return;
    call.isQueued = true;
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
    while (next < ready.length && out.waiting < SOCKET_BUFFER_BYTES_MAX) {
      const call = ready[next++] as StreamWriter;
      call.isQueued = false;
      const result = call.write(out);
      if (result === WriteResult.More) this.add(call);
      else if (result === WriteResult.ConnectionBlocked && !call.isQueued) {
        call.isQueued = true;
        this.#blocked.push(call);
      }
    }
    if (next === ready.length) ready.length = 0;
    else ready.splice(0, next);
  }

  /** These calls write nothing here any more; another line may have them. */
  remove(removed: ReadonlySet<StreamWriter>): void {
    const stays = (call: StreamWriter): boolean => !removed.has(call);
    this.#ready = this.#ready.filter(stays);
    this.#blocked = this.#blocked.filter(stays);
    for (const call of removed) call.isQueued = false;
  }

  /** Forgets closed calls once they are many. */
  prune(openCalls: number): void {
    if (this.#blocked.length <= openCalls + CLOSED_RETAINED_MAX) return;
    this.#blocked = this.#blocked.filter((call) => call.queuedBytes > 0);
  }

  clear(): void {
    this.#ready = [];
    this.#blocked = [];
  }
}

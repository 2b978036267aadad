/**
 * Schedules a connection's streams for writing, round-robin. A stream is either ready or blocked on
 * the connection window. A stream that is blocked on its own window is in neither list.
 *
 * Invariant: a stream is queued at most once (`isQueued`).
 */
import { FRAME_BYTES_MAX } from './frames.js';
import type { OutBuffer } from './out-buffer.js';

/** The result of one `StreamWriter.write`. */
export const enum WriteResult {
  /** All queued data was written. */
  All,
  /** The send window of the stream or of the connection is exhausted. */
  StreamBlocked,
  ConnectionBlocked,
  /** The quantum is exhausted, and data remains. */
  More,
}

/** A stream that can be queued. */
export interface StreamWriter {
  /** Maintained by `WriteQueue`. */
  isQueued: boolean;
  readonly queuedBytes: number;
  /** Writes as much as the flow-control windows and the quantum allow. */
  write(out: OutBuffer): WriteResult;
}

/** The bytes that one stream may write before the next stream is served. */
export const WRITE_QUANTUM_BYTES = 4 * FRAME_BYTES_MAX;

/** Closed streams are pruned once the blocked list exceeds the open calls by this many. */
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

  /** Requeues the blocked streams after the connection window has grown. */
  unblock(): void {
    if (this.#blocked.length === 0) return;
    const blocked = this.#blocked;
    this.#blocked = [];
    for (const call of blocked) this.#ready.push(call);
  }

  /** Serves ready streams until none is left or the socket's buffer is full. */
  write(out: OutBuffer): void {
    const ready = this.#ready;
    let next = 0;
    while (next < ready.length && !out.isFull) {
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

  /** Removes streams, so that they can move to another connection. */
  remove(removed: ReadonlySet<StreamWriter>): void {
    const stays = (call: StreamWriter): boolean => !removed.has(call);
    this.#ready = this.#ready.filter(stays);
    this.#blocked = this.#blocked.filter(stays);
    for (const call of removed) call.isQueued = false;
  }

  /** Removes closed streams from the blocked list if there are many. */
  prune(openCalls: number): void {
    if (this.#blocked.length <= openCalls + CLOSED_RETAINED_MAX) return;
    this.#blocked = this.#blocked.filter((call) => call.queuedBytes > 0);
  }

  clear(): void {
    this.#ready = [];
    this.#blocked = [];
  }
}

/**
 * The buffer in which outgoing frames are assembled. Connections share it, one at a time, between
 * `begin` and `end`.
 *
 * A flush results in one `write`, or one `writev` if it needs several buffers. The space is reused
 * if the kernel accepted all of it or TLS has encrypted it.
 */
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

import { assert, assertLe } from '@conclave/base';

/**
 * Must be below `SOCKET_BUFFER_BYTES_MAX`. A connection that pauses at that limit waits for
 * 'drain', which Node omits if the kernel accepts a single write completely.
 */
const BUFFER_BYTES = 64 * 1024;
/** Writing pauses until the socket drains once it has this much buffered. */
export const SOCKET_BUFFER_BYTES_MAX = 128 * 1024;
/**
 * The limit for a flush to an idle socket. A TLS socket completes one flush per event-loop
 * iteration, so this must exceed the watch events of an iteration.
 */
const LARGE_FLUSH_BYTES = 1024 * 1024;
/** At most this many sockets hold a large flush, which bounds the memory for slow clients. */
const LARGE_FLUSHES_MAX = 16;
/** Enough for a large flush, which ends one write quantum after its limit. */
const SPARE_BUFFERS_MAX = LARGE_FLUSH_BYTES / BUFFER_BYTES + 2;

export class OutBuffer {
  /** To write, call `reserve`, fill `bytes` from `at`, and advance `at`. */
  bytes = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  at = 0;
  #from = 0;
  #socket: Duplex | null = null;
  #isCorked = false;
  /** The socket had no buffered data at `begin`. */
  #wasIdle = false;
  #handedOver = 0;
  /** The sockets that may still hold a large flush. */
  readonly #backlogged = new Set<Duplex>();
  /** Buffers that only the current flush has filled, and buffers that nothing references. */
  readonly #filled: Buffer<ArrayBuffer>[] = [];
  readonly #spare: Buffer<ArrayBuffer>[] = [];

  begin(socket: Duplex): void {
    assert(this.#socket === null, 'only one connection flushes at a time');
    this.#socket = socket;
    this.#from = this.at;
    this.#handedOver = 0;
    this.#wasIdle = socket.writableLength === 0;
  }

  /** The connection's bytes that the kernel has not yet accepted, including earlier flushes. */
  get waiting(): number {
    return (this.#socket as Duplex).writableLength + this.at - this.#from;
  }

  /** True if the connection must wait for its socket to drain. */
  get isFull(): boolean {
    const { waiting } = this;
    if (waiting < SOCKET_BUFFER_BYTES_MAX) return false;
    if (waiting >= LARGE_FLUSH_BYTES || !this.#wasIdle) return true;
    const backlogged = this.#backlogged;
    const socket = this.#socket as Duplex;
    if (backlogged.has(socket)) return false;
    for (const other of backlogged) {
      if (other.writableLength === 0 || other.destroyed) backlogged.delete(other);
    }
    if (backlogged.size === LARGE_FLUSHES_MAX) return true;
    backlogged.add(socket);
    return false;
  }

  /** Ensures that `bytes` can be written at `at`. */
  reserve(bytes: number): void {
    if (this.at + bytes <= this.bytes.length) return;
    assertLe(bytes, BUFFER_BYTES, 'the reservation fits the buffer');
    this.#handOver();
    // Another socket may still reference the bytes before `#from`.
    if (this.#from === 0) this.#filled.push(this.bytes);
    this.bytes = this.#spare.pop() ?? Buffer.allocUnsafeSlow(BUFFER_BYTES);
    this.at = 0;
    this.#from = 0;
  }

  /** Copies `bytes[0, length)`, which may be larger than the buffer. */
  append(bytes: Uint8Array, length: number): void {
    for (let from = 0; from < length; from += BUFFER_BYTES) {
      const take = Math.min(length - from, BUFFER_BYTES);
      this.reserve(take);
      this.bytes.set(bytes.subarray(from, from + take), this.at);
      this.at += take;
    }
  }

  #handOver(): void {
    const socket = this.#socket as Duplex;
    if (this.at === this.#from) return;
    if (!this.#isCorked) {
      this.#isCorked = true;
      socket.cork();
    }
    this.#handedOver += this.at - this.#from;
    socket.write(this.bytes.subarray(this.#from, this.at));
  }

  /** Writes the rest to the socket. Returns the number of bytes written since `begin`. */
  end(): number {
    const socket = this.#socket as Duplex;
    this.#socket = null;
    if (this.at > this.#from) {
      this.#handedOver += this.at - this.#from;
      socket.write(this.bytes.subarray(this.#from, this.at));
    }
    // Other streams may retain the bytes. A socket with an empty buffer has copied them, and an
    // idle TLS socket encrypts them synchronously, although it reports completion later.
    // `instanceof TLSSocket` would load `node:tls` in a command that does not use it.
    const isTls = socket instanceof Socket && 'encrypted' in socket;
    const isEncrypted = this.#wasIdle && !this.#isCorked && isTls;
    if (this.#isCorked) {
      this.#isCorked = false;
      socket.uncork();
    }
    const isCopied = isEncrypted || (socket instanceof Socket && socket.writableLength === 0);
    if (isCopied) this.at = this.#from;
    for (let full = this.#filled.pop(); full !== undefined; full = this.#filled.pop()) {
      if (isCopied && this.#spare.length < SPARE_BUFFERS_MAX) this.#spare.push(full);
    }
    this.#from = this.at;
    return this.#handedOver;
  }
}

interface Flushable {
  flush(out: OutBuffer): void;
}

/** Each flush is a system call, so an event for thousands of connections would block the event loop. */
const FLUSHES_PER_BATCH = 1024;

/**
 * Flushes connections into one shared `OutBuffer` at the end of each event-loop iteration. Those that
 * exceed one batch are flushed in the following iterations.
 */
export class FlushQueue {
  readonly #out = new OutBuffer();
  #dirty: Flushable[] = [];
  #deferred: Flushable[] = [];

  add(connection: Flushable): void {
    if (this.#dirty.push(connection) === 1) process.nextTick(this.#flush);
  }

  readonly #flush = (): void => {
    const connections = this.#dirty;
    this.#dirty = [];
    if (connections.length > FLUSHES_PER_BATCH) {
      if (this.#deferred.length === 0) setImmediate(this.#flushDeferred);
      this.#deferred = this.#deferred.concat(connections.splice(FLUSHES_PER_BATCH));
    }
    for (const connection of connections) connection.flush(this.#out);
  };

  readonly #flushDeferred = (): void => {
    const connections = this.#deferred.splice(0, FLUSHES_PER_BATCH);
    if (this.#deferred.length > 0) setImmediate(this.#flushDeferred);
    for (const connection of connections) connection.flush(this.#out);
  };
}

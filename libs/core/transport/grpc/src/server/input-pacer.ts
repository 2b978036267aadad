/**
 * Limits the input that one event-loop iteration processes, across all connections of a server.
 *
 * Node.js reads up to 2 MiB from each ready socket before it runs anything else. Under a high load,
 * that takes seconds, while Raft's messages and the calls in progress wait. Input beyond the budget
 * therefore stays in its paused socket. In later iterations, those that have used the least time go first.
 *
 * Connections that rarely start calls have a budget of their own, so their renewals and flow-control
 * frames do not wait for a turn.
 *
 * Most of the cost of a rejected call is the system calls that read it and write its status. A connection
 * whose calls are rejected on arrival is therefore *throttled*: it is read at intervals, in batches.
 * If that is not enough, the connections that start many calls are *suspended*.
 */
import type { Readable } from 'node:stream';
import { DeadlineHeap, type Probe, STALE_INPUT_MS, TimeBudget } from '@conclave/base';
import { FULL_READ_BYTES, type PacedConnection, PacedSocket } from './paced-socket.js';
import { Suspensions } from './suspensions.js';

/** For one connection. */
export const CALLS_PER_ITERATION = 512;
/** A connection is quiet if it has started no call for this long. */
const QUIET_MS = 750;
/** These limit how far idle time advances a connection's turn, and earlier input delays it. */
const CREDIT_MS_MAX = 2;
const DEBT_MS_MAX = 100;
/** The largest charge for a call or for this much input. A longer time is a pause of the process. */
const UNIT_MS_MAX = 0.2;
const UNIT_BYTES = 256;
/** The server is *behind* if every iteration has left input unread for this long. */
const BEHIND_MS = 300;
/** A read with fewer failed calls does not suspend its connection. */
const FAILED_CALLS_MIN = 3;
/** Neither does a long wait, if the connection has fewer recent calls. */
const BUSY_CALLS = 5;
/** Input that is unread for this long suspends a busy connection, even if no call has failed. */
const UNREAD_MS_MAX = 1_000;
/** A read that contains this many calls indicates a flood. */
const FLOOD_CALLS = 256;
/** The most that one iteration adds to `#runningMs`. */
const ITERATION_MS_MAX = 300;
const POLL_MS = 10;

export interface PacedInput {
  /** Reports a rejected call. It throttles only a connection that is being read. */
  rejected(timeoutMs: number | null): void;
  /** Reports a call that was canceled before it was read. */
  skipped(): void;
  /** Ends the current interval, because the server is waiting for input. */
  release(): void;
}

export class InputPacer {
  /** Implements `Scheduler.inputBacklogMs` for the server of this process. */
  static backlogMs = 0;
  readonly #nowMs: () => number;
  readonly #busy = new TimeBudget();
  readonly #quiet = new TimeBudget();
  readonly #paused = new DeadlineHeap<PacedSocket>();
  /** The sockets whose interval starts after this iteration's reads, each with the timeout of a call. */
  readonly #throttled = new Map<PacedSocket, number>();
  /** The paused sockets that start many calls, oldest first. */
  readonly #suspendable = new Set<PacedSocket>();
  readonly #suspensions: Suspensions;
  /** Half the mean `recentCalls` of the connections that were last suspended. */
  #busyCalls = BUSY_CALLS;
  #poller: NodeJS.Timeout | null = null;
  /** The socket whose turn it is. */
  #current: PacedSocket | null = null;
  #reading: PacedSocket | null = null;
  /** The calls of the current read that were rejected or skipped. */
  #failedCalls = 0;
  /** The tag of the last turn. */
  #virtualMs = 0;
  #backlogSinceMs = Number.POSITIVE_INFINITY;
  /** Whether any call was rejected or skipped since the backlog began. */
  #hasFailure = false;
  #isBehind = false;
  #iteration = 0;
  #iterationMs = 0;
  /** A clock that omits most of a stall, which is no evidence against any client. */
  #runningMs = 0;
  #isScheduled = false;

  constructor(probe: Probe, nowMs = (): number => performance.now()) {
    this.#suspensions = new Suspensions(probe);
    this.#nowMs = nowMs;
  }

  /** Passes the input of `socket` to `connection`, in order. */
  read(socket: Readable, connection: PacedConnection): PacedInput {
    const paced = new PacedSocket(socket, connection);
    socket.on('data', (chunk: Buffer) => this.#received(paced, chunk));
    socket.on('close', () => this.#suspensions.closed(connection));
    return {
      rejected: (timeoutMs) => {
        this.#hasFailure = true;
        if (this.#suspensions.size > 0 && paced.recentCalls >= this.#busyCalls)
          this.#suspend(paced, this.#nowMs());
        if (this.#reading !== paced) return;
        this.#failedCalls++;
        this.#throttled.set(paced, timeoutMs ?? Number.POSITIVE_INFINITY);
        this.#schedule();
      },
      skipped: () => {
        this.#hasFailure = true;
        this.#failedCalls++;
      },
      release: () => {
        this.#throttled.delete(paced);
        paced.endInterval();
      },
    };
  }

  #received(paced: PacedSocket, chunk: Buffer): void {
    const startMs = this.#nowMs();
    const hasTurn = this.#current === paced;
    const budget = hasTurn || startMs - paced.calledMs < QUIET_MS ? this.#busy : this.#quiet;
    if (paced.iteration !== this.#iteration) paced.iterationCalls = 0;
    if (!hasTurn) {
      paced.received(chunk.length, this.#iteration, startMs);
      if (budget.isSpent || paced.iterationCalls >= CALLS_PER_ITERATION)
        return this.#pause(paced, chunk);
    }
    this.#process(paced, chunk, budget, startMs);
  }

  #process(paced: PacedSocket, chunk: Buffer, budget: TimeBudget, startMs: number): void {
    const bytes = Math.min(chunk.length, paced.sliceBytes);
    const backlogMs = this.#isBehind ? Math.ceil(1 + startMs - paced.unreadSinceMs) : 0;
    InputPacer.backlogMs = backlogMs;
    this.#failedCalls = 0;
    this.#reading = paced;
    const started = paced.connection.process(chunk, this.#isBehind, bytes);
    this.#reading = null;
    this.#suspensions.received(paced.connection, startMs);
    InputPacer.backlogMs = Number(this.#isBehind);
    const endMs = this.#nowMs();
    paced.iteration = this.#iteration;
    const units = 1 + started + bytes / UNIT_BYTES;
    if (this.#current === paced) paced.dueMs += Math.min(endMs - startMs, units * UNIT_MS_MAX);
    if (started > 0) paced.countCalls(started, endMs);
    if (chunk.length >= FULL_READ_BYTES) paced.iterationCalls += started;
    if (budget.spend(endMs - startMs, endMs) || paced.iterationCalls > 0) this.#schedule();
    paced.resizeSlice(bytes, started, endMs - startMs);
    if (bytes < chunk.length) {
      this.#pause(paced, chunk.subarray(bytes));
      paced.stopReading();
      this.#schedule();
    }
    // A single client gets a turn in every iteration, so its backlog is in the kernel.
    const isFlood = started * chunk.length >= FLOOD_CALLS * bytes;
    if (isFlood && startMs - paced.unreadSinceMs >= UNREAD_MS_MAX) {
      this.#suspend(paced, endMs);
      this.#suspensions.prolong(paced.connection, endMs);
    }
    if (this.#failedCalls < FAILED_CALLS_MIN) return;
    const wastedMs = (endMs - startMs) * Math.min(1, this.#failedCalls / started);
    if (this.#suspensions.waste(wastedMs, endMs) || backlogMs >= STALE_INPUT_MS)
      this.#suspend(paced, endMs);
  }

  #suspend(paced: PacedSocket, nowMs: number): void {
    if (!paced.connection.isSuspendable) return;
    this.#throttled.delete(paced);
    if (this.#suspensions.has(paced.connection)) return;
    this.#busyCalls += (Math.max(BUSY_CALLS, paced.recentCalls / 2) - this.#busyCalls) / 8;
    this.#suspensions.add(paced.connection, paced.recentCalls, nowMs);
    paced.startReading();
    this.#poller ??= setInterval(() => this.#poll(), POLL_MS).unref();
  }

  /** Cancellations wait behind their calls, so a long wait counts even without a failure. */
  #suspendIfStale(nowMs: number): void {
    const [oldest] = this.#suspendable;
    const staleMs = this.#hasFailure ? STALE_INPUT_MS : UNREAD_MS_MAX;
    if (oldest === undefined || this.#runningMs - oldest.pausedMs < staleMs) return;
    const all = [...this.#suspendable];
    const meanCalls = all.reduce((sum, paced) => sum + paced.recentCalls, 0) / all.length;
    this.#suspendable.clear();
    for (const paced of all) if (paced.recentCalls >= meanCalls / 2) this.#suspend(paced, nowMs);
  }

  #poll(): void {
    const hasBacklog = this.#backlogSinceMs < Number.POSITIVE_INFINITY;
    if (this.#suspensions.poll(hasBacklog, this.#nowMs())) return;
    clearInterval(this.#poller ?? undefined);
    this.#poller = null;
    this.#busyCalls = BUSY_CALLS;
  }

  #pause(paced: PacedSocket, chunk: Buffer): void {
    paced.pausedMs = this.#runningMs;
    if (paced.recentCalls >= BUSY_CALLS) this.#suspendable.add(paced);
    paced.socket.pause().unshift(chunk);
    // A suspended client sends only cancellations, which save the work of the calls that are waiting.
    if (this.#isBehind && !this.#suspensions.has(paced.connection)) paced.stopReading();
    const debtMs = Math.min(DEBT_MS_MAX, Math.max(-CREDIT_MS_MAX, paced.dueMs - this.#virtualMs));
    this.#paused.schedule(paced, this.#virtualMs + debtMs);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => this.#nextIteration());
  }

  #nextIteration(): void {
    this.#isScheduled = false;
    this.#iteration++;
    const nowMs = this.#nowMs();
    this.#runningMs += Math.min(ITERATION_MS_MAX, nowMs - this.#iterationMs);
    this.#iterationMs = nowMs;
    for (const [paced, timeoutMs] of this.#throttled) paced.startInterval(timeoutMs, nowMs);
    if (this.#throttled.size > 0) this.#throttled.clear();
    const hasBacklog = this.#paused.size > 0 && (this.#busy.isSpent || this.#quiet.isSpent);
    this.#backlogSinceMs = hasBacklog
      ? Math.min(this.#backlogSinceMs, nowMs)
      : Number.POSITIVE_INFINITY;
    this.#isBehind = nowMs - this.#backlogSinceMs > BEHIND_MS;
    InputPacer.backlogMs = Number(this.#isBehind);
    if (hasBacklog) this.#schedule();
    else this.#hasFailure = false;
    this.#suspendIfStale(nowMs);
    this.#busy.renew(nowMs);
    this.#quiet.renew(nowMs);
    while (this.#paused.size > 0 && !this.#busy.isSpent) {
      const paced = (this.#current = this.#paused.peek() as PacedSocket);
      const { socket, dueMs } = paced;
      this.#paused.remove(paced);
      this.#suspendable.delete(paced);
      // This emits the buffered input synchronously.
      for (let left = socket.readableLength; left > 0 && paced.slot < 0;)
        left -= (socket.read() as Buffer | null)?.length ?? left;
      if (paced.slot < 0) paced.resume();
      // The time also drifts, so that a succession of new connections cannot starve the others.
      const driftMs = (paced.dueMs - dueMs) / (4 * (this.#paused.size + 1));
      this.#virtualMs = Math.max(dueMs, this.#virtualMs + driftMs);
    }
    this.#current = null;
  }
}

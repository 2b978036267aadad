/**
 * The one account of a server's memory. The README describes the design.
 *
 * Every refusal follows from counts and fixed sizes, so it does not depend on garbage. The measured usage is
 * only a backstop, which shrinks the caches and delays large requests and responses.
 */
import { type Probe, type Scheduler, announceAllocation } from '@conclave/base';
import { Caches } from './caches.js';
import { ClientBudget } from './client-budget.js';
import { type Footprint, type MemoryCapacity, memoryShare, residentBytes } from './footprint.js';
import { type MemoryHost, type MemoryPlan, backstopBytes } from './plan.js';
import { BACKSTOP_BYTES_MIN, RequestBudget, type RequestRoom } from './request-budget.js';
import { RESPONSE_COPIES } from './response-budget.js';

/** Below this part of the limit, the process is measured only once in `MEASURE_MS`. */
const WATCHED_SHARE = 1 / 2;
const MEASURE_MS = 1_000;
/** The ledger is also updated whenever requests have reserved this part of the limit. */
const UPDATE_SHARE = 1 / 64;
/** What the server is assumed to allocate until the next poll. */
const POLL_BYTES = 2 ** 20;
const PLAN_MS = 10_000;
/** Caches take this part of what requests and responses leave free, so that new ones find room at once. */
const CACHED_SHARE = 1 / 2;
/** Unread events take at most this part of what is free. */
const EVENTS_SHARE = 1 / 3;
/** A member whose data exceeds its limit must still accept the requests that empty it. */
const ROOM_BYTES_MIN = 8 * 2 ** 20;
/** Several scans can run at once, each with rows that it has read ahead. */
const SCANNED_SHARE = 1 / 4;
const SCAN_ROWS_MIN = 8;
const WARNING_MS = 60_000;

/** A holder of memory that delays its work above what the ledger allows. */
export interface Allowance {
  readonly bytes: number;
  allow(bytes: number): void;
}

export interface LedgerPorts {
  readonly host: MemoryHost;
  readonly scheduler: Scheduler;
  readonly probe: Probe;
  /** The replicated state, which a gateway lacks. */
  readonly state: () => Footprint;
  readonly responses: Allowance;
  /** The watch events that a member's clients have not read. */
  readonly events?: Allowance;
  /** How many copies of a request exist at the same time. */
  readonly requestCopies: number;
  /** See `ClientBudgetOptions`. */
  readonly streamBytes: number;
}

export class MemoryLedger implements RequestRoom {
  readonly clients: ClientBudget;
  readonly requests: RequestBudget;
  readonly caches = new Caches();
  roomBytes = 0;
  setAsideBytes = 0;
  readonly #ports: LedgerPorts;
  #plan: MemoryPlan;
  #usedBytes = 0;
  /** What requests have reserved since `#usedBytes` was measured. */
  #unmeasuredBytes = 0;
  #nowMs = 0;
  #plannedMs = Number.NEGATIVE_INFINITY;
  #measuredMs = Number.NEGATIVE_INFINITY;
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(ports: LedgerPorts) {
    const { host, scheduler, probe, state, streamBytes, requestCopies } = ports;
    this.#ports = ports;
    this.#plan = host.plan();
    this.clients = new ClientBudget({
      capacity: () => this.#plan.lasting,
      stateShare: (capacity) => memoryShare(capacity, state()),
      streamBytes,
      probe,
    });
    this.requests = new RequestBudget(this, { scheduler, probe, copies: requestCopies });
    this.#distribute();
  }

  /** The part of its capacity that the replicated state, or a part of it, takes. */
  stateShare(state: Footprint = this.#ports.state()): number {
    return memoryShare(this.#plan.state, state);
  }

  /** What the state and the clients leave for requests, responses and caches. */
  get free(): MemoryCapacity {
    const { usable } = this.#plan;
    const [state, clients] = [this.#ports.state(), this.clients.footprint];
    // At least one byte, because `memoryShare` divides by these.
    return {
      heapBytes: Math.max(1, usable.heapBytes - state.heapBytes - clients.heapBytes),
      totalBytes: Math.max(1, usable.totalBytes - residentBytes(state) - residentBytes(clients)),
    };
  }

  /** Reports whether a request fits if it runs alone. Clients get etcd's error, so the log has the cause. */
  fits(request: Footprint): boolean {
    const { free } = this;
    if (memoryShare(free, request) <= 1) return true;
    return residentBytes(request) > free.totalBytes
      ? this.#refuse(residentBytes(request), free.totalBytes)
      : this.#refuse(request.heapBytes, free.heapBytes, '--max-old-space-size in NODE_OPTIONS');
  }

  #refuse(needed: number, available: number, limit = 'the memory limit'): false {
    if (this.#nowMs - this.#warnedMs < WARNING_MS) return false;
    this.#warnedMs = this.#nowMs;
    this.#ports.probe.log('warn', 'refused a request that does not fit into memory', {
      'needed-bytes': Math.round(needed),
      'free-bytes': Math.round(available),
      advice: `send smaller requests, or raise ${limit}`,
    });
    return false;
  }

  /** Returns how many rows of at most this size a scan may read before it knows their sizes. */
  scanRows(rowBytesMax: number): number {
    return Math.max(SCAN_ROWS_MIN, Math.floor((SCANNED_SHARE * this.roomBytes) / rowBytesMax));
  }

  /** Takes memory for work that cannot wait, and returns a function that releases it. */
  setAside(bytes: number): () => void {
    const count = (change: number): void => {
      this.setAsideBytes += change;
      this.requests.count(change);
    };
    count(bytes);
    this.reserved(bytes);
    announceAllocation(bytes);
    return () => count(-bytes);
  }

  get spareBytes(): number {
    return backstopBytes(this.#plan.limitBytes) - this.#usedBytes;
  }

  reserved(bytes: number): void {
    this.#unmeasuredBytes += bytes;
    if (this.#unmeasuredBytes < UPDATE_SHARE * this.#plan.limitBytes) return;
    this.#measure();
    this.#distribute();
  }

  /** Reads the limits again, which change if a container is resized. */
  refreshPlan(): void {
    this.#plannedMs = this.#nowMs;
    this.#plan = this.#ports.host.plan();
  }

  /** Call several times per second. */
  poll(nowMs: number): void {
    this.#nowMs = nowMs;
    if (nowMs - this.#plannedMs >= PLAN_MS) this.refreshPlan();
    const isWatched = this.#usedBytes > WATCHED_SHARE * this.#plan.limitBytes;
    if (isWatched || nowMs - this.#measuredMs >= MEASURE_MS) this.#measure();
    // Garbage and freed memory are returned only before an allocation.
    if (this.spareBytes < 0) announceAllocation(POLL_BYTES);
    this.clients.poll(nowMs);
    this.#distribute();
    this.requests.poll(nowMs);
  }

  #measure(): void {
    this.#measuredMs = this.#nowMs;
    this.#unmeasuredBytes = 0;
    this.#usedBytes = this.#ports.host.usedBytes();
  }

  #distribute(): void {
    const { caches, requests, free } = this;
    const { responses, events } = this.#ports;
    events?.allow(
      Math.max(ROOM_BYTES_MIN, EVENTS_SHARE * Math.min(free.totalBytes, free.heapBytes)),
    );
    responses.allow(Math.max(BACKSTOP_BYTES_MIN, this.spareBytes));
    const leftBytes = free.totalBytes - RESPONSE_COPIES * responses.bytes - (events?.bytes ?? 0);
    this.roomBytes = Math.max(ROOM_BYTES_MIN, leftBytes);
    const countedBytes = CACHED_SHARE * (leftBytes - requests.bytes);
    caches.fitInto(Math.min(countedBytes, caches.bytes + this.spareBytes));
  }
}

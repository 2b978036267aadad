'use strict';
// Generates load on one system, with many clients sharing a few connections.
//
// In a closed loop, each client has one call in flight. In an open loop, calls start at a fixed
// rate, and latency counts from the time a call was due. A stall is therefore not hidden by the
// calls that it delayed (coordinated omission).

const { Connection, newCall } = require('./client/connection.cjs');
const { Histogram } = require('./histogram.cjs');
const { decodeMessage } = require('./workload.cjs');

const RECONNECT_MS = 100;
const SILENT_MS = 10_000;
const SWEEP_MS = 100;
/** Maximum number of calls that an open loop starts before it yields to the event loop. */
const BURST_MAX = 1_000;
const ERROR_CODES_MAX = 100;
const GRPC_PREFIX_BYTES = 5;

/** A connection, which is replaced if it fails, and the clients that use it. */
class Slot {
  connection = null;
  idle = [];
  starting = [];
  why = 'connecting';
}

class Load {
  #endpoints;
  #options;
  #slots = [];
  #run = null;
  #closed = false;
  #batchMs = 0;
  #lastReady = performance.now();

  /**
   * `endpoints` is [{host, port, isTls}]. `options` has clients, conns, timeoutMs, token,
   * deadlineMs and tls.
   */
  constructor(endpoints, options) {
    this.#endpoints = endpoints;
    this.#options = options;
    const conns = Math.min(options.conns, options.clients);
    for (let i = 0; i < conns; i++) this.#slots.push(new Slot());
    for (let i = 0; i < options.clients; i++) this.#slots[i % conns].idle.push(newCall());
  }

  /** Opens all connections. Rejects after `connectMs`, which defaults to the call timeout. */
  connect() {
    const until = performance.now() + (this.#options.connectMs ?? this.#options.timeoutMs);
    this.#slots.forEach((slot, i) => this.#open(slot, this.#endpoints[i % this.#endpoints.length]));
    return new Promise((resolve, reject) => {
      const probe = () => {
        const missing = this.#slots.find((slot) => !slot.connection.ready);
        if (missing === undefined) resolve();
        else if (performance.now() > until) reject(new Error(`no connection: ${missing.why}`));
        else setTimeout(probe, 5);
      };
      probe();
    });
  }

  close() {
    this.#closed = true;
    for (const slot of this.#slots) slot.connection?.close();
  }

  /**
   * Sends one call outside a run and resolves with the decoded response, or with its size if
   * `decode` is null. Rejects unless the status is OK.
   */
  request(path, message, decode = decodeMessage) {
    const slot = this.#slots[0];
    const call = newCall();
    if (decode !== null) call.capture = [];
    return new Promise((resolve, reject) => {
      call.settle = (code, text) => {
        if (code !== '0') reject(new Error(`${path}: status ${code} ${text}`));
        else if (decode === null) resolve(call.bytes);
        else resolve(decode(Buffer.concat(call.capture).subarray(GRPC_PREFIX_BYTES)));
      };
      if (!slot.connection.hasCapacity) {
        reject(new Error(`${path}: no connection`));
        return;
      }
      slot.connection.send(call, path, message);
      call.sent = performance.now();
      slot.connection.flush();
      setTimeout(() => slot.connection.cancel(call, 'timeout'), this.#options.timeoutMs).unref();
    });
  }

  /**
   * Runs for `total` calls or for `seconds`. A `rate` of 0 selects a closed loop. Resolves when
   * every call has completed. Runs must not overlap.
   */
  run(workload, { total = Infinity, seconds = Infinity, rate = 0 }) {
    const start = performance.now();
    const cpu = process.cpuUsage();
    const run = {
      ...{ workload, total, rate, start },
      deadline: start + seconds * 1000,
      ...{ issued: 0, under: 0, ok: 0, failed: 0, last: start },
      errors: new Map(),
      latency: new Histogram(),
    };
    this.#run = run;
    this.#lastReady = start;
    return new Promise((resolve, reject) => {
      const sweep = setInterval(() => {
        const error = this.#sweep();
        if (error !== null) run.end(new Error(error));
      }, SWEEP_MS);
      run.end = (error) => {
        if (this.#run !== run) return;
        this.#run = null;
        clearInterval(sweep);
        if (error) reject(error);
        else resolve(resultOf(run, process.cpuUsage(cpu)));
      };
      this.#startAll();
      if (rate > 0) this.#tick(run);
    });
  }

  /** Stops starting calls. The run ends when the calls in flight complete. */
  finish() {
    if (this.#run === null) return;
    this.#run.deadline = performance.now();
    this.#endIfDone();
  }

  #open(slot, endpoint) {
    const security = endpoint.isTls === true ? (this.#options.tls ?? {}) : null;
    const events = {
      ready: () => {
        this.#batchMs ||= performance.now();
        this.#startSlot(slot);
      },
      done: (call, code, text) => this.#done(slot, call, code, text),
      endBatch: () => this.#endBatch(slot),
      closed: (why) => {
        slot.why = `${endpoint.host}:${endpoint.port}: ${why}`;
        if (this.#closed) return;
        setTimeout(() => {
          if (!this.#closed) this.#open(slot, endpoint);
        }, RECONNECT_MS);
      },
    };
    const connection = new Connection(
      endpoint.host,
      endpoint.port,
      events,
      security,
      this.#options.token,
      this.#options.deadlineMs,
    );
    slot.connection = connection;
  }

  /** Starts every client that is due. */
  #startAll() {
    this.#batchMs = performance.now();
    for (const slot of this.#slots) {
      this.#startSlot(slot);
      this.#endBatch(slot);
      slot.connection.flush();
    }
    this.#endIfDone();
  }

  #startSlot(slot) {
    const waiting = slot.idle.length;
    for (let i = 0; i < waiting && this.#mayIssue(); i++) {
      if (!slot.connection.hasCapacity) return;
      this.#issue(slot, slot.idle.pop());
    }
  }

  #mayIssue() {
    const run = this.#run;
    if (run === null || run.issued >= run.total) return false;
    if (this.#batchMs >= run.deadline) return false;
    return run.rate === 0 || dueOf(run) <= this.#batchMs;
  }

  #issue(slot, call) {
    const run = this.#run;
    const request = run.workload.next(call);
    call.start = run.rate === 0 ? 0 : dueOf(run);
    slot.starting.push(call);
    run.issued++;
    run.under++;
    slot.connection.send(call, request.path, request.message, request.isHeld);
  }

  #done(slot, call, code, text) {
    if (call.settle !== null) {
      call.settle(code, text);
      return;
    }
    this.#batchMs ||= performance.now();
    const run = this.#run;
    if (run !== null) this.#account(run, call, code, text);
    if (this.#mayIssue() && slot.connection.hasCapacity) this.#issue(slot, call);
    else slot.idle.push(call);
  }

  #account(run, call, code, text) {
    run.under--;
    run.last = this.#batchMs;
    const error = code === '0' ? run.workload.accept(call) : code;
    if (error === null) {
      run.ok++;
      run.latency.record(this.#batchMs - call.start);
      return;
    }
    run.failed++;
    const known = run.errors.get(error);
    if (known !== undefined) known.count++;
    else if (run.errors.size < ERROR_CODES_MAX) run.errors.set(error, { count: 1, text });
  }

  /** Timestamps the calls of a batch just before it is written. */
  #endBatch(slot) {
    const now = performance.now();
    for (const call of slot.starting) {
      call.sent = now;
      if (call.start === 0) call.start = now;
    }
    slot.starting.length = 0;
    this.#batchMs = 0;
    this.#endIfDone();
  }

  #endIfDone() {
    const run = this.#run;
    if (run === null || run.under > 0) return;
    const over = performance.now() >= run.deadline;
    if (run.issued >= run.total || over) run.end();
  }

  /** Starts the calls of an open loop that are due, round-robin over the connections. */
  #tick(run) {
    if (this.#run !== run) return;
    let at = run.issued;
    for (let left = BURST_MAX, busySlots = 0; left > 0 && busySlots < this.#slots.length; left--) {
      this.#batchMs = performance.now();
      if (!this.#mayIssue()) break;
      const slot = this.#slots[at++ % this.#slots.length];
      if (slot.idle.length === 0 || !slot.connection.hasCapacity) {
        busySlots++;
        continue;
      }
      busySlots = 0;
      this.#issue(slot, slot.idle.pop());
    }
    for (const slot of this.#slots) {
      if (slot.starting.length === 0) continue;
      this.#endBatch(slot);
      slot.connection.flush();
    }
    this.#batchMs = 0;
    if (this.#run === run) setTimeout(() => this.#tick(run), 1);
  }

  /**
   * Cancels calls that have timed out and checks the deadline. Returns a fatal error message or
   * null.
   */
  #sweep() {
    const now = performance.now();
    for (const slot of this.#slots) {
      const { connection } = slot;
      if (connection.ready) this.#lastReady = now;
      for (const call of [...connection.calls.values()]) {
        if (call.settle === null && now - call.sent > this.#options.timeoutMs) {
          connection.cancel(call, 'timeout');
        }
      }
      this.#batchMs = now;
      if (connection.ready && this.#run?.rate === 0) this.#startSlot(slot);
      this.#endBatch(slot);
      connection.flush();
    }
    this.#endIfDone();
    const silent = now - this.#lastReady > SILENT_MS;
    return silent ? `no connection for ${SILENT_MS} ms: ${this.#slots[0].why}` : null;
  }
}

const dueOf = (run) => run.start + (run.issued * 1000) / run.rate;

function resultOf(run, cpu) {
  const ms = Math.max(0.001, run.last - run.start);
  const due = Math.min(run.total, Math.floor(((run.deadline - run.start) * run.rate) / 1000));
  const { latency } = run;
  return {
    requests: run.issued,
    ok: run.ok,
    failed: run.failed,
    /** Open-loop calls that were due but never sent, because every client was busy. */
    unsent: run.rate === 0 ? 0 : Math.max(0, due - run.issued),
    seconds: ms / 1000,
    perSecond: (run.ok * 1000) / ms,
    errors: Object.fromEntries(run.errors),
    latencyMs: {
      mean: latency.mean,
      p50: latency.quantile(0.5),
      p90: latency.quantile(0.9),
      p99: latency.quantile(0.99),
      p999: latency.quantile(0.999),
      max: latency.max,
    },
    clientCpuSeconds: (cpu.user + cpu.system) / 1e6,
  };
}

module.exports = { Load };

// Measures event throughput and server CPU time with many watchers of one key.
import connections from './client/connection.cjs';
import histograms from './histogram.cjs';
import { threadSeconds } from './resource-usage.mjs';
import streams from './watch-stream.cjs';
import workloads from './workload.cjs';

const { Connection, newCall } = connections;
const { Histogram } = histograms;
const { WatchStream, createRequests } = streams;
const { putMessage } = workloads;

const WATCH = '/etcdserverpb.Watch/Watch';
const PUT = '/etcdserverpb.KV/Put';
const KEY = Buffer.from('bench/watched');

/**
 * Spreads `watchers` over `conns` connections with one stream each, then writes the key `events`
 * times, with at most `ahead` writes undelivered. `latencyMs` is the time from a write until its
 * last watcher receives it. `cpuSecondsEach` has one entry per process in `pids`.
 */
export async function watchers({ endpoints, pids, tls = null, token = '' }, options) {
  const { watchers: count, conns, events, valSize = 256, timeoutMs = 60_000 } = options;
  const { ahead = 4 } = options;
  const run = new Run({ count, ahead }, Buffer.alloc(valSize, 'v'));
  try {
    const open = (i) => run.connect(endpoints[i % endpoints.length], tls, token);
    const writer = await open(0);
    const each = Array.from({ length: conns }, (_, i) => share(count, conns, i));
    for (const [i, size] of each.entries()) if (size > 0) run.watch(await open(i), size);
    await run.until(() => run.created === count, timeoutMs, 'watchers are created');
    // Discard the first write, because the servers are still busy creating watchers.
    run.write(writer, 1);
    await run.until(() => run.delivered >= count, timeoutMs, 'the first event arrives');
    run.latency = new Histogram();
    const cpuBefore = pids.map(threadSeconds);
    const own = process.cpuUsage();
    const start = performance.now();
    run.write(writer, events);
    await run.until(() => run.delivered >= count * (events + 1), timeoutMs, 'events arrive');
    const seconds = (performance.now() - start) / 1_000;
    const cpuSecondsEach = pids.map((pid, i) => threadSeconds(pid) - cpuBefore[i]);
    const { user, system } = process.cpuUsage(own);
    const { latency } = run;
    const delivered = run.delivered - count;
    return {
      deliveredPerSecond: delivered / seconds,
      delivered,
      events,
      seconds,
      cpuSecondsEach,
      serverCpuSeconds: cpuSecondsEach.reduce((sum, one) => sum + one, 0),
      clientCpuSeconds: (user + system) / 1e6,
      latencyMs: {
        p50: latency.quantile(0.5),
        p90: latency.quantile(0.9),
        p99: latency.quantile(0.99),
        p999: latency.quantile(0.999),
        max: latency.max,
      },
    };
  } finally {
    run.close();
  }
}

const share = (count, parts, i) =>
  Math.floor((count * (i + 1)) / parts) - Math.floor((count * i) / parts);

class Run {
  latency = new Histogram();
  #count;
  #ahead;
  #value;
  #connections = [];
  #counts = { created: 0, canceled: 0, events: 0 };
  #writer = null;
  #call = newCall();
  #left = 0;
  #isWriting = false;
  /** Send times of the writes that have not reached every watcher. */
  #sent = [];
  #done = 0;
  #failure = null;
  #wake = () => {};

  constructor({ count, ahead }, value) {
    this.#count = count;
    this.#ahead = ahead;
    this.#value = value;
  }

  get created() {
    return this.#counts.created;
  }

  get delivered() {
    return this.#counts.events;
  }

  connect({ host, port }, tls, token) {
    return new Promise((resolve, reject) => {
      const events = {
        ready: () => resolve(connection),
        done: (call, code, text) => this.#ended(call, code, text),
        endBatch: () => this.#endBatch(),
        closed: (why) => {
          this.#fail(why);
          reject(new Error(why));
        },
      };
      const connection = new Connection(host, port, events, tls, token);
      this.#connections.push(connection);
    });
  }

  watch(connection, size) {
    const call = newCall();
    call.sink = new WatchStream(this.#counts);
    connection.sendFramed(call, WATCH, createRequests(KEY, size));
    connection.flush();
  }

  write(connection, events) {
    this.#writer = connection;
    this.#left = events;
    this.#endBatch();
  }

  #ended(call, code, text) {
    if (call !== this.#call) this.#fail(`a stream of watches ended: ${code} ${text}`);
    else if (code !== '0') this.#fail(`a write failed: ${code} ${text}`);
    this.#isWriting = false;
  }

  #endBatch() {
    if (this.#writer !== null) {
      while (this.#sent.length > 0 && this.delivered >= (this.#done + 1) * this.#count) {
        this.#done++;
        this.latency.record(performance.now() - this.#sent.shift());
      }
      if (this.#left > 0 && !this.#isWriting && this.#sent.length < this.#ahead) this.#put();
    }
    this.#wake();
  }

  #put() {
    this.#left--;
    this.#isWriting = true;
    this.#sent.push(performance.now());
    this.#writer.send(this.#call, PUT, putMessage(KEY, this.#value));
    this.#writer.flush();
  }

  #fail(why) {
    this.#failure ??= why;
    this.#wake();
  }

  /** Waits for a condition, which is evaluated whenever data arrives. */
  until(condition, timeoutMs, what) {
    return new Promise((resolve, reject) => {
      const finish = (error) => {
        clearTimeout(timer);
        this.#wake = () => {};
        if (error === null) resolve();
        else reject(new Error(error));
      };
      const timer = setTimeout(() => {
        const so = `${this.created} watchers, ${this.delivered} events`;
        finish(`timed out after ${timeoutMs} ms waiting until ${what} (${so})`);
      }, timeoutMs);
      this.#wake = () => {
        if (this.#failure !== null) finish(this.#failure);
        else if (condition()) finish(null);
      };
      this.#wake();
    });
  }

  close() {
    this.#wake = () => {};
    for (const connection of this.#connections) connection.close();
  }
}

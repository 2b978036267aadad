// Writes through all gateways with the npm client `etcd3`, records each acknowledged put, and
// verifies that none of them is lost.
import { createRequire } from 'node:module';

const require = createRequire(import.meta.url);
const WRITERS_PER_GATEWAY = 4;
const PAUSE_MS = 10;
const PAGE = 1000;
/** A fault-handling policy for `etcd3` that neither retries nor opens a circuit breaker. */
const ONE_ATTEMPT = { execute: async (call) => call({}) };

export class Ledger {
  /** Values by key, of acknowledged puts only. */
  acknowledged = new Map();
  failures = 0;
  lastFailure = '';
  /** The longest time between two responses since `mark`, in milliseconds. */
  longestGap = 0;
  #endpoints;
  #faultHandling;
  #clients = [];
  #running = Promise.resolve([]);
  #isStopping = false;
  #next = 0;
  #lastAnswer = 0;

  /**
   * `secrets` holds the CA, the certificate and the key in PEM format, or is null. With `retries`, a put
   * counts as failed only after the client's own retries.
   */
  constructor(endpoints, secrets = null, { retries } = { retries: true }) {
    this.#faultHandling = retries ? {} : { global: ONE_ATTEMPT, host: () => ONE_ATTEMPT };
    this.#endpoints = endpoints;
    this.connect(secrets);
  }

  /** Replaces any existing clients. */
  connect(secrets) {
    const { Etcd3 } = require('etcd3');
    const credentials = secrets && {
      rootCertificate: secrets.ca,
      certChain: secrets.cert,
      privateKey: secrets.key,
    };
    const rest = { dialTimeout: 2000, faultHandling: this.#faultHandling };
    this.close();
    this.#clients = this.#endpoints.map(
      (hosts) => new Etcd3({ hosts, ...rest, ...(credentials && { credentials }) }),
    );
  }

  start() {
    this.#isStopping = false;
    this.mark();
    this.#running = Promise.all(
      this.#clients.flatMap((client, gateway) =>
        Array.from({ length: WRITERS_PER_GATEWAY }, () => this.#write(client, gateway)),
      ),
    );
  }

  /** Begins a new measurement of the longest gap. */
  mark() {
    this.longestGap = 0;
    this.#lastAnswer = Date.now();
  }

  async stop() {
    this.#isStopping = true;
    await this.#running;
  }

  close() {
    for (const client of this.#clients) client.close();
  }

  /** Resolves when `count` more puts have been acknowledged. */
  async more(count, seconds) {
    const goal = this.acknowledged.size + count;
    const end = Date.now() + seconds * 1000;
    while (this.acknowledged.size < goal) {
      if (Date.now() > end) {
        throw new Error(
          `${count} writes were not acknowledged within ${seconds} s; ` +
            `${this.acknowledged.size - goal + count} were`,
        );
      }
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }

  /** Throws unless every acknowledged key is there with its value, read through `client`. */
  async check(what) {
    // The writers continue. The next check covers the puts that are acknowledged during this one.
    const expected = [...this.acknowledged];
    for (const client of this.#clients) {
      const there = await readAll(client);
      const lost = expected.filter(([key, value]) => there.get(key) !== value);
      if (lost.length > 0) {
        throw new Error(
          `${what}: ${lost.length} acknowledged writes are lost, first ${lost[0][0]}`,
        );
      }
    }
    console.log(`  ${what}: all ${expected.length} acknowledged writes are there`);
  }

  async #write(client, gateway) {
    while (!this.#isStopping) {
      const n = this.#next++;
      const key = `deploy/${gateway}/${String(n).padStart(8, '0')}`;
      const value = `value ${n}`;
      try {
        await client.put(key).value(value);
        this.acknowledged.set(key, value);
        const now = Date.now();
        this.longestGap = Math.max(this.longestGap, now - this.#lastAnswer);
        this.#lastAnswer = now;
      } catch (error) {
        this.failures++;
        this.lastFailure = error.message;
        await new Promise((resolve) => setTimeout(resolve, 100));
      }
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }
}

/** Reads all keys with the prefix `deploy/`, one page at a time. */
async function readAll(client) {
  const there = new Map();
  let from = 'deploy/';
  for (;;) {
    const page = await client.getAll().inRange({ start: from, end: 'deploy0' }).limit(PAGE).exec();
    for (const kv of page.kvs) there.set(kv.key.toString(), kv.value.toString());
    if (!page.more) return there;
    from = `${page.kvs[page.kvs.length - 1].key.toString()}\0`;
  }
}

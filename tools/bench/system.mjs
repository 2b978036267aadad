// One system under load: its connections, its keys and the CPU time of its processes.
import deletes from './deletes.cjs';
import { keepalives } from './keepalives.mjs';
import load from './load.cjs';
import { cpuSeconds } from './resource-usage.mjs';
import { watchers } from './watchers.mjs';
import workloads from './workload.cjs';

const { Deletes, revisionsOf } = deletes;
const { Load } = load;
const { RANGE, STATUS, Workload, keyOf, rangeMessage, textFields } = workloads;

const AUTH = '/etcdserverpb.Auth';
const TOP = '/conclave.Insight/Top';
const TOP_INTERVAL_MS = 2_000;
const TOKEN_FIELD = 2;
/** The user that `secure` creates. */
export const ROOT = { name: 'root', password: 'bench' };

/** Number of writes in a `watch` round, unless `--total` is set. */
const WATCHED_WRITES = 50;

const FILL_CLIENTS = 200;
const FILL_CONNS = 20;
const RANGE_COUNT_FIELD = 4;
const STATUS_VERSION_FIELD = 2;

export class System {
  /** `name` is used in the output. `pids()` may return an empty list. */
  constructor(name, endpoints, pids, options) {
    this.name = name;
    this.endpoints = endpoints;
    this.pids = pids;
    this.options = options;
    this.rounds = [];
    this.acknowledged = new Uint8Array(options.keys);
    this.found = null;
    /** The client's {name, password}, or null without authentication. */
    this.user = options.user;
  }

  get address() {
    return this.endpoints.map(({ host, port }) => `${host}:${port}`).join(',');
  }

  /** Reads the server's version and the initial number of benchmark keys. */
  async probe() {
    await this.#with(1, 1, async (one) => {
      const status = await one.request(STATUS, Buffer.alloc(0));
      this.version = String(status.get(STATUS_VERSION_FIELD) ?? '?');
      this.before = await this.#count(one);
    });
  }

  /** Enables authentication and sends later requests as root. */
  async secure() {
    const { name, password } = ROOT;
    await this.#with(1, 1, async (one) => {
      await one.request(`${AUTH}/UserAdd`, textFields(name, password));
      await one.request(`${AUTH}/UserGrantRole`, textFields(name, 'root'));
      await one.request(`${AUTH}/AuthEnable`, Buffer.alloc(0));
    });
    this.user = ROOT;
  }

  /** Requests traffic statistics in the background, as `conclavectl top` does. */
  pollTop() {
    const poll = () => this.#with(1, 1, (one) => one.request(TOP, Buffer.alloc(0), null));
    // A poll fails while the members restart.
    const report = (error) => console.error(`top: ${error.message}`);
    setInterval(() => void poll().catch(report), TOP_INTERVAL_MS).unref();
  }

  /** Writes every key once, so that gets return values. */
  async fill() {
    const clients = Math.min(FILL_CLIENTS, this.options.keys);
    await this.#with(clients, Math.min(FILL_CONNS, clients), async (many) => {
      const workload = new Workload({ ...this.options, command: 'put', sequential: true });
      const result = await many.run(workload, { total: this.options.keys });
      if (result.failed > 0) {
        throw new Error(`filling ${this.name}: ${JSON.stringify(result.errors)}`);
      }
    });
  }

  /** Runs a warm-up and one measured round on new connections. */
  async round(workload = new Workload(this.options)) {
    if (this.options.command === 'delete') return this.#deleteAll();
    if (this.options.command === 'watch') return this.#watch();
    if (this.options.command === 'keepalive') return this.#keepAlive();
    const { clients, conns, total, seconds, warmup, rate } = this.options;
    const length = total === null ? { seconds } : { total };
    await this.#with(clients, conns, async (many) => {
      workload.acknowledged = this.acknowledged;
      if (warmup > 0) await many.run(workload, { seconds: warmup, rate });
      await this.#measure(many, workload, { ...length, rate });
    });
    return this.rounds[this.rounds.length - 1];
  }

  /** Writes every key, then measures deleting each one with a revision check. */
  async #deleteAll() {
    const { clients, conns, keys, rate } = this.options;
    await this.fill();
    const revisions = await this.#with(1, 1, (one) => {
      return one.request(RANGE, this.#allKeys({ keysOnly: true }), revisionsOf);
    });
    await this.#with(clients, conns, (many) => {
      return this.#measure(many, new Deletes(this.options, revisions), { total: keys, rate });
    });
    const left = await this.#with(1, 1, (one) => this.#count(one));
    if (left > 0) throw new Error(`${this.name}: ${left} of ${keys} keys were not deleted`);
    return this.rounds[this.rounds.length - 1];
  }

  /** Measures `clients` watchers of one key, with one stream per connection. */
  async #watch() {
    const { clients, conns, total, valSize, tls, timeoutMs } = this.options;
    const token = this.user === null ? '' : await this.#login(this.user);
    const target = { endpoints: this.endpoints, pids: this.pids(), tls, token };
    const events = total ?? WATCHED_WRITES;
    const sizes = { watchers: clients, conns, events, valSize, timeoutMs: 6 * timeoutMs };
    const result = await watchers(target, sizes);
    const { deliveredPerSecond: perSecond, delivered: ok } = result;
    const round = { ...result, perSecond, ok, requests: ok, failed: 0, unsent: 0, errors: {} };
    if (target.pids.length === 0) round.serverCpuSeconds = null;
    this.rounds.push(round);
    return round;
  }

  async #keepAlive() {
    const { tls } = this.options;
    const token = this.user === null ? '' : await this.#login(this.user);
    const round = await keepalives({ ...this, pids: this.pids(), tls, token }, this.options);
    if (this.pids().length === 0) round.serverCpuSeconds = null;
    this.rounds.push(round);
    return round;
  }

  async #measure(many, workload, length) {
    const before = cpuSecondsOf(this.pids());
    const result = await many.run(workload, length);
    const after = cpuSecondsOf(this.pids());
    const each = before === null || after === null ? null : after.map((s, i) => s - before[i]);
    result.serverCpuSeconds = each === null ? null : each.reduce((sum, one) => sum + one, 0);
    result.cpuSecondsEach = each;
    this.rounds.push(result);
  }

  /** Counts the keys to detect lost writes. */
  async verify() {
    const acknowledged = this.acknowledged.reduce((sum, one) => sum + one, 0);
    if (acknowledged === 0) return null;
    const found = await this.#with(1, 1, (one) => this.#count(one));
    return { acknowledged, before: this.before, found, lost: Math.max(0, acknowledged - found) };
  }

  /** Counts the keys in the benchmark's range. */
  async #count(one) {
    const response = await one.request(RANGE, this.#allKeys({ countOnly: true }));
    return Number(response.get(RANGE_COUNT_FIELD) ?? 0n);
  }

  #allKeys(how) {
    const { keySize, keys } = this.options;
    const rangeEnd = Buffer.concat([keyOf(keySize, keys - 1), Buffer.from([0])]);
    return rangeMessage(keyOf(keySize, 0), { ...how, rangeEnd });
  }

  async #with(clients, conns, work) {
    const token = this.user === null ? '' : await this.#login(this.user);
    return this.#withToken(token, clients, conns, work);
  }

  async #login({ name, password }) {
    const response = await this.#withToken('', 1, 1, (one) => {
      return one.request(`${AUTH}/Authenticate`, textFields(name, password));
    });
    return String(response.get(TOKEN_FIELD));
  }

  async #withToken(token, clients, conns, work) {
    const { timeoutMs, deadlineMs, tls } = this.options;
    const calls = { clients, conns, timeoutMs, deadlineMs, tls, token };
    const opened = new Load(this.endpoints, calls);
    try {
      await opened.connect();
      return await work(opened);
    } catch (error) {
      throw new Error(`${this.name}: ${error.message}`, { cause: error });
    } finally {
      opened.close();
    }
  }
}

/** Returns the CPU time of each process, or null if there are none or one cannot be read. */
function cpuSecondsOf(pids) {
  if (pids.length === 0) return null;
  try {
    return pids.map(cpuSeconds);
  } catch {
    return null;
  }
}

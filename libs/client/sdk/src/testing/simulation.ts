/// <reference types="jest" />
/**
 * Runs real clients against the simulator's gateways and members. The clients use Jest's fake timers,
 * which advance together with the cluster's virtual time, and all randomness comes from the seed.
 */
import { type CallHandler, NO_PROBE, Random, Status, rejectCall } from '@conclave/base';
import { etcdServices } from '@conclave/client-endpoints';
import { type Backup, ServedCluster } from '@conclave/sim/served-cluster';
import { Client, type ClientOptions } from '../index.js';
import { FlakyChannel } from './flaky-channel.js';

/** Promises settle only between steps, so each request of a client takes at least this long. */
const STEP_MS = 10;
/** Longer than the interval between two uploads of the continuous backup. */
const UPLOAD_MS = 3_000;
const SILENT = { info() {}, warn() {} };
/** Like any response, this error proves that the gateway is alive. */
const HEALTH: CallHandler = { open: (call) => rejectCall(call, Status.UNIMPLEMENTED, 'no health') };

/** The production entry point of gRPC calls, which turns write IDs into sessions. */
function serve(router: CallHandler): CallHandler {
  const meter = { probe: NO_PROBE, nowMs: () => 0, extensive: false };
  const services = etcdServices(router, HEALTH, meter);
  return {
    open: (call) => (services.get(call.headers.method.split('/')[1] ?? '') ?? HEALTH).open(call),
  };
}

export class Simulation {
  readonly cluster: ServedCluster;
  readonly random: Random;
  readonly #clients: Client[] = [];
  #isClosed = false;

  private constructor(seed: number) {
    this.random = new Random(seed);
    const print = (line: string): unknown => process.stdout.write(`${line}\n`);
    this.cluster = new ServedCluster(seed, process.env['TRACE'] ? print : null);
    const now = this.cluster.newHost('clock').clock.wallMs();
    jest.useFakeTimers({ now, doNotFake: ['setImmediate', 'queueMicrotask', 'nextTick'] });
    const random = this.random.fork();
    jest.spyOn(Math, 'random').mockImplementation(() => random.uint32() / 2 ** 32);
    jest.spyOn(crypto, 'getRandomValues').mockImplementation((array) => {
      (array as Uint32Array).forEach((_, i, all) => (all[i] = random.uint32()));
      return array;
    });
  }

  /** Resolves when the cluster has uploaded its first full backup. */
  static async start(seed: number): Promise<Simulation> {
    const simulation = new Simulation(seed);
    await simulation.run(6_000);
    return simulation;
  }

  /** Returns a client of both gateways, which loses the share `lossRate` of its responses. */
  client(options: ClientOptions = {}, lossRate = 0): Client {
    const host = this.cluster.newHost(`c${this.#clients.length + 1}`);
    const client = new Client({
      endpoints: ['http://g1:2379', 'http://g2:2379'],
      dial: (url) => {
        const channel = this.cluster.dial(host, new URL(url).hostname, serve);
        const flaky = new FlakyChannel(channel, this.random.fork());
        flaky.lossRate = lossRate;
        return { open: (...call) => flaky.open(...call), close: () => channel.close() };
      },
      exactlyOnce: true,
      logger: SILENT,
      ...options,
    });
    this.#clients.push(client);
    return client;
  }

  async run(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= STEP_MS) {
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#isClosed) throw new Error('the test has ended');
      jest.advanceTimersByTime(STEP_MS);
      this.cluster.advance(STEP_MS);
    }
  }

  /** Advances time until the promise settles. Rejects if that takes more than `limitMs`. */
  async settle<T>(promise: Promise<T>, limitMs = 5_000): Promise<T> {
    const state = { isSettled: false };
    const settled = (): boolean => (state.isSettled = true);
    promise.then(settled, settled);
    for (let ms = 0; !state.isSettled; ms += STEP_MS) {
      if (ms > limitMs) throw new Error(`still pending after ${limitMs} ms of virtual time`);
      await this.run(STEP_MS);
    }
    return promise;
  }

  /** Returns a backup that has all acknowledged writes. */
  async backup(): Promise<Backup> {
    await this.run(UPLOAD_MS);
    return this.cluster.backup();
  }

  /** Restores the backup, and resolves when the cluster accepts reads again. */
  async recover(backup: Backup): Promise<void> {
    this.cluster.recover(backup, 1_000);
    await this.settle(this.client().kv.get('any', { timeoutMs: Infinity }), 15_000);
  }

  close(): void {
    this.#isClosed = true;
    for (const client of this.#clients) client.close();
    jest.restoreAllMocks();
    jest.useRealTimers();
  }
}

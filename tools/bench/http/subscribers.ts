/** Many subscribers of one prefix at one gateway: the time to deliver a change, also beside a stalled one. */
import { type Socket, connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { cpuMeter, threadSeconds } from '../resource-usage.js';
import { median } from '../results.js';
import { httpRequest } from './http-load.js';

const PREFIX = 'config/';
const STATE_KEYS = 10;
const CONNECTING_MAX = 200;
const CHANGES_PER_ROUND = 3;
/** Together, more than the kernel buffers for one connection. */
const BACKLOG_VALUES = 16;
const BACKLOG_VALUE = 'x'.repeat(1 << 20);
/** The gateway is idle if it takes less than this part of a core for one interval. */
const IDLE_CPU = 0.015;
const IDLE_INTERVAL_MS = 400;
const IDLE_INTERVALS_MAX = 15;

/** Waits for text in an event stream, without parsing it. */
class Subscriber {
  readonly socket: Socket;
  #tail = '';
  #awaited: { text: string; resolve(): void; reject(error: Error): void } | null = null;
  #error: Error | null = null;

  constructor(url: URL, after = '') {
    this.socket = connect(Number(url.port), url.hostname);
    this.socket.write(httpRequest('GET', `/api/events?prefix=${PREFIX}&after=${after}`));
    this.socket.on('data', (chunk: Buffer) => {
      const text = this.#tail + chunk.toString('latin1');
      this.#tail = text.slice(-64);
      if (/^HTTP\/1.1 [^2]|event: error/.test(text)) this.socket.destroy(new Error(text));
      else if (this.#awaited !== null && text.includes(this.#awaited.text)) this.#awaited.resolve();
    });
    this.socket.on('error', (error) => (this.#error = error));
    this.socket.on('close', () => {
      this.#awaited?.reject((this.#error ??= new Error('the gateway closed a stream')));
    });
  }

  receives(text: string): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#error !== null) reject(this.#error);
      this.#awaited = { text, resolve, reject };
    });
  }
}

export class SubscriberLoad {
  readonly #url: URL;
  readonly #pid: number;
  /** Receives the writes. */
  readonly #memberUrl: string;
  readonly #subscribers: Subscriber[] = [];
  /** An event ID that the large values follow. */
  #backlogId = '';
  #changes = 0;

  constructor(gatewayUrl: string, gatewayPid: number, memberUrl: string) {
    this.#pid = gatewayPid;
    this.#url = new URL(gatewayUrl);
    this.#memberUrl = memberUrl;
  }

  /** Resolves when every subscriber has received the state and a change. */
  async subscribe(count: number): Promise<void> {
    const list = await fetch(new URL(`/api/list?prefix=${PREFIX}`, this.#url));
    this.#backlogId = list.headers.get('conclave-event-id') ?? '';
    for (let i = 0; i < BACKLOG_VALUES; i++) await this.#put('0', BACKLOG_VALUE);
    for (let i = 0; i < STATE_KEYS; i++) await this.#put(String(i), 'v'.repeat(100));
    const connectAll = async (): Promise<void> => {
      while (this.#subscribers.length < count) {
        const subscriber = new Subscriber(this.#url);
        this.#subscribers.push(subscriber);
        await subscriber.receives('event: sync');
      }
    };
    await Promise.all(Array.from({ length: CONNECTING_MAX }, connectAll));
    await this.#changeMs();
  }

  /** Returns the median time from sending a write until the last subscriber has received it. */
  async deliveryMs(hasStalled: boolean): Promise<number> {
    const stalled = hasStalled ? new Subscriber(this.#url, this.#backlogId) : null;
    stalled?.socket.pause();
    await this.#untilIdle();
    const times: number[] = [];
    for (let i = 0; i < CHANGES_PER_ROUND; i++) times.push(await this.#changeMs());
    // It was still connected, and has missed nothing.
    stalled?.socket.resume();
    await stalled?.receives(`"change ${this.#changes}"`);
    stalled?.socket.destroy();
    return median(times);
  }

  close(): void {
    for (const { socket } of this.#subscribers) socket.destroy();
  }

  /** Waits until the gateway has filled the buffers of a stalled subscriber, and has collected garbage. */
  async #untilIdle(): Promise<void> {
    for (let i = 0; i < IDLE_INTERVALS_MAX; i++) {
      const cpu = cpuMeter([this.#pid], threadSeconds);
      await sleep(IDLE_INTERVAL_MS);
      if (i > 0 && cpu() < (IDLE_CPU * IDLE_INTERVAL_MS) / 1_000) return;
    }
  }

  async #changeMs(): Promise<number> {
    const value = `change ${++this.#changes}`;
    const received = this.#subscribers.map((one) => one.receives(`"${value}"`));
    const startMs = performance.now();
    await Promise.all([this.#put('0', value), ...received]);
    return performance.now() - startMs;
  }

  async #put(name: string, body: string): Promise<void> {
    const url = new URL(`/api/keys/${PREFIX}${name}`, this.#memberUrl);
    const response = await fetch(url, { method: 'PUT', body });
    if (!response.ok) throw new Error(`a put failed: ${await response.text()}`);
  }
}

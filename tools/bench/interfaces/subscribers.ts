/** Event streams and long polls with many subscribers of one key, against Consul's blocking queries. */
import { type Socket, connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../cluster.js';
import { CONSUL, withConsul } from '../consul.js';
import { Load, elapsedMs } from '../load.js';
import { cpuMeter, threadSeconds } from '../resource-usage.js';
import { BASELINE, GATEWAY, OURS } from '../results.js';
import { type Job, type Round, randomText, sampled, send } from './job.js';

interface Protocol {
  readonly writePath: string;
  /** Returns the path of the request that follows the text `received`, or null if a stream continues. */
  nextPath(received: string): string | null;
}

const headerOf = (response: string, name: string): string =>
  new RegExp(`^${name}: (\\S+)`, 'im').exec(response)?.[1] ?? '';

export const EVENTS: Protocol = {
  writePath: '/api/keys/config',
  nextPath: (received) => (received === '' ? '/api/events?key=config' : null),
};
export const POLLS: Protocol = {
  writePath: '/api/keys/config',
  nextPath: (received) =>
    `/api/keys/config?wait=300&after=${headerOf(received, 'Conclave-Event-Id')}`,
};
const BLOCKING_QUERIES: Protocol = {
  writePath: '/v1/kv/config',
  nextPath: (received) => `/v1/kv/config?raw&index=${headerOf(received, 'X-Consul-Index')}`,
};

const DELIVERY_TIMEOUT_MS = 60_000;
/** The servers are idle if they use less than a tenth of a core for this long. */
const IDLE_MS = 10;

/** Searches the raw response for a value, because `node:http` would be slower than the servers. */
class Subscriber {
  readonly socket: Socket;
  #received = '';
  #check: () => void = () => undefined;

  constructor(
    readonly url: URL,
    readonly protocol: Protocol,
  ) {
    this.socket = connect(Number(url.port), url.hostname).setEncoding('latin1');
    this.socket.on('error', (error) => (this.#received += error.message));
    this.socket.on('close', () => this.#check());
    this.socket.on('data', (text: string) => {
      this.#received += text;
      this.#check();
    });
  }

  /** Sends the next request if the protocol needs one, and resolves when `value` has arrived. */
  receive(value: string): Promise<void> {
    const path = this.protocol.nextPath(this.#received);
    if (path !== null) this.socket.write(`GET ${path} HTTP/1.1\r\nHost: ${this.url.host}\r\n\r\n`);
    this.#received = '';
    const timer = setTimeout(
      () => this.socket.destroy(new Error('timed out')),
      DELIVERY_TIMEOUT_MS,
    );
    return new Promise<void>((resolve, reject) => {
      this.#check = (): void => {
        if (this.#received.includes(value)) resolve();
        else if (this.socket.destroyed || /^HTTP\/1.1 [^2]|\r\n0\r\n\r\n$/.test(this.#received))
          reject(new Error(`a subscriber of ${this.url.host} missed a write: ${this.#received}`));
      };
      this.#check();
    }).finally(() => clearTimeout(timer));
  }
}

async function untilIdle(pids: number[]): Promise<void> {
  for (let busyMs = Infinity; busyMs > IDLE_MS / 10;) {
    const cpuSeconds = cpuMeter(pids, threadSeconds);
    await sleep(IDLE_MS);
    busyMs = 1_000 * cpuSeconds();
  }
}

function deliveries(url: string, pids: number[], protocol: Protocol, count: number): Round {
  const write = (value: string): Promise<string> => send('PUT', url + protocol.writePath, value);
  return async (seconds) => {
    const [first, subscribers] = [randomText(), [] as Subscriber[]];
    await write(first);
    await new Load({ clients: 32, total: count }, (_, i) =>
      (subscribers[i] = new Subscriber(new URL(url), protocol)).receive(first),
    ).checked();
    const figures = await sampled(pids, count, async () => {
      const value = randomText();
      const received = Promise.all(subscribers.map((one) => one.receive(value)));
      // No API reports that a poll has started to wait.
      await Promise.race([untilIdle(pids), received]);
      return elapsedMs(() => Promise.all([write(value), received]));
    })(seconds);
    for (const { socket } of subscribers) socket.destroy();
    await untilIdle(pids);
    return figures;
  };
}

export const subscribersJob = (title: string, protocol: Protocol): Job => ({
  title,
  sizes: [10, 2_000],
  unit: 'subscribers',
  baseline: CONSUL,
  run: (size, program, compare) =>
    Cluster.run(program, { members: 1, gateways: 1 }, ({ first, harness }) =>
      withConsul(program.parentDirectory, null, (consul) => {
        const [pid, gateway] = [first.process.pid, harness.gateways[0]!];
        return compare({
          [OURS]: deliveries(first.clientUrl, [pid], protocol, size),
          [GATEWAY]: deliveries(gateway.clientUrl, [pid, gateway.process.pid], protocol, size),
          [BASELINE]: deliveries(consul.url, [consul.pid], BLOCKING_QUERIES, size),
        });
      }),
    ),
});

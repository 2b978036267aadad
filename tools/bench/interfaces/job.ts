/** The shape of a job of the `interfaces` command, two ways to time it, and an HTTP client. */
import { randomBytes } from 'node:crypto';
import { Agent, type IncomingMessage, request } from 'node:http';
import type { Program } from '../cluster.js';
import { Load } from '../load.js';
import { cpuMeter, threadSeconds } from '../resource-usage.js';
import { type Figures, median } from '../results.js';

/** Measures one system for about `seconds`. The figures are `ms`, `cpuUs` and optionally `perSecond`. */
export type Round = (seconds: number) => Promise<Figures>;
/** Runs alternating rounds of the systems, and records them by name. */
export type Compare = (systems: Record<string, Round>) => Promise<void>;

export interface Job {
  readonly title: string;
  readonly sizes: readonly [small: number, large: number];
  readonly unit: string;
  /** Describes the system that the job records as `BASELINE`. */
  readonly baseline?: string;
  /** Starts new servers, so that the result does not depend on earlier jobs. */
  run(size: number, program: Program, compare: Compare): Promise<void>;
}

export const VALUE_BYTES = 256;
const TXN_KEYS = 50;
const HEADERS = { 'content-type': 'application/x-www-form-urlencoded' };
const agent = new Agent({ keepAlive: true });

export const randomText = (bytes = VALUE_BYTES): string => randomBytes(bytes / 2).toString('hex');

/** Times `operation` in a closed loop. `pids` are the servers whose CPU time counts. */
export function closedLoop(
  pids: number[],
  clients: number,
  operation: () => Promise<unknown>,
): Round {
  return async (seconds) => {
    const cpuSeconds = cpuMeter(pids, threadSeconds);
    const { perSecond, succeeded } = await new Load({ clients, seconds }, operation).checked();
    return {
      ms: (1_000 * clients) / perSecond,
      perSecond,
      cpuUs: (1e6 * cpuSeconds()) / succeeded,
    };
  };
}

/** Repeats `sample`, which returns its own time in ms. Its CPU time is divided among `operations`. */
export function sampled(pids: number[], operations: number, sample: () => Promise<number>): Round {
  return async (seconds) => {
    const [endMs, cpuSeconds] = [
      performance.now() + 1_000 * seconds,
      cpuMeter(pids, threadSeconds),
    ];
    const times: number[] = [];
    do times.push(await sample());
    while (performance.now() < endMs);
    return { ms: median(times), cpuUs: (1e6 * cpuSeconds()) / (times.length * operations) };
  };
}

/** Returns the body, and rejects unless the status is 2xx. `fetch` would cost more than the server does. */
export async function send(method: string, url: string, body = ''): Promise<string> {
  const headers = method === 'POST' ? { 'content-type': 'application/json' } : HEADERS;
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    request(url, { method, headers, agent }, resolve).on('error', reject).end(body),
  );
  let text = '';
  for await (const chunk of response.setEncoding('utf8')) text += chunk;
  if (response.statusCode! < 300) return text;
  throw new Error(`${method} ${url}: ${response.statusCode} ${text.slice(0, 200)}`);
}

/** Writes `count` keys that start with `key-`. `count` is a multiple of 50. */
export async function fillKeys(url: string, count: number): Promise<void> {
  await new Load({ clients: 8, total: count / TXN_KEYS }, (_, txn) => {
    const entry = (i: number): object => ({
      key: `key-${txn * TXN_KEYS + i}`,
      value: randomText(),
    });
    const put = Array.from({ length: TXN_KEYS }, (_, i) => entry(i));
    return send('POST', `${url}/api/txn`, JSON.stringify({ put }));
  }).checked();
}

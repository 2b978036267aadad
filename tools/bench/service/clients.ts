/** The two clients of the `service` command. Both have the same load, and run at the same time. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '@conclave/sdk';
import { WriteLedger } from '../../../apps/e2e/src/testing/cluster/write-ledger.js';
import { messageOf } from '../../command.js';
import { ROOT_USER, type Sdk, builtSdk } from '../cluster.js';
import type { Outcome } from '../failover/outcome.js';
import { startGoClient } from '../go-client.js';
import { sum } from '../results.js';
import type { Deployment } from './deployment.js';

export interface RunningClient {
  /** Stops the load, and checks the stored keys and the quiet watch. */
  finish(): Promise<Outcome>;
}

/** Starts `../client/service.go`, and resolves after its warm-up. */
export async function startGo(deployment: Deployment, prefix: string): Promise<RunningClient> {
  const { directory } = deployment.cluster.harness;
  const args = ['--service', prefix, directory, ROOT_USER.password, ...deployment.urls];
  const client = await startGoClient(args);
  return {
    async finish() {
      client.proceed();
      return JSON.parse(await client.nextLine()) as Outcome;
    },
  };
}

const INTERVAL_MS = 10;
const WARM_UP_MS = 500;
const LOCK_CONTENDERS = 2;
const LOCK_HOLD_MS = 50;
const CHECK_TIMEOUT_MS = 20_000;

/** The SDK with its default settings. */
export class SdkLoad implements RunningClient {
  readonly #sdk: Sdk;
  readonly #client: Client;
  readonly #prefix: string;
  readonly #failed: Outcome['failed'] = {};
  readonly #errors: Outcome['errors'] = {};
  readonly #acknowledged = new WriteLedger();
  readonly #pending: Promise<unknown>[] = [];
  #quietEvent: Promise<unknown> = Promise.resolve();
  #slowestMs = 0;
  #isStopped = false;

  private constructor(sdk: Sdk, client: Client, prefix: string) {
    this.#sdk = sdk;
    this.#client = client;
    this.#prefix = prefix;
  }

  static async start({ urls, cluster }: Deployment, prefix: string): Promise<SdkLoad> {
    const sdk = await builtSdk();
    const client = new sdk.Client({ endpoints: urls, tls: cluster.harness.tls, user: ROOT_USER });
    const load = new SdkLoad(sdk, client, prefix);
    await cluster.retry('logging in', () => client.kv.get(prefix));
    load.#quietEvent = load.#attempt('watch', () => load.#awaitQuietEvent());
    load.#pending.push(load.#generate());
    for (let i = 0; i < LOCK_CONTENDERS; i++) load.#pending.push(load.#contend());
    await sleep(WARM_UP_MS);
    load.#slowestMs = 0;
    return load;
  }

  get endpoint(): string {
    return this.#client.endpoint;
  }

  async finish(): Promise<Outcome> {
    const { kv } = this.#client;
    const options = { timeoutMs: CHECK_TIMEOUT_MS };
    this.#isStopped = true;
    await Promise.all(this.#pending);
    const { entries } = await kv.list(this.#sdk.prefix(this.#prefix), options);
    await kv.put(`quiet/${this.#prefix}`, '', options);
    // Closing the client ends a watch that is still waiting.
    const timer = setTimeout(() => this.#client.close(), CHECK_TIMEOUT_MS);
    await this.#quietEvent;
    clearTimeout(timer);
    this.#client.close();
    const lost = await this.#acknowledged.violations(async () =>
      entries.map((e) => ({
        key: e.key,
        value: e.text(),
        version: e.version,
        modRevision: e.revision,
      })),
    );
    return {
      failed: this.#failed,
      errors: this.#errors,
      slowestMs: this.#slowestMs,
      acknowledged: this.#acknowledged.size,
      lost: lost.length,
      duplicated: sum(entries.map(({ version }) => version - 1)),
    };
  }

  async #awaitQuietEvent(): Promise<void> {
    const next = await this.#client.watch(`quiet/${this.#prefix}`)[Symbol.asyncIterator]().next();
    if (next.done === true) throw new Error('the event is missing');
  }

  /** Sends requests in an open loop. Each write has its own key. */
  async #generate(): Promise<void> {
    const { kv } = this.#client;
    const requests: Promise<void>[] = [];
    for (let n = 0, dueMs = performance.now(); !this.#isStopped; n++, dueMs += INTERVAL_MS) {
      await sleep(Math.max(0, dueMs - performance.now()));
      const key = `${this.#prefix}${n}`;
      const write = () => kv.put(key, 'value').then(() => this.#acknowledged.record(key, 'value'));
      requests.push(this.#attempt('write', write, dueMs));
      requests.push(this.#attempt('read', () => kv.get(`${this.#prefix}0`), dueMs));
    }
    await Promise.all(requests);
  }

  async #contend(): Promise<void> {
    while (!this.#isStopped) {
      await this.#attempt('lock', () =>
        this.#client.lock(`lock/${this.#prefix}`, () => sleep(LOCK_HOLD_MS)),
      );
    }
  }

  /** Without `dueMs`, the latency is not recorded. */
  async #attempt(
    kind: keyof Outcome['failed'],
    request: () => Promise<unknown>,
    dueMs = Infinity,
  ): Promise<void> {
    try {
      await request();
    } catch (error) {
      const text = `${kind}: ${messageOf(error)}`;
      this.#failed[kind] = (this.#failed[kind] ?? 0) + 1;
      this.#errors[text] = (this.#errors[text] ?? 0) + 1;
    }
    this.#slowestMs = Math.max(this.#slowestMs, performance.now() - dueMs);
  }
}

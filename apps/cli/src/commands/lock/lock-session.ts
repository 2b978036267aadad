/**
 * The lease behind `lock` and `elect`. The client library keeps it alive, and the server's Lock and
 * Election services do the queueing. The library's own recipes are not used because they differ from
 * etcdctl: they queue again after losing the lease, and reject keys without a lease under the name.
 */
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { assertDefined, timerMs } from '@conclave/base';
import type { Client, Lease } from '@conclave/sdk';
import { isTransient } from '@conclave/sdk/transient';
import {
  type KeyValue,
  KvService,
  type MethodDescriptor,
  type RangeResponse,
} from '@conclave/wire';
import { type Endpoints } from '../../shared/connection/endpoints.js';

/** The TTL that etcd's client uses if none is given. */
export const DEFAULT_TTL_SECONDS = 60;
const RETRY_MS = 500;

/** Runs `work` with a new lease, and then revokes the lease, which releases whatever it holds. */
export async function withSession(
  endpoints: Endpoints,
  ttl: number,
  work: (session: Session) => Promise<void>,
): Promise<void> {
  const client = await endpoints.client();
  const lease = await client.lease({ ttl });
  const ended = new AbortController();
  try {
    await work(new Session(endpoints, client, lease, ended.signal)).finally(() => ended.abort());
  } catch (error) {
    // The lease expires anyway, and the first error is the one to report.
    await lease.revoke().catch(() => undefined);
    throw error;
  }
  await lease.revoke();
}

/** While a session exists, SIGINT and SIGTERM interrupt its waits instead of ending the process. */
export class Session {
  readonly lease: Lease;
  readonly #endpoints: Endpoints;
  readonly #client: Client;
  readonly #ended: AbortSignal;
  readonly #interrupt = new AbortController();

  constructor(endpoints: Endpoints, client: Client, lease: Lease, ended: AbortSignal) {
    this.#client = client;
    this.#ended = ended;
    this.#endpoints = endpoints;
    this.lease = lease;
    const interrupt = (): void => this.#interrupt.abort(new Error('context canceled'));
    process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  }

  /**
   * Calls Lock or Campaign without a timeout, and rejects if interrupted. The position in the queue
   * belongs to the lease, so the call can be repeated at another member.
   */
  async acquire<Q, R>(method: MethodDescriptor<Q, R>, request: Partial<Q>): Promise<R> {
    const { urls } = this.#endpoints;
    const { signal } = this.#interrupt;
    for (let attempt = 0; ; attempt++) {
      const url = assertDefined(urls[attempt % urls.length], 'an endpoint');
      try {
        return await this.#endpoints.requestAt(url, method, request, {
          timeoutMs: Infinity,
          signal,
        });
      } catch (error) {
        signal.throwIfAborted();
        if (!isTransient(error)) throw error;
      }
      await pause(RETRY_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  /** Reads the key that `acquire` has returned, and calls `deleted` if it later disappears. */
  async confirm(key: Uint8Array, deleted: () => void): Promise<RangeResponse> {
    const response = await this.#endpoints.request(KvService.range, { key });
    const [own] = response.kvs;
    if (own === undefined) throw new Error('lock lost on init');
    void this.#monitor(own, response.header?.revision ?? own.modRevision, deleted);
    return response;
  }

  /** The watch only triggers a read, because a recovery can remove a key without an event. */
  async #monitor(
    { key, createRevision }: KeyValue,
    after: number,
    deleted: () => void,
  ): Promise<void> {
    const ended = this.#ended;
    for (let revision = after + 1; !ended.aborted;) {
      const limit = new AbortController();
      const abort = (): void => limit.abort();
      const timer = setTimeout(abort, timerMs(1_000 * this.lease.ttl));
      ended.addEventListener('abort', abort);
      const { signal } = limit;
      // The reads continue even if the server rejects the watch.
      const watch = this.#client.watch(key, {
        only: 'delete',
        revision,
        signal,
        timeoutMs: Infinity,
      });
      await watch
        .batches()
        .next()
        .catch(() => pause(RETRY_MS, undefined, { ref: false }));
      clearTimeout(timer);
      ended.removeEventListener('abort', abort);
      abort();
      const found = await this.#client
        .request(KvService.range, { key }, { signal: ended })
        .catch(() => null);
      if (found === null || ended.aborted) continue;
      if (found.kvs[0]?.createRevision !== createRevision) return deleted();
      revision = (found.header?.revision ?? after) + 1;
    }
  }

  /** Resolves when interrupted. Rejects with `lostMessage` if the lease is lost first. */
  async hold(lostMessage: string): Promise<void> {
    const { signal } = this.#interrupt;
    if (!signal.aborted) await Promise.race([this.lease.lost, once(signal, 'abort')]);
    if (!signal.aborted) throw new Error(lostMessage);
  }
}

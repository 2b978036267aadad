/** Renews a lease at whichever endpoint answers, as often as its life wants it. */
import { Status, assertDefined } from '@conclave/base';
import { GrpcCallError } from '@conclave/grpc';
import { EtcdError, type LeaseKeepAliveResponse, LeaseService } from '@conclave/wire';
import type { Endpoints } from '../endpoints.js';

const RETRY_MS = 500;
/** So many endpoints at least are asked before a lease is taken for gone. */
const TRIES = 5;
/** Of a lease whose time to live nobody has told yet: etcd's client takes the same. */
const TTL_MS_FIRST = 5_000;
export const LEASE_IS_GONE = EtcdError.LEASE_NOT_FOUND;

export class KeepAlive {
  readonly #endpoints: Endpoints;
  readonly #id: bigint;
  readonly #stop = new AbortController();
  /** Of the endpoints: who is asked next. */
  #at = 0;

  constructor(endpoints: Endpoints, id: bigint) {
    this.#endpoints = endpoints;
    this.#id = id;
  }

  /** Rejects where the lease is gone, or nobody answers. */
  async once(): Promise<LeaseKeepAliveResponse> {
    let answer = await this.#renewBefore(performance.now() + TTL_MS_FIRST);
    // Once more, for the reason why.
    answer ??= await this.#renew();
    if (answer.TTL <= 0) throw new Error(LEASE_IS_GONE);
    return answer;
  }

  /**
   * Resolves when the lease is gone, or has to be taken for gone since nobody answered for as long
   * as it lives; and when `told` says false, or after `stop`. Rejects where whoever asks may not
   * renew it.
   */
  async untilLost(told: (answer: LeaseKeepAliveResponse) => boolean): Promise<void> {
    let endMs = performance.now() + TTL_MS_FIRST;
    while (!this.#stop.signal.aborted) {
      const askedMs = performance.now();
      const answer = await this.#renewBefore(endMs);
      if (answer === null || answer.TTL <= 0 || this.#stop.signal.aborted) return;
      if (!told(answer)) return;
      endMs = askedMs + answer.TTL * 1_000;
      await this.#pause((answer.TTL * 1_000) / 3);
    }
  }

  stop(): void {
    this.#stop.abort();
  }

  /** A stream for each: one message there, one back. */
  async #renew(timeoutMs?: number): Promise<LeaseKeepAliveResponse> {
    const { urls } = this.#endpoints;
    const url = assertDefined(urls[this.#at % urls.length], 'an endpoint');
    const options = timeoutMs === undefined ? {} : { timeoutMs };
    try {
      const request = { ID: this.#id };
      return await this.#endpoints.askAt(url, LeaseService.leaseKeepAlive, request, options);
    } catch (error) {
      this.#at++;
      throw error;
    }
  }

  /** Null: nobody has answered until then. */
  async #renewBefore(endMs: number): Promise<LeaseKeepAliveResponse | null> {
    for (;;) {
      const leftMs = endMs - performance.now();
      if (leftMs <= 0 || this.#stop.signal.aborted) return null;
      try {
        // One that is silent must not take the time in which another would answer.
        return await this.#renew(Math.ceil(leftMs / Math.min(TRIES, this.#endpoints.urls.length)));
      } catch (error) {
        if (!isPassing(error)) throw error;
      }
      await this.#pause(Math.min(RETRY_MS, leftMs / TRIES));
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const { signal } = this.#stop;
      const done = (): void => {
        clearTimeout(timer);
        signal.removeEventListener('abort', done);
        resolve();
      };
      const timer = setTimeout(done, ms);
      signal.addEventListener('abort', done);
    });
  }
}

/** Another endpoint, or another moment, may do better. */
export function isPassing(error: unknown): boolean {
  if (!(error instanceof GrpcCallError)) return false;
  return error.code === Status.UNAVAILABLE || error.code === Status.DEADLINE_EXCEEDED;
}

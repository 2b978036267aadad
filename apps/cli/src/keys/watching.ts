/**
 * One watch, until it is ended. A connection that breaks is made again, at the next endpoint, and
 * goes on behind the last revision that was told.
 */
import { Status, assertDefined, toByteString } from '@conclave/base';
import { GrpcCallError, type GrpcStream } from '@conclave/grpc';
import { WatchCreateRequest, WatchRequest, WatchResponse, WatchService } from '@conclave/wire';
import type { Endpoints } from '../endpoints.js';
import type { AskedKeys } from './asked-keys.js';
import { metadataOf } from './get.js';

const RETRY_MS_FIRST = 50;
const RETRY_MS_MAX = 2_000;

export interface WatchAsked {
  readonly keys: AskedKeys;
  /** 0: from now on. */
  readonly revision: number;
  readonly prevKv: boolean;
  readonly progressNotify: boolean;
}

/** The revision up to which events are complete. While a watch catches up, the header is ahead of it. */
export function deliveredRevision({ events, header }: WatchResponse): number {
  return events.at(-1)?.kv?.modRevision ?? header?.revision ?? 0;
}

export class Watching {
  readonly #endpoints: Endpoints;
  readonly #asked: WatchAsked;
  /** The first revision that was not told. */
  #next: number;
  /** A server has answered on this connection. */
  #isKnown = false;
  #stream: GrpcStream | null = null;
  #isStopped = false;

  constructor(endpoints: Endpoints, asked: WatchAsked) {
    this.#endpoints = endpoints;
    this.#asked = asked;
    this.#next = asked.revision;
  }

  /**
   * Tells each response, the next one when `told` has settled, until that is false or the server
   * has canceled the watch, which is told, too, or after `stop`. Rejects with a `GrpcCallError`
   * where nobody has ever answered.
   */
  async run(told: (response: WatchResponse) => Promise<boolean>): Promise<void> {
    const { urls } = this.#endpoints;
    let fruitless = 0;
    for (let tried = 0; ; tried++) {
      const url = assertDefined(urls[tried % urls.length], 'an endpoint');
      this.#isKnown = false;
      try {
        if (await this.#at(url, told)) return;
      } catch (error) {
        if (this.#isStopped) return;
        if (!(error instanceof GrpcCallError) || error.code !== Status.UNAVAILABLE) throw error;
        fruitless = this.#isKnown ? 0 : fruitless + 1;
        // Where nobody has ever answered, nobody may be.
        if (this.#next === this.#asked.revision && fruitless >= urls.length) throw error;
      }
      const ms = Math.min(RETRY_MS_MAX, RETRY_MS_FIRST * 2 ** fruitless);
      await new Promise((resolve) => setTimeout(resolve, ms));
      if (this.#isStopped) return;
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#stream?.cancel();
  }

  /** Has the server tell how far it is; nothing if there is no connection just now. */
  async askProgress(): Promise<void> {
    const progressRequest = {};
    const request = { requestUnion: { $case: 'progressRequest' as const, progressRequest } };
    await this.#stream?.send(WatchRequest.encode(request));
  }

  /** One connection. True: it has come to its end. */
  async #at(url: string, told: (response: WatchResponse) => Promise<boolean>): Promise<boolean> {
    const { keys, prevKv, progressNotify } = this.#asked;
    const metadata = new Map([...metadataOf(keys), ['hasleader', 'true']]);
    const stream = await this.#endpoints.stream(url, WatchService.watch.path, metadata);
    const createRequest = WatchCreateRequest.create({
      ...{ key: keys.key, rangeEnd: keys.rangeEnd, prevKv, progressNotify },
      startRevision: this.#next,
    });
    await stream.send(
      WatchRequest.encode({ requestUnion: { $case: 'createRequest', createRequest } }),
    );
    this.#stream = stream;
    try {
      for await (const bytes of stream) {
        const response = this.#matching(WatchResponse.decode(bytes));
        this.#isKnown = true;
        if (response?.canceled === true) {
          await told(response);
          return true;
        }
        if (response === null) continue;
        const revision = deliveredRevision(response);
        if (!response.created) {
          if (!(await told(response))) return true;
          this.#next = Math.max(this.#next, revision + 1);
        } else if (this.#next === 0) this.#next = revision + 1;
      }
    } finally {
      this.#stream = null;
    }
    return false;
  }

  /** Without events that do not match; null: there were no others. */
  #matching(response: WatchResponse): WatchResponse | null {
    const { glob } = this.#asked.keys;
    if (glob === null || response.events.length === 0) return response;
    const events = response.events.filter(
      ({ kv }) => kv !== null && glob.matches.matches(toByteString(kv.key)),
    );
    return events.length === 0 ? null : { ...response, events };
  }
}

/**
 * Election/Observe: sends the current leader's key and value, and then every new value and leader.
 * It never ends by itself.
 *
 * The stream reads the current leader. If there is none, it watches the prefix for a put. Otherwise
 * it watches the leader's key until that is deleted. Nothing is queued for a slow client: the watch
 * is closed, and later reopened after the last revision that was sent.
 */
import { type ServerCall, type ServerCallEvents, Status } from '@conclave/base';
import type { Cancel } from '@conclave/replica';
import {
  DecodeError,
  EventType,
  type KeyValue,
  LeaderRequest,
  LeaderResponse,
  RangeResponse,
  type WatchResponse,
} from '@conclave/wire';
import type { ApiContext } from './context.js';
import { type ApiErrorCode, failureOf } from './error-table.js';
import { firstUnder, prefixOf, prefixRange, watchFrom } from './recipe.js';

const NOTHING = new Uint8Array(0);

export class ObserveCall implements ServerCallEvents {
  readonly #api: ApiContext;
  readonly #call: ServerCall;
  #prefix: string | null = null;
  #ended = false;
  #cancel: Cancel | null = null;
  /** Runs when the client has read the pending messages. */
  #resume: (() => void) | null = null;

  constructor(api: ApiContext, call: ServerCall) {
    this.#api = api;
    this.#call = call;
  }

  message(bytes: Uint8Array): void {
    if (this.#ended || this.#prefix !== null) return;
    try {
      this.#prefix = prefixOf(LeaderRequest.decode(bytes).name);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      return this.#end(Status.INTERNAL, `grpc: error unmarshalling request: ${error.message}`);
    }
    this.#look();
  }

  halfClosed(): void {
    if (this.#prefix === null) this.#end(Status.INTERNAL, 'unexpected EOF');
  }

  cancelled(): void {
    this.#ended = true;
    this.#cancel?.();
    this.#cancel = null;
  }

  drained(): void {
    const resume = this.#resume;
    this.#resume = null;
    if (resume !== null && !this.#ended) resume();
  }

  lost(): void {
    const failure = failureOf('no-leader');
    this.#end(failure.code, failure.message);
  }

  #look(): void {
    this.#cancel = null;
    const cancel = this.#api.replica.linearizableRead(this.#api.requestTimeoutMs, (error) => {
      if (this.#ended) return;
      const request = firstUnder(this.#prefix as string);
      const refusal = error ?? this.#api.access.keyRefusal(this.#call.headers, 'range', request);
      if (refusal !== null) return this.#fail(refusal);
      this.#api.replica.machine.store.range(request, (result) => {
        if (this.#ended) return;
        if (!result.ok) return this.#fail(result.code);
        const kv = RangeResponse.decode(result.body).kvs[0];
        if (kv === undefined) this.#wait(result.revision);
        else this.#send(kv, result.revision, () => this.#follow(kv.key, result.revision + 1));
      });
    });
    if (this.#cancel === null && !this.#ended) this.#cancel = cancel;
  }

  #wait(revision: number): void {
    this.#watch(prefixRange(this.#prefix as string), revision, (response) => {
      // Deletes are irrelevant while there is no leader.
      const put = response.events.find((event) => event.type === EventType.PUT);
      const kv = put?.kv ?? null;
      if (kv === null) return true;
      this.#send(kv, kv.modRevision, () => this.#follow(kv.key, kv.modRevision + 1));
      return false;
    });
  }

  #follow(key: Uint8Array, startRevision: number): void {
    this.#watch({ key, rangeEnd: NOTHING }, startRevision, (response) => {
      for (const { type, kv } of response.events) {
        if (type === EventType.DELETE) {
          this.#look();
          return false;
        }
        if (kv === null) continue;
        const next = kv.modRevision + 1;
        if (!this.#sendNow(kv, kv.modRevision)) {
          this.#resume = () => this.#follow(key, next);
          return false;
        }
      }
      return true;
    });
  }

  #watch(
    range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array },
    startRevision: number,
    visit: (response: WatchResponse) => boolean,
  ): void {
    this.#cancel?.();
    this.#cancel = watchFrom(this.#api, this.#call.headers, range, startRevision, (response) => {
      if (this.#ended) return false;
      if (response.canceled) {
        this.#look();
        return false;
      }
      return visit(response);
    });
  }

  #send(kv: KeyValue, revision: number, next: () => void): void {
    if (this.#sendNow(kv, revision)) next();
    else this.#resume = next;
  }

  #sendNow(kv: KeyValue, revision: number): boolean {
    return this.#call.send(this.#api.answer(revision, LeaderResponse.encode({ header: null, kv })));
  }

  /** Uses status UNKNOWN, because etcd loses the code of an internal failure. */
  #fail(code: ApiErrorCode): void {
    this.#end(Status.UNKNOWN, failureOf(code).message);
  }

  #end(code: Parameters<ServerCall['end']>[0], message: string): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#cancel?.();
    this.#cancel = null;
    this.#call.end(code, message);
  }
}

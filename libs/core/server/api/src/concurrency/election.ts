/** The reads of the Election service. Its writes are recipes, which `lock.ts` runs. */
import { EMPTY_BYTES, Status } from '@conclave/base';
import {
  EventType,
  type KeyValue,
  LeaderRequest,
  LeaderResponse,
  RangeResponse,
  type ReadRange,
  TOO_MUCH_DATA_UNDER_LOCK,
  type WatchResponse,
  firstUnder,
  isWaiter,
  prefixOf,
  prefixRange,
  readWaiters,
} from '@conclave/wire';
import type { Cancel } from '@conclave/replica';
import type { ApiContext } from '../context.js';
import { LocalRecipeCall } from './lock.js';
import type { UnaryCall } from '../call/unary-call.js';
import { type ApiErrorCode, failureOf } from '../error-table.js';
import { watchFrom } from './internal-watch.js';
import { ServerStreamingCall } from '../call/streaming-call.js';

export function leader(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { name } = LeaderRequest.decode(body);
  const recipe = new LocalRecipeCall(api, call);
  readWaiters(recipe.range.bind(recipe), firstUnder(prefixOf(name)), (waiters, revision) => {
    if (waiters === null) return recipe.fail(TOO_MUCH_DATA_UNDER_LOCK);
    const [kv] = waiters;
    if (kv === undefined) return call.fail('election-no-leader');
    call.reply(api.encodeResponse(revision, LeaderResponse.encode({ header: null, kv })));
  });
}

/**
 * Election/Observe: sends the current leader's key and value, and then every new value and leader.
 * It never ends by itself.
 *
 * The stream reads the current leader. If there is none, it watches the prefix for a waiter. Otherwise
 * it watches the leader's key until that is deleted. Nothing is queued for a slow client: the watch
 * is closed, and later reopened after the last revision that was sent.
 */
export class ObserveCall extends ServerStreamingCall<LeaderRequest> {
  protected readonly codec = LeaderRequest;
  #prefix = '';
  #cancel: Cancel | null = null;
  /** Runs when the client has read the pending messages. */
  #resume: (() => void) | null = null;

  protected start({ name }: LeaderRequest): void {
    this.#prefix = prefixOf(name);
    this.#look();
  }

  protected release(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  drained(): void {
    const resume = this.#resume;
    this.#resume = null;
    if (resume !== null && !this.isEnded) resume();
  }

  #look(): void {
    this.#cancel = null;
    const cancel = this.api.replica.linearizableRead(this.api.requestTimeoutMs, (error) => {
      if (this.isEnded) return;
      const request = firstUnder(this.#prefix);
      const refusal = error ?? this.api.access.checkKeys(this.call.headers, 'range', request);
      if (refusal !== null) return this.#failAsUnknown(refusal);
      readWaiters(this.#read, request, (waiters, revision) => {
        if (waiters === null) return this.end(Status.UNKNOWN, TOO_MUCH_DATA_UNDER_LOCK);
        const [kv] = waiters;
        if (kv === undefined) this.#wait(revision);
        else this.#send(kv, revision, () => this.#follow(kv.key, revision + 1));
      });
    });
    if (this.#cancel === null && !this.isEnded) this.#cancel = cancel;
  }

  readonly #read: ReadRange = (request, next) => {
    this.api.replica.machine.store.range(request, (result) => {
      if (this.isEnded) return;
      if (result.ok) next(RangeResponse.decode(result.body), result.revision);
      else this.#failAsUnknown(result.code);
    });
  };

  #wait(revision: number): void {
    this.#watch(prefixRange(this.#prefix), revision, (response) => {
      // Deletes are irrelevant while there is no leader.
      const put = response.events.find(
        ({ type, kv }) => type === EventType.PUT && kv !== null && isWaiter(this.#prefix, kv),
      );
      const kv = put?.kv ?? null;
      if (kv === null) return true;
      this.#send(kv, kv.modRevision, () => this.#follow(kv.key, kv.modRevision + 1));
      return false;
    });
  }

  #follow(key: Uint8Array, startRevision: number): void {
    this.#watch({ key, rangeEnd: EMPTY_BYTES }, startRevision, (response) => {
      for (const { type, kv } of response.events) {
        if (type === EventType.DELETE || (kv !== null && !isWaiter(this.#prefix, kv))) {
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
    const permissions = this.api.access.watchPermissions(this.call.headers);
    this.#cancel = watchFrom(this.api, permissions, range, startRevision, (response) => {
      if (this.isEnded) return false;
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
    return this.call.send(
      this.api.encodeResponse(revision, LeaderResponse.encode({ header: null, kv })),
    );
  }

  /** Uses status UNKNOWN, because etcd loses the code of an internal failure. */
  #failAsUnknown(code: ApiErrorCode): void {
    this.end(Status.UNKNOWN, failureOf(code).message);
  }
}

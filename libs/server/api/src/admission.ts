/**
 * Admits or rejects a call while authentication is enabled. Most calls begin at once. Otherwise the
 * call is held, with its messages buffered, for up to three steps:
 *
 * 1. If the login that issued its token is not applied here yet, the call waits for that entry.
 *    If the member is loading a snapshot, the call waits for the users and roles in it.
 * 2. If this member does not have the token, it fetches the token from the other members.
 * 3. Before a rejection, a linearizable read makes sure that a permission that was just granted on
 *    another member is taken into account.
 */
import {
  type RequestHeaders,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  assert,
} from '@conclave/base';
import type { Cancel } from '@conclave/replica';
import { KvService, type MethodRow } from '@conclave/wire';
import type { AccessErrorCode } from './access.js';
import type { ApiContext } from './context.js';
import { type ApiErrorCode, failureOf } from './error-table.js';

export type Begin = (call: ServerCall) => ServerCallEvents;

/** Its caller is known, and may call this method: there is nothing to wait for. */
export function mayBegin(api: ApiContext, row: MethodRow, head: RequestHeaders): boolean {
  if (api.access.awaitedIndex(head) !== 0 || refusalOf(api, row, head) !== null) return false;
  // `refusalOf` has validated the token of every call but a watch stream.
  return row.rule.shape !== 'watch' || missingToken(api, row, head) === undefined;
}

/** The caller's simple token, if the method needs it and this member does not have it. */
function missingToken(api: ApiContext, row: MethodRow, head: RequestHeaders): string | undefined {
  if (row.right === 'open' || api.access.callerOf(head) !== 'bad-token') return undefined;
  return api.access.simpleToken(head);
}

export function admit(
  api: ApiContext,
  row: MethodRow,
  call: ServerCall,
  begin: Begin,
): ServerCallEvents {
  if (mayBegin(api, row, call.headers)) return begin(call);
  const held = new HeldCall(api, row, call, begin);
  held.wait(api.access.awaitedIndex(call.headers));
  return held;
}

/**
 * A stream of watches is open to all: each watcher is judged by itself, and answered on the stream.
 */
function refusalOf(api: ApiContext, row: MethodRow, head: RequestHeaders): AccessErrorCode | null {
  return row.rule.shape === 'watch' ? null : api.access.methodRefusal(row.right, head);
}

/** Recipes run inside the server, where the code of a failure is lost. */
function codeFor(row: MethodRow, code: StatusCode): StatusCode {
  return row.service.startsWith('v3') ? Status.UNKNOWN : code;
}

class HeldCall implements ServerCallEvents {
  readonly #api: ApiContext;
  readonly #row: MethodRow;
  readonly #call: ServerCall;
  readonly #begin: Begin;
  /** Few: the client's input is paused with the first one. */
  #messages: Uint8Array[] = [];
  #halfClosed = false;
  #handler: ServerCallEvents | null = null;
  #over = false;
  #cancel: Cancel | null = null;

  constructor(api: ApiContext, row: MethodRow, call: ServerCall, begin: Begin) {
    this.#api = api;
    this.#row = row;
    this.#call = call;
    this.#begin = begin;
  }

  /** Waits for the entry at `index` to be applied first; 0 if there is no such entry. */
  wait(index: number): void {
    if (index === 0) return this.#fetchToken();
    const { replica, requestTimeoutMs } = this.#api;
    this.#hold(replica.whenApplied(index, requestTimeoutMs, () => this.#fetchToken()));
  }

  message(bytes: Uint8Array): void {
    if (this.#handler !== null) return this.#handler.message(bytes);
    if (this.#over) return;
    if (this.#messages.length === 0) this.#call.pauseInput();
    this.#messages.push(bytes);
  }

  halfClosed(): void {
    if (this.#handler !== null) this.#handler.halfClosed();
    else this.#halfClosed = true;
  }

  cancelled(): void {
    if (this.#handler !== null) return this.#handler.cancelled();
    this.#over = true;
    this.#cancel?.();
  }

  drained(): void {
    this.#handler?.drained();
  }

  #fetchToken(): void {
    if (this.#over) return;
    const next = (): void => {
      if (this.#over) return;
      if (refusalOf(this.#api, this.#row, this.#call.headers) === null) this.#go();
      else this.#confirm();
    };
    const token = missingToken(this.#api, this.#row, this.#call.headers);
    if (token === undefined) next();
    else this.#api.tokenSync.recover([token], next);
  }

  #confirm(): void {
    const { replica, requestTimeoutMs } = this.#api;
    const judge = (): void => {
      if (this.#over) return;
      // Without a quorum the state that there is has to do.
      const refusal = refusalOf(this.#api, this.#row, this.#call.headers);
      // Whether a transaction needs a user depends on its body, so its handler rejects it.
      if (refusal === null || this.#row.path === KvService.txn.path) return this.#go();
      this.#reject(refusal);
    };
    this.#hold(replica.linearizableRead(requestTimeoutMs, judge));
  }

  #reject(error: ApiErrorCode): void {
    this.#over = true;
    const { code, message } = failureOf(error);
    this.#call.end(codeFor(this.#row, code), message);
  }

  #hold(cancel: Cancel): void {
    if (!this.#over && this.#handler === null) this.#cancel = cancel;
  }

  #go(): void {
    assert(this.#handler === null, 'a call begins once');
    if (this.#api.access.isLoading) return this.#reject('timeout');
    this.#cancel = null;
    const handler = this.#begin(this.#call);
    // This may hand over more at once, even the end: it is kept too, and comes behind the rest.
    if (this.#messages.length > 0) this.#call.resumeInput();
    const isCancelled = this.#over;
    this.#over = true;
    this.#handler = handler;
    if (isCancelled) return handler.cancelled();
    const messages = this.#messages;
    this.#messages = [];
    for (const message of messages) handler.message(message);
    if (this.#halfClosed) handler.halfClosed();
  }
}

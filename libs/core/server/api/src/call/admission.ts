/**
 * Admits or rejects a call. Most calls begin at once. A call that requires a leader waits for the
 * end of an election. While authentication is enabled, a call may wait for up to three more steps:
 *
 * 1. If the login that issued its token is not applied here yet, the call waits for that entry,
 *    or until a linearizable read shows that the entry does not exist, as after a restore.
 *    If the member is loading a snapshot, the call waits for the users and roles in it.
 * 2. If this member does not have the token, it fetches the token from the other members.
 * 3. Before a rejection, a linearizable read makes sure that a permission that was just granted on
 *    another member is taken into account.
 */
import { type ServerCall, type ServerCallEvents, Status } from '@conclave/base';
import type { CallFailure, Cancel } from '@conclave/replica';
import { KvService } from '@conclave/wire';
import type { AccessErrorCode } from '../auth/access.js';
import type { CallScope } from './call-scope.js';
import type { ApiContext } from '../context.js';
import { type ApiErrorCode, failureOf } from '../error-table.js';
import { afterLeaderChange } from '../forwarding/to-leader.js';

/** Reports whether the call can begin without `awaitAdmission`. */
export function mayBegin(api: ApiContext, scope: CallScope): boolean {
  const { access } = api;
  if (scope.lacksLeader(api.replica)) return false;
  if (!access.isEnforced && !access.isLoading) {
    // A watcher that started anonymously would be canceled when this member enables authentication.
    return scope.row.rule.shape !== 'watch' || access.awaitedIndex(scope.headers) === 0;
  }
  if (access.awaitedIndex(scope.headers) !== 0 || accessError(api, scope) !== null) return false;
  // `accessError` has validated the token of every call but a watch stream.
  return scope.row.rule.shape !== 'watch' || missingToken(api, scope) === undefined;
}

/** Calls `done` once, possibly synchronously, with null if the call is admitted. */
export function awaitAdmission(
  api: ApiContext,
  scope: CallScope,
  done: (failure: CallFailure | null) => void,
): Cancel {
  return awaitLeader(api, scope, (failure) => {
    // The member's state may have changed during the wait.
    const reason = failure === null ? scope.unavailableReason(api.replica, null) : null;
    done(reason === null ? failure : failureOf(reason));
  });
}

function awaitLeader(
  api: ApiContext,
  scope: CallScope,
  done: (failure: CallFailure | null) => void,
): Cancel {
  const { replica } = api;
  if (!scope.lacksLeader(replica)) return awaitAccess(api, scope, done);
  let cancel = afterLeaderChange(replica, replica.electionLeftMs, () => {
    if (mayBegin(api, scope)) done(null);
    else if (scope.lacksLeader(replica) && replica.electionLeftMs === 0)
      done(failureOf('no-leader'));
    else cancel = awaitLeader(api, scope, done);
  });
  return () => cancel();
}

function awaitAccess(
  api: ApiContext,
  scope: CallScope,
  done: (failure: CallFailure | null) => void,
): Cancel {
  const { replica, access, requestTimeoutMs } = api;
  let isCancelled = false;
  const cancels: Cancel[] = [];

  const reject = (error: ApiErrorCode): void => {
    const { code, message } = failureOf(error);
    // etcd runs the lock and election services as internal clients, which lose the status code.
    done({ code: scope.row.service.startsWith('v3') ? Status.UNKNOWN : code, message });
  };
  const admit = (): void => (access.isLoading ? reject('timeout') : done(null));
  // If there is no quorum, the read fails and the local state decides.
  const decide = (): void => {
    if (isCancelled) return;
    const error = accessError(api, scope);
    // Whether a transaction needs a user depends on its body, so its handler rejects it.
    if (error === null || scope.row.path === KvService.txn.path) admit();
    else reject(error);
  };
  const check = (): void => {
    if (isCancelled) return;
    if (accessError(api, scope) === null) admit();
    else if (scope.isSerializable) decide();
    else cancels.push(replica.linearizableRead(requestTimeoutMs, decide));
  };
  const fetchToken = (): void => {
    if (isCancelled) return;
    const token = missingToken(api, scope);
    if (token === undefined) check();
    else api.tokenSync.recover([token], check);
  };

  const index = access.awaitedIndex(scope.headers);
  if (index === 0) fetchToken();
  else {
    let isWaiting = true;
    const endWait = (): void => {
      if (!isWaiting) return;
      isWaiting = false;
      fetchToken();
    };
    cancels.push(replica.whenApplied(index, requestTimeoutMs, endWait));
    cancels.push(
      replica.linearizableRead(requestTimeoutMs, (error) => {
        if (error === null) endWait();
      }),
    );
  }
  return () => {
    isCancelled = true;
    for (const cancel of cancels) cancel();
  };
}

/** The caller's simple token, if the method needs it and this member does not have it. */
function missingToken({ access }: ApiContext, { row, headers }: CallScope): string | undefined {
  if (row.permission === 'open' || access.callerOf(headers) !== 'bad-token') return undefined;
  return access.simpleToken(headers);
}

/** Anyone may open a watch stream, because each watcher on it is checked separately. */
function accessError({ access }: ApiContext, { row, headers }: CallScope): AccessErrorCode | null {
  return row.rule.shape === 'watch' ? null : access.checkMethod(row.permission, headers);
}

/** A streaming call that waits for admission. Buffers its input until its handler starts. */
export class HeldStream implements ServerCallEvents {
  readonly #call: ServerCall;
  readonly #cancelAdmission: Cancel;
  /** Stays short, because input is paused at the first message. */
  #messages: Uint8Array[] = [];
  #isHalfClosed = false;
  #isEnded = false;
  #handler: ServerCallEvents | null = null;

  constructor(
    call: ServerCall,
    admit: (done: (failure: CallFailure | null) => void) => Cancel,
    start: () => ServerCallEvents,
  ) {
    this.#call = call;
    this.#cancelAdmission = admit((failure) => {
      if (failure === null) return this.#release(start());
      this.#isEnded = true;
      call.end(failure.code, failure.message);
    });
  }

  message(bytes: Uint8Array): void {
    if (this.#handler !== null) return this.#handler.message(bytes);
    if (this.#isEnded) return;
    if (this.#messages.length === 0) this.#call.pauseInput();
    this.#messages.push(bytes);
  }

  halfClosed(): void {
    if (this.#handler !== null) this.#handler.halfClosed();
    else this.#isHalfClosed = true;
  }

  cancelled(): void {
    if (this.#handler !== null) return this.#handler.cancelled();
    this.#isEnded = true;
    this.#cancelAdmission();
  }

  drained(): void {
    this.#handler?.drained();
  }

  #release(handler: ServerCallEvents): void {
    // Resuming may deliver more input synchronously. It is buffered too, to preserve the order.
    if (this.#messages.length > 0) this.#call.resumeInput();
    this.#handler = handler;
    if (this.#isEnded) return handler.cancelled();
    const messages = this.#messages;
    this.#messages = [];
    for (const message of messages) handler.message(message);
    if (this.#isHalfClosed) handler.halfClosed();
  }
}

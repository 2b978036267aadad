/**
 * The forms in which a write can carry its ID, and which one an endpoint accepts (ADR 31). A server that
 * would ignore the ID rejects both `guarded` and `once`, so an outdated choice never applies a write twice.
 *
 *     guarded --(release 0.3.0)--> once
 *        |  ^                       |
 *        v  | (after a delay)       |
 *       plain <---------------------+
 */
import {
  ONCE_SUFFIX,
  Status,
  type StatusCode,
  TrailerHead,
  WRITE_ID_INVALID,
  WRITE_ID_UNSUPPORTED,
  guardOf,
} from '@conclave/base';
import { EtcdError, KvService } from '@conclave/wire';

/**
 * - `guarded`: etcd's method name, and a trailer that makes the request invalid for other servers.
 * - `once`: a method name of its own, for release 0.3.0.
 * - `plain`: no ID.
 */
export type WriteForm = 'guarded' | 'once' | 'plain';

/** An upgrade may add the support. */
const UNSUPPORTED_MS = 60_000;
/** The server has the support, and a new cluster enables it moments after its start. */
const NOT_ENABLED_MS = 1_000;
/** Longer, because some proxies close the connection if they do not know a method. */
const BLOCKED_MS = 600_000;
/** A larger write is not sent on trial, because a slow link has no time to carry it twice. */
const TRIAL_BYTES_MAX = 16 * 1024;
/** How gRPC servers and earlier releases report a request that they cannot decode. */
const UNDECODABLE = /unmarshal|deserializ|failed to decode/i;

/** What the client knows about one method of one endpoint. Proxies have rules for each method. */
export class MethodSupport {
  /** False until an attempt has been sent in the current form. */
  isTried = false;
  readonly guard: TrailerHead;
  readonly #path: string;
  /** A transport looks up its headers by path, and would have to hash a new string for each call. */
  readonly #oncePath: string;
  #form: WriteForm = 'guarded';
  #isConfirmed = false;
  /** Relative to `performance.now()`. */
  #plainUntilMs = 0;

  constructor(path: string) {
    this.guard = guardOf(path);
    this.#path = path;
    this.#oncePath = path + ONCE_SUFFIX;
  }

  get form(): WriteForm {
    if (this.#form === 'plain' && this.#plainUntilMs < performance.now()) this.#use('guarded');
    return this.#form;
  }

  pathOf(form: WriteForm): string {
    return form === 'once' ? this.#oncePath : this.#path;
  }

  /**
   * Reports whether a request without any effect must test the form first. A proxy's rejection of `once`
   * can look like a lost response, which would leave the outcome of a write unknown.
   */
  needsProbe(form: WriteForm, requestBytes: number): boolean {
    if (this.#isConfirmed || form === 'plain') return false;
    if (form === 'once') return true;
    const isEmptyHarmless = this.#path === KvService.put.path || this.#path === KvService.txn.path;
    return isEmptyHarmless && requestBytes > TRIAL_BYTES_MAX;
  }

  confirm(): void {
    this.#isConfirmed = true;
  }

  /** Chooses another form if this status rejects `form`, and otherwise returns false. */
  reject(form: WriteForm, status: StatusCode, message: string): boolean {
    if (message === WRITE_ID_UNSUPPORTED) this.#usePlain(NOT_ENABLED_MS);
    else if (form === 'once') {
      if (!isUnknownMethod(status, message)) return false;
      this.#usePlain(UNSUPPORTED_MS);
    } else if (message === WRITE_ID_INVALID) this.#use('once');
    else if (this.#isGuardError(status, message)) this.#usePlain(UNSUPPORTED_MS);
    else return false;
    return true;
  }

  /** Records that a probe in the form `once` did not reach a server. */
  block(): void {
    this.#usePlain(BLOCKED_MS);
  }

  /** If a lease is not found without the guard either, the earlier error proved nothing about the server. */
  plainWriteEnded(message: string): void {
    if (this.guard === TrailerHead.ZERO_ID && message === EtcdError.LEASE_NOT_FOUND)
      this.#use('guarded');
  }

  #isGuardError(status: StatusCode, message: string): boolean {
    if (this.guard === TrailerHead.ZERO_ID) return message === EtcdError.LEASE_NOT_FOUND;
    return status === Status.INTERNAL && UNDECODABLE.test(message);
  }

  #usePlain(durationMs: number): void {
    this.#use('plain');
    this.#plainUntilMs = performance.now() + durationMs;
  }

  #use(form: WriteForm): void {
    this.#form = form;
    this.isTried = this.#isConfirmed = false;
  }
}

function isUnknownMethod(status: StatusCode, message: string): boolean {
  const isFromProxy =
    status === Status.PERMISSION_DENIED && !/^(etcdserver|conclave): /.test(message);
  return status === Status.UNIMPLEMENTED || isFromProxy;
}

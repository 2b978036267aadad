/**
 * Whether an endpoint accepts a write with its ID (ADR 31). A server that would ignore the ID rejects the
 * form `guarded`, so an outdated choice never applies a write twice. After a rejection, writes are `plain`
 * for a while.
 */
import {
  Status,
  type StatusCode,
  TrailerHead,
  WRITE_ID_UNSUPPORTED,
  guardOf,
} from '@conclave/base';
import { EtcdError, KvService } from '@conclave/wire';

/**
 * - `guarded`: etcd's method name, and a trailer that makes the request invalid for other servers.
 * - `plain`: no ID.
 */
export type WriteForm = 'guarded' | 'plain';

/** The endpoint may move from etcd to Conclave. */
const UNSUPPORTED_MS = 60_000;
/** The server has the support, and its cluster may enable it at any moment. */
const NOT_ENABLED_MS = 1_000;
/** A larger write is not sent on trial, because a slow link has no time to carry it twice. */
const TRIAL_BYTES_MAX = 16 * 1024;
/** How gRPC servers report a request that they cannot decode. */
const UNDECODABLE = /unmarshal|deserializ|failed to decode/i;

/** What the client knows about one method of one endpoint. Proxies have rules for each method. */
export class MethodSupport {
  /** False until an attempt has been sent in the current form. */
  isTried = false;
  readonly guard: TrailerHead;
  readonly #path: string;
  #form: WriteForm = 'guarded';
  #isConfirmed = false;
  /** Relative to `performance.now()`. */
  #plainUntilMs = 0;

  constructor(path: string) {
    this.guard = guardOf(path);
    this.#path = path;
  }

  get form(): WriteForm {
    if (this.#form === 'plain' && this.#plainUntilMs < performance.now()) this.#use('guarded');
    return this.#form;
  }

  /** Reports whether a request without any effect must test the form `guarded` first. */
  needsProbe(requestBytes: number): boolean {
    if (this.#isConfirmed) return false;
    const isEmptyHarmless = this.#path === KvService.put.path || this.#path === KvService.txn.path;
    return isEmptyHarmless && requestBytes > TRIAL_BYTES_MAX;
  }

  confirm(): void {
    this.#isConfirmed = true;
  }

  /** Changes to `plain` if this status rejects a guarded write, and otherwise returns false. */
  reject(status: StatusCode, message: string): boolean {
    if (message === WRITE_ID_UNSUPPORTED) this.#usePlain(NOT_ENABLED_MS);
    else if (this.#isGuardError(status, message)) this.#usePlain(UNSUPPORTED_MS);
    else return false;
    return true;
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

/** Sends the requests of a plan, and logs in again when one of them changes the caller's credentials. */
import { retry } from '@conclave/sdk/transient';
import {
  EtcdError,
  KvService,
  PASSWORD_NOT_CHANGEABLE,
  QuotaError,
  QuotaService,
  QuotaSetRequest,
  RequestOp,
  TxnRequest,
} from '@conclave/wire';
import { Endpoints, hasCode } from '../../shared/connection/endpoints.js';
import { failureText } from '../../shared/subcommand/errors.js';
import { sendSetRequest } from '../quota/quota-commands.js';
import type { Change } from './change.js';

/** Several hosts may apply the same file at the same time. */
const ALREADY_DONE: readonly string[] = [EtcdError.USER_EXISTS, EtcdError.ROLE_EXISTS];
const ALREADY_DELETED: readonly string[] = [
  EtcdError.USER_NOT_FOUND,
  EtcdError.ROLE_NOT_FOUND,
  EtcdError.ROLE_NOT_GRANTED,
  EtcdError.PERMISSION_NOT_GRANTED,
];

/** Both are well below the servers' default limits. */
const BATCH_KEYS_MAX = 64;
const BATCH_BYTES_MAX = 256 * 1024;
const RATE_PAUSE_MS = 100;
const RATE_TRIES_MAX = 300;

/** Groups consecutive keys, so that they share a transaction. Every other change is a batch of its own. */
export function batchesOf(changes: readonly Change[]): Change[][] {
  const batches: Change[][] = [];
  let total = Infinity;
  for (const one of changes) {
    const isKey = one.method.path === KvService.txn.path;
    const bytes = isKey ? TxnRequest.encode(TxnRequest.create(one.request)).length : Infinity;
    const last = batches.at(-1) ?? [];
    const fits = total + bytes <= BATCH_BYTES_MAX && last.length < BATCH_KEYS_MAX;
    if (fits) last.push(one);
    else batches.push([one]);
    total = fits ? total + bytes : bytes;
  }
  return batches;
}

export class ChangeSender {
  #endpoints: Endpoints;
  #advice: string;
  readonly #report: (change: Change) => void;

  constructor(endpoints: Endpoints, advice: string, report: (change: Change) => void) {
    this.#endpoints = endpoints;
    this.#advice = advice;
    this.#report = report;
  }

  /** The caller must close the last value. */
  get endpoints(): Endpoints {
    return this.#endpoints;
  }

  async send(batch: readonly Change[]): Promise<void> {
    const { text, nextLogin } = batch[0] as Change;
    try {
      await retry(
        () => this.#request(batch),
        RATE_PAUSE_MS,
        (error, tries) =>
          failureText(error).startsWith(QuotaError.RATE_LIMITED) && tries < RATE_TRIES_MAX,
      );
    } catch (error) {
      // The server may have a lower --max-txn-ops or --max-request-bytes.
      if (batch.length > 1 && hasCode(error, 'invalid-argument')) {
        for (const one of batch) await this.send([one]);
        return;
      }
      const reason = failureText(error);
      // Stopping here could leave the store open. The final comparison reports this user.
      if (reason === PASSWORD_NOT_CHANGEABLE) return;
      if (!(text.startsWith('-') ? ALREADY_DELETED : ALREADY_DONE).includes(reason))
        throw new Error(
          `cannot make the change "${text}": ${reason}. The changes above were made; ${this.#advice}`,
          { cause: error },
        );
    }
    batch.forEach(this.#report);
    if (nextLogin === undefined) return;
    const { token: _, ...connection } = this.#endpoints.connection;
    this.#endpoints.close();
    this.#endpoints = new Endpoints({ ...connection, login: nextLogin });
    this.#advice = 'run the command again as root for the rest';
  }

  #request(batch: readonly Change[]): Promise<unknown> {
    const { method, request } = batch[0] as Change;
    if (method.path === QuotaService.set.path)
      return sendSetRequest(this.#endpoints, QuotaSetRequest.create(request));
    if (batch.length === 1) return this.#endpoints.request(method, request as never);
    const success = batch.map((one) =>
      RequestOp.create({
        request: { $case: 'requestTxn', requestTxn: TxnRequest.create(one.request) },
      }),
    );
    return this.#endpoints.request(KvService.txn, { success });
  }
}

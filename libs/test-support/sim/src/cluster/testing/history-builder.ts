/** Builds correct histories from the model store. Checker tests then corrupt one detail. */
import { encodeUtf8 } from '@conclave/base';
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  Event,
  EventType,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  type TxnRequest,
  TxnRequest as TxnRequestCodec,
  TxnResponse,
  WatchCreateRequest,
  WatchResponse,
} from '@conclave/wire';
import type { Commit, Operation, Outcome, WatchRecord } from '../checkers/history.js';
import { type Effect, ModelStore } from '../checkers/model-store.js';
import { Method, deleteRequest, getRequest, putRequest } from '../workload/requests.js';

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

export class HistoryBuilder {
  readonly operations: Mutable<Operation>[] = [];
  readonly commits: Mutable<Commit>[] = [];
  readonly compactions: { revision: number; at: number }[] = [];
  #stamp = 0;

  get revision(): number {
    return this.commits.length + 1;
  }

  get store(): ModelStore {
    return new ModelStore(this.commits);
  }

  put(client: string, key: string, value: string): Mutable<Operation> {
    const request = putRequest(key, value);
    this.#commit(this.store.put(request, this.revision));
    const response = PutResponse.encode({ header: this.#header(), prevKv: null });
    return this.#record(client, Method.PUT, PutRequest.encode(request), response);
  }

  delete(client: string, key: string): Mutable<Operation> {
    const request = deleteRequest(key);
    const effect = this.store.deleteRange(request, this.revision);
    if (effect.events.length > 0) this.#commit(effect);
    const deleted = effect.result.type === 'delete' ? effect.result.deleted : 0;
    const result = { header: this.#header(), deleted, prevKvs: [] };
    const response = DeleteRangeResponse.encode(result);
    return this.#record(client, Method.DELETE, DeleteRangeRequest.encode(request), response);
  }

  get(client: string, key: string, options: Partial<RangeRequest> = {}): Mutable<Operation> {
    const request = getRequest(key, options);
    const result = this.store.range(request, this.revision);
    const kvs = result.type === 'range' ? [...result.kvs] : [];
    const count = result.type === 'range' ? result.count : 0;
    const response = { header: this.#header(), kvs, more: false, count };
    const body = RangeResponse.encode(response);
    return this.#record(client, Method.RANGE, RangeRequest.encode(request), body);
  }

  /** A transaction of puts and single reads. */
  txn(client: string, request: TxnRequest): Mutable<Operation> {
    const effect = this.store.txn(request, this.revision);
    if (effect.events.length > 0) this.#commit(effect);
    const { result } = effect;
    if (result.type !== 'txn') throw new Error('expected a transaction result');
    const header = this.#header();
    const responses = result.results.map((one): TxnResponse['responses'][number] => {
      if (one.type === 'range') {
        const responseRange = { header: null, kvs: [...one.kvs], more: one.more, count: one.count };
        return { response: { $case: 'responseRange', responseRange } };
      }
      return { response: { $case: 'responsePut', responsePut: PutResponse.create() } };
    });
    const response = { header, succeeded: result.succeeded, responses };
    const body = TxnRequestCodec.encode(request);
    return this.#record(client, Method.TXN, body, TxnResponse.encode(response));
  }

  /** Returns the record of a correct watcher on all keys, starting at revision `start`. */
  watch(start: number, create: Partial<WatchCreateRequest> = {}): WatchRecord {
    const request = WatchCreateRequest.create({
      key: encodeUtf8('a'),
      rangeEnd: encodeUtf8('z'),
      startRevision: start,
      ...create,
    });
    const responses: WatchResponse[] = [];
    for (const { revision, events } of this.commits) {
      if (revision < start) continue;
      const sent = events.map((event) => {
        const type = event.type === 'put' ? EventType.PUT : EventType.DELETE;
        const before = this.store.get(event.key, revision - 1);
        return Event.create({ type, kv: event.kv, prevKv: request.prevKv ? before : null });
      });
      const header = ResponseHeader.create({ revision });
      responses.push(WatchResponse.create({ header, events: sent }));
    }
    const progress = ResponseHeader.create({ revision: this.revision });
    responses.push(WatchResponse.create({ header: progress }));
    return { name: 'w', create: request, createdRevision: 1, responses, state: 'open' };
  }

  #commit({ events }: Effect): void {
    this.commits.push({ revision: this.revision + 1, events, isInternal: false });
  }

  #header(): ResponseHeader {
    return ResponseHeader.create({ revision: this.revision });
  }

  #record(
    client: string,
    method: string,
    request: Uint8Array,
    response: Uint8Array,
  ): Mutable<Operation> {
    const outcome: Outcome = { type: 'ok', response };
    const call = ++this.#stamp;
    const ret = ++this.#stamp;
    const op = { id: this.operations.length, client, method, request, call, ret, outcome };
    this.operations.push(op);
    return op;
  }
}

/** Modifies the response of a range operation. */
export function alterRange(op: Mutable<Operation>, change: (r: RangeResponse) => void): void {
  if (op.outcome.type !== 'ok') throw new Error('expected a successful operation');
  const response = RangeResponse.decode(op.outcome.response);
  change(response);
  op.outcome = { type: 'ok', response: RangeResponse.encode(response) };
}

export const UNKNOWN: Outcome = { type: 'unknown', code: 14, message: 'connection lost' };
export const REFUSED: Outcome = { type: 'refused', code: 3, message: 'no' };

/** Keys and values: read, write, delete, list, and transactions. */
import { KvService, type RangeRequest, type TxnResponse } from '@conclave/wire';
import type { Caller, RequestOptions } from './calls/caller.js';
import type { Entry } from './entry.js';
import { type Key, type KeyRange, type KeySpace, type Value } from './key-space.js';
import { type LeasesByTtl, NO_LEASES, withTtlLeases } from './lease/ttl-leases.js';
import {
  DELETE_OPTIONS,
  type DeleteOptions,
  deleteRequest,
  type DeleteResult,
  deleteResult,
  type GetOptions,
  type ListOptions,
  type ListResult,
  listResult,
  PUT_OPTIONS,
  type PutOptions,
  putRequest,
  type PutResult,
  putResult,
  rangeRequest,
  READ_OPTIONS,
  revisionOf,
  ttlOf,
} from './operations.js';
import { REQUEST_OPTIONS, warnAboutUnknownOptions } from './option-names.js';
import {
  type Operations,
  type ResultsOf,
  type Transaction,
  type TransactionResult,
  txnRequest,
} from './transaction.js';

const NOTHING = Object.freeze({});
/** Entries of a page of `stream`, unless told otherwise. */
const PAGE_ENTRIES = 1_000;
const SUPPORTED = {
  read: [...READ_OPTIONS, ...REQUEST_OPTIONS],
  stream: [...READ_OPTIONS.filter((name) => name !== 'sort'), ...REQUEST_OPTIONS],
  put: [...PUT_OPTIONS, ...REQUEST_OPTIONS],
  delete: [...DELETE_OPTIONS, ...REQUEST_OPTIONS],
  compact: ['physical', ...REQUEST_OPTIONS],
  transaction: ['if', 'do', 'else'],
};

export class Kv {
  readonly #caller: Caller;
  readonly #space: KeySpace;

  /** @internal */
  constructor(caller: Caller, space: KeySpace) {
    this.#caller = caller;
    this.#space = space;
  }

  /** The entry, or null where there is no such key. */
  async get(key: Key, options: GetOptions & RequestOptions = NOTHING): Promise<Entry | null> {
    warnAboutUnknownOptions('kv.get()', options, SUPPORTED.read);
    const request = rangeRequest(this.#space, key, options);
    const answer = await this.#caller.ask(KvService.range, request, options);
    return this.#space.entryOrNull(answer.kvs[0]);
  }

  /** Text is written as UTF-8. */
  async put(
    key: Key,
    value: Value,
    options: PutOptions & RequestOptions = NOTHING,
  ): Promise<PutResult> {
    warnAboutUnknownOptions('kv.put()', options, SUPPORTED.put);
    const request = putRequest(this.#space, key, value, options);
    const ttl = ttlOf(options);
    const response = await (ttl === null
      ? this.#caller.ask(KvService.put, request, options)
      : withTtlLeases(this.#caller, [ttl], options, (leases, remaining) =>
          this.#caller.ask(KvService.put, { ...request, lease: leases.get(ttl) ?? 0n }, remaining),
        ));
    return putResult(this.#space, response);
  }

  /** Deletes a key, or all keys of a range. */
  async delete(
    range: Key | KeyRange,
    options: DeleteOptions & RequestOptions = NOTHING,
  ): Promise<DeleteResult> {
    warnAboutUnknownOptions('kv.delete()', options, SUPPORTED.delete);
    const request = deleteRequest(this.#space, range, options);
    const answer = await this.#caller.ask(KvService.deleteRange, request, options);
    return deleteResult(this.#space, answer);
  }

  /** All entries of a range in one answer; see `stream` for many. */
  async list(
    range: Key | KeyRange,
    options: ListOptions & RequestOptions = NOTHING,
  ): Promise<ListResult> {
    warnAboutUnknownOptions('kv.list()', options, SUPPORTED.read);
    const request = rangeRequest(this.#space, range, options);
    return listResult(this.#space, await this.#caller.ask(KvService.range, request, options));
  }

  /** How many keys a range has. */
  async count(
    range: Key | KeyRange,
    options: GetOptions & RequestOptions = NOTHING,
  ): Promise<number> {
    warnAboutUnknownOptions('kv.count()', options, SUPPORTED.read);
    const request = { ...rangeRequest(this.#space, range, options), countOnly: true };
    return (await this.#caller.ask(KvService.range, request, options)).count;
  }

  /**
   * The entries of a range by key, however many, all as they were at one revision: read in pages of `limit`
   * entries, the next one when the last has been consumed. Ends with `compacted` if it takes so long
   * that the revision is no longer kept.
   */
  async *stream(
    range: Key | KeyRange,
    options: Omit<ListOptions, 'sort'> & RequestOptions = NOTHING,
  ): AsyncGenerator<Entry, void, undefined> {
    warnAboutUnknownOptions('kv.stream()', options, SUPPORTED.stream);
    // Each page continues after the last key of the previous one, which requires key order.
    const { sort: _, limit = PAGE_ENTRIES, ...filters }: ListOptions = options;
    let request: RangeRequest = rangeRequest(this.#space, range, { ...filters, limit });
    for (;;) {
      const answer = await this.#caller.ask(KvService.range, request, options);
      for (const row of answer.kvs) yield this.#space.entryOf(row);
      const last = answer.kvs.at(-1);
      if (!answer.more || last === undefined) return;
      const key = new Uint8Array(last.key.length + 1);
      key.set(last.key);
      request = { ...request, key, revision: request.revision || revisionOf(answer) };
    }
  }

  /**
   * All of `do` if each condition holds, else all of `else`: at once, or not at all.
   *
   *     const taken = await client.kv.txn({
   *       if: [when('leader').isMissing()],
   *       do: [put('leader', 'me')],
   *       else: [get('leader')],
   *     });
   *     if (!taken.succeeded) console.log(`it is ${taken.results[0]?.text()}`);
   */
  async txn<const Done extends Operations = [], const Otherwise extends Operations = []>(
    transaction: Transaction<Done, Otherwise>,
    options: RequestOptions = NOTHING,
  ): Promise<TransactionResult<Done, Otherwise>> {
    warnAboutUnknownOptions('kv.txn()', transaction, SUPPORTED.transaction);
    warnAboutUnknownOptions('kv.txn()', options, REQUEST_OPTIONS);
    const branch = (succeeded: boolean): Operations =>
      (succeeded ? transaction.do : transaction.else) ?? [];
    const send = (leases: LeasesByTtl, requestOptions: RequestOptions): Promise<TxnResponse> =>
      this.#caller.ask(KvService.txn, txnRequest(this.#space, transaction, leases), requestOptions);
    const ttls = ttlsOf([...branch(true), ...branch(false)]);
    const answer = await (ttls.length === 0
      ? send(NO_LEASES, options)
      : withTtlLeases(this.#caller, ttls, options, send, (txn) => ttlsOf(branch(txn.succeeded))));
    const { succeeded } = answer;
    const revision = revisionOf(answer);
    const results = branch(succeeded).map((operation, i) =>
      operation.read(answer.responses[i]?.response ?? null, this.#space, revision),
    );
    return { succeeded, revision, results: results as ResultsOf<Done> & ResultsOf<Otherwise> };
  }

  /** Forgets what was before `revision`. `physical`: answers when it is off the disk, too. */
  async compact(
    revision: number,
    options: { readonly physical?: boolean } & RequestOptions = NOTHING,
  ): Promise<void> {
    warnAboutUnknownOptions('kv.compact()', options, SUPPORTED.compact);
    const request = { revision, physical: options.physical ?? false };
    await this.#caller.ask(KvService.compact, request, options);
  }
}

function ttlsOf(operations: Operations): number[] {
  return operations.map(({ ttl }) => ttl).filter((ttl) => ttl != null);
}

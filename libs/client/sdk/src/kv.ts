import { concatBytes, decodeUtf8 } from '@conclave/base';
import { KvService, type RangeRequest, type RangeResponse, type TxnResponse } from '@conclave/wire';
import type { Caller } from './calls/caller.js';
import type { RequestOptions } from './calls/request-options.js';
import type { Scope } from './calls/scope.js';
import { ClientError } from './client-error.js';
import type { Entry } from './entry.js';
import {
  type Key,
  type KeyRange,
  type KeySpace,
  type Value,
  prefix,
  toBytes,
} from './key-space.js';
import { type LeasesByTtl, NO_LEASES, withTtlLeases } from './lease/ttl-leases.js';
import {
  DELETE_OPTIONS,
  type DeleteOptions,
  deleteRequest,
  type DeleteResult,
  deleteResult,
  type GetOptions,
  type LevelOptions,
  type LevelResult,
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
import { readLevel } from './read-level.js';
import { REQUEST_OPTIONS, warnAboutUnknownOptions } from './usage-warnings.js';
import {
  type Operations,
  type ResultsOf,
  type Transaction,
  type TransactionResult,
  txnRequest,
} from './transaction.js';

const NO_OPTIONS = Object.freeze({});
/** The default page size of `stream`. */
const PAGE_ENTRIES = 1_000;
const SUPPORTED = {
  read: [...READ_OPTIONS, ...REQUEST_OPTIONS],
  stream: [...READ_OPTIONS.filter((name) => name !== 'sort'), ...REQUEST_OPTIONS],
  level: ['revision', 'serializable', 'delimiter', 'limit', 'keysOnly', 'page', ...REQUEST_OPTIONS],
  put: [...PUT_OPTIONS, ...REQUEST_OPTIONS],
  delete: [...DELETE_OPTIONS, ...REQUEST_OPTIONS],
  compact: ['physical', ...REQUEST_OPTIONS],
  transaction: ['if', 'do', 'else'],
};

/** Key-value operations, available as `client.kv`. */
export class Kv {
  readonly #sharedCaller: Caller;
  readonly #space: KeySpace;
  readonly #scope: Scope;

  /** @internal */
  constructor(caller: Caller, space: KeySpace, scope: Scope) {
    this.#sharedCaller = caller;
    this.#space = space;
    this.#scope = scope;
  }

  get #caller(): Caller {
    this.#scope.throwIfClosed();
    return this.#sharedCaller;
  }

  /** Returns the key's entry, or null if the key does not exist. */
  async get(key: Key, options: GetOptions & RequestOptions = NO_OPTIONS): Promise<Entry | null> {
    warnAboutUnknownOptions(this.#space.logger, 'kv.get()', options, SUPPORTED.read);
    const request = rangeRequest(this.#space, key, options);
    const response = await this.#range(request, options);
    return this.#space.toEntryOrNull(response.kvs[0]);
  }

  /** Creates or overwrites a key. */
  async put(
    key: Key,
    value: Value,
    options: PutOptions & RequestOptions = NO_OPTIONS,
  ): Promise<PutResult> {
    warnAboutUnknownOptions(this.#space.logger, 'kv.put()', options, SUPPORTED.put);
    const request = putRequest(this.#space, key, value, options);
    const ttl = ttlOf(options);
    const response = await (ttl === null
      ? this.#caller.call(KvService.put, request, options)
      : withTtlLeases(this.#caller, [ttl], options, (leases, remaining) =>
          this.#caller.call(KvService.put, { ...request, lease: leases.get(ttl) ?? 0n }, remaining),
        ));
    return putResult(this.#space, response);
  }

  /** Deletes a key, or all keys in a range. */
  async delete(
    range: Key | KeyRange,
    options: DeleteOptions & RequestOptions = NO_OPTIONS,
  ): Promise<DeleteResult> {
    warnAboutUnknownOptions(this.#space.logger, 'kv.delete()', options, SUPPORTED.delete);
    const request = deleteRequest(this.#space, range, options);
    const response = await this.#caller.call(KvService.deleteRange, request, options);
    return deleteResult(this.#space, response);
  }

  /** Returns the entries of a range in one response. Use `stream` for large ranges. */
  async list(
    range: Key | KeyRange,
    options: ListOptions & RequestOptions = NO_OPTIONS,
  ): Promise<ListResult> {
    warnAboutUnknownOptions(this.#space.logger, 'kv.list()', options, SUPPORTED.read);
    const request = rangeRequest(this.#space, range, options);
    return listResult(this.#space, await this.#range(request, options));
  }

  /**
   * Returns the keys and folders directly under the prefix `start`, all from one revision. It sends up to
   * one request per folder, whatever its size, and `timeoutMs` applies to each. Throws code `compacted`
   * if the revision is compacted before the last request.
   */
  async listLevel(
    start: Key,
    options: LevelOptions & RequestOptions = NO_OPTIONS,
  ): Promise<LevelResult> {
    const space = this.#space;
    warnAboutUnknownOptions(space.logger, 'kv.listLevel()', options, SUPPORTED.level);
    const { page, limit = 0, keysOnly = false, serializable = false } = options;
    const delimiter = toBytes(options.delimiter ?? '/');
    if (delimiter.length === 0)
      throw new ClientError('invalid-argument', 'delimiter must not be empty');
    const request = rangeRequest(space, prefix(start), { keysOnly, serializable });
    const stored = concatBytes([space.prefix, toBytes(start)]);
    const query = {
      prefix: stored,
      delimiter,
      key: page ? concatBytes([stored, page.suffix]) : request.key,
      revision: (page ?? options).revision ?? 0,
      limit: limit > 0 ? limit : Infinity,
    };
    const { entries, revision, next } = await readLevel(query, (range) =>
      this.#range({ ...request, ...range }, options),
    );
    const folders = entries.flatMap(({ name, kv }) => (kv ? [] : [space.stripPrefix(name)]));
    return {
      entries: entries.flatMap(({ kv }) => (kv ? [space.toEntry(kv)] : [])),
      folders: folders.map((keyBytes) => ({ key: decodeUtf8(keyBytes), keyBytes })),
      revision,
      next: next && { revision, suffix: next.subarray(stored.length) },
    };
  }

  /** Returns the number of keys in a range. */
  async count(
    range: Key | KeyRange,
    options: GetOptions & RequestOptions = NO_OPTIONS,
  ): Promise<number> {
    warnAboutUnknownOptions(this.#space.logger, 'kv.count()', options, SUPPORTED.read);
    const request = { ...rangeRequest(this.#space, range, options), countOnly: true };
    return (await this.#range(request, options)).count;
  }

  /**
   * Yields the entries of a range in key order, all from one revision. It reads pages of `limit`
   * entries (default: 1,000) on demand. Throws code `compacted` if the revision is compacted before the
   * last page.
   */
  async *stream(
    range: Key | KeyRange,
    options: Omit<ListOptions, 'sort'> & RequestOptions = NO_OPTIONS,
  ): AsyncGenerator<Entry, void, undefined> {
    warnAboutUnknownOptions(this.#space.logger, 'kv.stream()', options, SUPPORTED.stream);
    // Each page continues after the last key of the previous one, which requires key order.
    const { sort: _, limit = PAGE_ENTRIES, ...filters }: ListOptions = options;
    let request: RangeRequest = rangeRequest(this.#space, range, { ...filters, limit });
    for (;;) {
      const response = await this.#range(request, options);
      for (const row of response.kvs) yield this.#space.toEntry(row);
      const last = response.kvs.at(-1);
      if (!response.more || last === undefined) return;
      const key = new Uint8Array(last.key.length + 1);
      key.set(last.key);
      request = { ...request, key, revision: request.revision || revisionOf(response) };
    }
  }

  /**
   * Atomically runs the `do` operations if every `if` condition is true, and otherwise the `else`
   * operations.
   *
   *     const result = await client.kv.txn({
   *       if: [when('leader').isMissing()],
   *       do: [put('leader', 'me')],
   *       else: [get('leader')],
   *     });
   *     if (!result.succeeded) console.log(`the leader is ${result.results[0]?.text()}`);
   */
  async txn<const Then extends Operations = [], const Else extends Operations = []>(
    transaction: Transaction<Then, Else>,
    options: RequestOptions = NO_OPTIONS,
  ): Promise<TransactionResult<Then, Else>> {
    warnAboutUnknownOptions(this.#space.logger, 'kv.txn()', transaction, SUPPORTED.transaction);
    warnAboutUnknownOptions(this.#space.logger, 'kv.txn()', options, REQUEST_OPTIONS);
    const branch = (succeeded: boolean): Operations =>
      (succeeded ? transaction.do : transaction.else) ?? [];
    const send = (leases: LeasesByTtl, requestOptions: RequestOptions): Promise<TxnResponse> =>
      this.#caller.call(
        KvService.txn,
        txnRequest(this.#space, transaction, leases),
        requestOptions,
      );
    const ttls = ttlsOf([...branch(true), ...branch(false)]);
    const response = await (ttls.length === 0
      ? send(NO_LEASES, options)
      : withTtlLeases(this.#caller, ttls, options, send, (txn) => ttlsOf(branch(txn.succeeded))));
    const { succeeded } = response;
    const revision = revisionOf(response);
    const results = branch(succeeded).map((operation, i) =>
      operation.read(response.responses[i]?.response ?? null, this.#space, revision),
    );
    return { succeeded, revision, results: results as ResultsOf<Then> & ResultsOf<Else> };
  }

  /**
   * Permanently deletes the history before `revision`, for the whole cluster. Current values are kept.
   * With `physical`, the call also waits until the old revisions have been removed from storage.
   */
  async compact(
    revision: number,
    options: { readonly physical?: boolean } & RequestOptions = NO_OPTIONS,
  ): Promise<void> {
    warnAboutUnknownOptions(this.#space.logger, 'kv.compact()', options, SUPPORTED.compact);
    const request = { revision, physical: options.physical ?? false };
    await this.#caller.call(KvService.compact, request, options);
  }

  #range(request: RangeRequest, options: RequestOptions): Promise<RangeResponse> {
    return this.#caller.call(KvService.range, request, options, { space: this.#space });
  }
}

function ttlsOf(operations: Operations): number[] {
  return operations.map(({ ttl }) => ttl).filter((ttl) => ttl != null);
}

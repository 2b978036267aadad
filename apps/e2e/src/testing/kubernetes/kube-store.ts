/**
 * Reproduces the storage calls of kube-apiserver 1.37 field by field. They come from
 * `k8s.io/apiserver/pkg/storage/etcd3` and `go.etcd.io/etcd/client/v3/kubernetes`.
 */
import { decodeUtf8, encodeUtf8, prefixRangeEnd } from '@conclave/base';
import {
  CompareResult,
  CompareTarget,
  type KeyValue,
  KvService,
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  type TxnResponse,
} from '@conclave/wire';
import {
  RawClient,
  type RawClientOptions,
  type RawWatch,
  type WatchEvents,
} from '../clients/raw-client.js';
import { modRevisionEquals, putOf, rangeOp } from '../cluster/steady-client.js';

const PAGE_MAX = 10_000;
/** The API server's request timeout. */
const DEADLINE_MS = 60_000;
const COMPACT_KEY = 'compact_rev_key';
const NONE = new Uint8Array(0);

export interface StoredObject {
  readonly key: string;
  readonly value: string;
  /** The modification revision, which Kubernetes calls the resource version. */
  readonly revision: number;
}

export interface Page {
  readonly items: readonly StoredObject[];
  readonly revision: number;
  /** The number of keys in the entire range. */
  readonly count: number;
}

/**
 * The result of a compare-and-swap. After a conflict, `found` is the current object, if requested.
 */
export interface CasResult {
  readonly succeeded: boolean;
  readonly revision: number;
  readonly found: StoredObject | null;
}

export interface CompactionResult {
  /** The version of the compaction key, which the next call compares. */
  readonly time: number;
  readonly revision: number;
  /** The compacted revision, or 0 if this call did not compact. */
  readonly compacted: number;
}

export class KubeStore {
  readonly #client: RawClient;

  constructor(endpoint: string, options: RawClientOptions = {}) {
    this.#client = new RawClient(endpoint, { deadlineMs: DEADLINE_MS, ...options });
  }

  /** `found` is null if the key does not exist. `revision` is the store's revision. */
  async get(key: string, revision = 0): Promise<{ found: StoredObject | null; revision: number }> {
    const response = await this.#client.range({ key: encodeUtf8(key), limit: 1, revision });
    const [kv] = response.kvs;
    return { found: kv === undefined ? null : storedOf(kv), revision: revisionOf(response) };
  }

  /** Returns the store's revision by reading a key that does not exist. */
  async currentRevision(prefix: string): Promise<number> {
    return (await this.get(prefix.replace(/\/$/, ''))).revision;
  }

  async page(prefix: string, limit: number, revision = 0, from = prefix): Promise<Page> {
    const range = {
      key: encodeUtf8(from),
      rangeEnd: prefixRangeEnd(encodeUtf8(prefix)),
      limit,
      revision,
    };
    const response = await this.#client.range(range);
    return pageOf(response);
  }

  /** Lists a prefix in growing pages, all at the revision of the first page. */
  async list(prefix: string, firstLimit = 500, atRevision = 0): Promise<Page> {
    const items: StoredObject[] = [];
    let [revision, limit, from] = [atRevision, firstLimit, prefix];
    let count = 0;
    for (;;) {
      const page = await this.page(prefix, limit, revision, from);
      if (revision === 0) revision = page.revision;
      items.push(...page.items);
      count = Math.max(count, page.count);
      if (page.items.length === page.count) return { items, revision, count };
      from = `${page.items.at(-1)?.key}\0`;
      limit = Math.min(2 * limit, PAGE_MAX);
    }
  }

  /**
   * Lists a prefix with RangeStream. The returned revision is the header's, not the requested one.
   */
  async listStream(prefix: string, revision = 0, limit = 0): Promise<Page & { chunks: number }> {
    const range = {
      key: encodeUtf8(prefix),
      rangeEnd: prefixRangeEnd(encodeUtf8(prefix)),
      revision,
      limit,
    };
    const items: StoredObject[] = [];
    let chunks = 0;
    let last: RangeResponse | null = null;
    for await (const { rangeResponse } of this.#client.stream(KvService.rangeStream, range)) {
      if (last !== null && last.header !== null) throw new Error('a header before the last chunk');
      last = rangeResponse as RangeResponse;
      items.push(...last.kvs.map(storedOf));
      chunks++;
    }
    if (last === null) throw new Error('RangeStream returned no message');
    return { items, revision: revisionOf(last), count: last.count, chunks };
  }

  async count(prefix: string): Promise<number> {
    return (await this.#prefix(prefix, { countOnly: true })).count;
  }

  async keys(prefix: string): Promise<string[]> {
    return (await this.#prefix(prefix, { keysOnly: true })).kvs.map(({ key }) => decodeUtf8(key));
  }

  /** `lease` is used for Events, which expire. */
  async create(key: string, value: string, lease = 0n): Promise<CasResult> {
    return outcomeOf(await this.#compareAndSwap(key, 0, putRequest(key, value, lease), []));
  }

  /** `revision` is the resource version that the caller last read. */
  async update(key: string, value: string, revision: number, lease = 0n): Promise<CasResult> {
    const put = putRequest(key, value, lease);
    return outcomeOf(await this.#compareAndSwap(key, revision, put, [rangeOp(key)]));
  }

  async delete(key: string, revision: number): Promise<CasResult> {
    const requestDeleteRange = { key: encodeUtf8(key), rangeEnd: NONE, prevKv: false };
    const gone: RequestOp = { request: { $case: 'requestDeleteRange', requestDeleteRange } };
    return outcomeOf(await this.#compareAndSwap(key, revision, gone, [rangeOp(key)]));
  }

  /** Grants a lease with a TTL in seconds. Kubernetes shares one among the Events of a minute. */
  async lease(ttl: number): Promise<bigint> {
    return (await this.#client.leaseGrant(0n, ttl)).ID;
  }

  /** Compacts unless another API server has done so since `time`. */
  async compact(time: number, revision: number): Promise<CompactionResult> {
    const compare = {
      ...modRevisionEquals(COMPACT_KEY, 0),
      target: CompareTarget.VERSION,
      result: CompareResult.EQUAL,
      targetUnion: { $case: 'version', version: time } as const,
    };
    const success = [putRequest(COMPACT_KEY, String(revision), 0n)];
    const result = await this.#client.txn({
      compare: [compare],
      success,
      failure: [rangeOp(COMPACT_KEY)],
    });
    const current = revisionOf(result);
    if (!result.succeeded) {
      const response = result.responses[0]?.response;
      const kv = response?.$case === 'responseRange' ? response.responseRange.kvs[0] : undefined;
      return { time: kv?.version ?? 0, revision: current, compacted: 0 };
    }
    if (revision > 0) await this.#client.compact({ revision });
    return { time: time + 1, revision: current, compacted: revision };
  }

  /** Opens a separate stream, as Kubernetes does for each resource type. */
  watch(prefix: string, afterRevision: number, events: WatchEvents): RawWatch {
    const stream = this.#client.watch(events, { hasleader: 'true' });
    stream.create({
      key: encodeUtf8(prefix),
      rangeEnd: prefixRangeEnd(encodeUtf8(prefix)),
      startRevision: afterRevision + 1,
      prevKv: true,
      progressNotify: true,
    });
    return stream;
  }

  /** Consistent reads from the watch cache require at least 3.4.31 or 3.5.13. */
  async version(): Promise<string> {
    return (await this.#client.status()).version;
  }

  async healthy(): Promise<void> {
    await this.#client.range({ key: encodeUtf8('/registry/health') });
  }

  close(): void {
    this.#client.close();
  }

  #prefix(prefix: string, what: Partial<RangeRequest>): Promise<RangeResponse> {
    return this.#client.range({
      key: encodeUtf8(prefix),
      rangeEnd: prefixRangeEnd(encodeUtf8(prefix)),
      ...what,
    });
  }

  #compareAndSwap(
    key: string,
    revision: number,
    then: RequestOp,
    failure: readonly RequestOp[],
  ): Promise<TxnResponse> {
    const compare = [modRevisionEquals(key, revision)];
    return this.#client.txn({ compare, success: [then], failure: [...failure] });
  }
}

export function storedOf({ key, value, modRevision }: KeyValue): StoredObject {
  return { key: decodeUtf8(key), value: decodeUtf8(value), revision: modRevision };
}

function putRequest(key: string, value: string, lease: bigint): RequestOp {
  return { request: { $case: 'requestPut', requestPut: putOf(key, value, lease) } };
}

const revisionOf = (response: Pick<RangeResponse, 'header'>): number =>
  response.header?.revision ?? 0;

function pageOf(response: RangeResponse): Page {
  return {
    items: response.kvs.map(storedOf),
    revision: revisionOf(response),
    count: response.count,
  };
}

function outcomeOf(result: TxnResponse): CasResult {
  const response = result.succeeded ? undefined : result.responses[0]?.response;
  const kv = response?.$case === 'responseRange' ? response.responseRange.kvs[0] : undefined;
  return {
    succeeded: result.succeeded,
    revision: revisionOf(result),
    found: kv === undefined ? null : storedOf(kv),
  };
}

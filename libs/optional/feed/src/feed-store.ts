/** The publisher's unary calls to the store. Each rejects with a `FeedError` if it fails. */
import {
  type ByteString,
  type CallHandler,
  type OwnerMember,
  decodeUtf8,
  encodeUtf8,
  fromByteString,
  hexId,
} from '@conclave/base';
import {
  ClusterService,
  Compare,
  CompareResult,
  CompareTarget,
  EtcdError,
  type KeyValue,
  KvService,
  MemberListRequest,
  MemberListResponse,
  PutRequest,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from '@conclave/wire';
import { FeedError } from './feed-status.js';
import { claimKey, ownerKey } from './options.js';
import { callStore } from './store-calls.js';

const TIMEOUT_MS = 5_000;
const CLAIM_LOST = 'another process is the publisher';

export class FeedStore {
  readonly #handler: CallHandler;
  readonly #stream: string;
  readonly #lease: bigint;

  /** `lease` identifies the claim under which the calls are made. */
  constructor(handler: CallHandler, stream: string, lease: bigint) {
    this.#handler = handler;
    this.#stream = stream;
    this.#lease = lease;
  }

  /** Returns the current revision, if the claim is still held at that revision. */
  async confirmClaim(): Promise<number> {
    const { header, kvs } = await this.range({ key: fromByteString(claimKey(this.#stream)) });
    if (header === null || kvs[0]?.lease !== this.#lease) throw new FeedError('store', CLAIM_LOST);
    return header.revision;
  }

  async describeClaim(value: string): Promise<void> {
    await this.#put(claimKey(this.#stream), value, this.#lease);
  }

  async readOwner(): Promise<string | null> {
    const kv = await this.get(ownerKey(this.#stream), 0);
    return kv && decodeUtf8(kv.value);
  }

  /** Returns the revision of the write, in which no published key changes. */
  writeOwner(record: string): Promise<number> {
    return this.#put(ownerKey(this.#stream), record, 0n);
  }

  async membership(): Promise<{ cluster: string; members: OwnerMember[] }> {
    const request = MemberListRequest.encode(MemberListRequest.create({ linearizable: true }));
    const { header, members } = MemberListResponse.decode(
      await this.#call(ClusterService.memberList.path, request),
    );
    return {
      cluster: hexId(header?.clusterId ?? 0n),
      members: members.map(({ ID, name, peerURLs }) => ({ id: ID, name, peerURLs })),
    };
  }

  async get(key: ByteString, revision: number, keysOnly = false): Promise<KeyValue | null> {
    return (await this.range({ key: fromByteString(key), revision, keysOnly })).kvs[0] ?? null;
  }

  async range(fields: Partial<RangeRequest>): Promise<RangeResponse> {
    const request = RangeRequest.encode(RangeRequest.create(fields));
    return RangeResponse.decode(await this.#call(KvService.range.path, request));
  }

  async #put(key: ByteString, value: string, lease: bigint): Promise<number> {
    const holdsClaim = Compare.create({
      result: CompareResult.EQUAL,
      target: CompareTarget.LEASE,
      key: fromByteString(claimKey(this.#stream)),
      targetUnion: { $case: 'lease', lease: this.#lease },
    });
    const requestPut = PutRequest.create({
      key: fromByteString(key),
      value: encodeUtf8(value),
      lease,
    });
    const request = TxnRequest.encode({
      compare: [holdsClaim],
      success: [{ request: { $case: 'requestPut', requestPut } }],
      failure: [],
    });
    const { header, succeeded } = TxnResponse.decode(await this.#call(KvService.txn.path, request));
    if (header === null || !succeeded) throw new FeedError('store', CLAIM_LOST);
    return header.revision;
  }

  #call(method: string, request: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      callStore(this.#handler, method, request, TIMEOUT_MS, (_code, message, response) => {
        if (response === null) reject(new FeedError('store', message));
        else resolve(response);
      });
    });
  }
}

export function isCompacted(error: unknown): boolean {
  return error instanceof FeedError && error.message === EtcdError.COMPACTED;
}

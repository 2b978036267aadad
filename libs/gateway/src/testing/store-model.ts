/** Members that share one key-value store, and serve gets and cache validations. */
import { Status, decodeUtf8, encodeUtf8, keyHash } from '@conclave/base';
import {
  ChangesService,
  ChangesSinceRequest,
  ChangesSinceResponse,
  KvService,
  RangeRequest,
  RangeResponse,
  type ReadableKeys,
  type ReaderCredentials,
} from '@conclave/wire';
import type { FakeMember, MemberCall, MemberService } from './fake-cluster.js';

interface Stored {
  readonly value: string;
  readonly modRevision: number;
}

/** A response that has been computed but not sent. */
export interface HeldResponse {
  readonly isValidation: boolean;
  leave(): void;
}

export class StoreModel implements MemberService {
  revision = 1;
  isOpen = true;
  authVersion = 1;
  /** The keys that each valid credential, written as `name=value`, may read. */
  readonly readableKeys = new Map<string, string[]>();
  readersChecked = 0;
  permissionsSent = 0;
  /** Changes up to this revision can no longer be listed. */
  floor = 1;
  keys = new Map<string, Stored>();
  changes: { key: string; revision: number }[] = [];
  gets = 0;
  validations = 0;
  /** If this is null, responses are sent immediately. */
  held: HeldResponse[] | null = null;

  put(key: string, value: string): void {
    this.revision++;
    this.keys.set(key, { value, modRevision: this.revision });
    this.changes.push({ key, revision: this.revision });
  }

  /** Sends held responses in the given order. */
  release(...responses: (HeldResponse | undefined)[]): void {
    for (const response of responses) response?.leave();
  }

  open(_member: FakeMember, call: MemberCall): void {
    call.onMessage = (request) => {
      const isValidation = call.method === ChangesService.since.path;
      const response = isValidation ? this.#since(request) : this.#get(call.method, request);
      const isDenied = call.method === KvService.range.path && !this.#allows(call, request);
      const leave = (): void => {
        if (isDenied) return call.end(Status.PERMISSION_DENIED, 'denied');
        if (response === null) return call.end(Status.UNIMPLEMENTED, 'unknown service');
        call.send(response);
        call.end(Status.OK, '');
      };
      if (this.held === null || call.method.startsWith('/conclave.Session')) leave();
      else this.held.push({ isValidation, leave });
    };
  }

  #allows({ metadata }: MemberCall, request: Uint8Array): boolean {
    const key = decodeUtf8(RangeRequest.decode(request).key);
    const keys = this.readableKeys.get([...metadata].flat().join('='));
    return this.isOpen || keys?.includes(key) === true;
  }

  get #header() {
    return { clusterId: 1n, memberId: 1n, revision: this.revision, raftTerm: 1 };
  }

  #get(method: string, request: Uint8Array): Uint8Array {
    if (method !== KvService.range.path) return new Uint8Array(0);
    this.gets++;
    const { key } = RangeRequest.decode(request);
    const found = this.keys.get(decodeUtf8(key));
    const { modRevision = 0, value = '' } = found ?? {};
    const kv = { key, value: encodeUtf8(value), modRevision, createRevision: 1, version: 1 };
    const kvs = found === undefined ? [] : [{ ...kv, lease: 0n }];
    return RangeResponse.encode({ header: this.#header, kvs, more: false, count: kvs.length });
  }

  #since(request: Uint8Array): Uint8Array {
    this.validations++;
    const { revision, readers } = ChangesSinceRequest.decode(request);
    const changed = this.changes.filter((change) => change.revision > revision);
    const keys = new Int32Array(changed.map(({ key }) => keyHash(encodeUtf8(key))));
    return ChangesSinceResponse.encode(
      ChangesSinceResponse.create({
        header: this.#header,
        isOpen: this.isOpen,
        isComplete: revision >= this.floor,
        keys: new Uint8Array(keys.buffer),
        ...(this.isOpen ? {} : this.#authorize(readers)),
      }),
    );
  }

  #authorize(readers: readonly ReaderCredentials[]): Partial<ChangesSinceResponse> {
    const { authVersion } = this;
    const accepted = new Uint8Array(readers.length);
    const readable: ReadableKeys[] = [];
    for (const [index, reader] of readers.entries()) {
      const keys = this.readableKeys.get(reader.metadata.join('='));
      if (keys === undefined) continue;
      accepted[index] = 1;
      if (reader.authVersion === authVersion) continue;
      const bounds = keys.toSorted().flatMap((key) => [encodeUtf8(key), encodeUtf8(`${key}\0`)]);
      readable.push({ readers: [index], bounds });
    }
    this.readersChecked += readers.length;
    this.permissionsSent += readable.length;
    return { authVersion, accepted, readable };
  }
}

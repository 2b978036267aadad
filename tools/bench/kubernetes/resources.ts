/** The objects of a Kubernetes cluster, and the requests with which kube-apiserver writes and lists them. */
import { type KeyValue, KvService, PutRequest, type TxnRequest } from '@conclave/wire';
import { UsageError } from '../../command.js';
import { type Connection, type KeyRange, ifUnchanged, prefixRange } from '../connection.js';

export interface ClusterSize {
  readonly pods: number;
  readonly nodes: number;
  readonly podBytes: number;
}

/** One version of an object, as a response or an event reports it. */
export interface ObjectVersion {
  index: number;
  revision: number;
  writeId: number;
}

/** The position of a list: the first key of its next page, and its revision or 0 for the current one. */
export interface Cursor {
  readonly key: Uint8Array;
  readonly revision: number;
}

/** A value starts with the ID of the write that stored it. */
const WRITE_ID_BYTES = 6;
export const NAMESPACES = 1_000;
const INDEX_DIGITS = 7;
const OBJECTS_MAX = 10 ** INDEX_DIGITS;
const POD_BYTES_MAX = 2 ** 20;
const LIST_PAGE_OBJECTS = 10_000;

const NODE_BYTES = 8_192;
const LEASE_BYTES = 480;
const TEXT_BYTES = 2 ** 24;
const WORDS = (
  'metadata labels annotations container image registry.example/app resources limits requests cpu ' +
  'memory volumeMounts status conditions lastTransitionTime Ready True fieldsV1 f:spec f:status ' +
  'kubelet Update'
).split(' ');

export type Resources = readonly [pods: Resource, nodes: Resource, leases: Resource];

export function newResources({ pods, nodes, podBytes }: ClusterSize): Resources {
  if (Math.max(pods, nodes) > OBJECTS_MAX || Math.min(pods, nodes) < 1) {
    throw new UsageError(`--pods and --nodes must be from 1 to ${OBJECTS_MAX}`);
  }
  if (podBytes < WRITE_ID_BYTES || podBytes > POD_BYTES_MAX) {
    throw new UsageError(`--pod-bytes must be from ${WRITE_ID_BYTES} to ${POD_BYTES_MAX}`);
  }
  const text = valueText();
  return [
    new Resource(0, 'pods', pods, podBytes, text),
    new Resource(1, 'minions', nodes, NODE_BYTES, text),
    new Resource(2, 'leases', nodes, LEASE_BYTES, text),
  ];
}

export function versionOf({ key, value, modRevision }: KeyValue): ObjectVersion {
  const index = Number(String.fromCharCode(...key.subarray(-INDEX_DIGITS)));
  const writeId = value.subarray(0, WRITE_ID_BYTES).reduce((id, byte) => id * 256 + byte, 0);
  return { index, revision: modRevision, writeId };
}

export class Resource {
  readonly range: KeyRange;
  /** The last known modification revision of each object, or 0. */
  readonly revisions: Float64Array;
  /** 1 while a write of the object is in flight. */
  readonly isBusy: Uint8Array;
  /** The number of objects created so far. */
  created = 0;
  readonly #value: Buffer;
  readonly #text: Buffer;

  constructor(
    readonly id: number,
    readonly name: string,
    readonly count: number,
    valueBytes: number,
    text: Buffer,
  ) {
    this.range = prefixRange(`/registry/${name}/`);
    this.revisions = new Float64Array(count);
    this.isBusy = new Uint8Array(count);
    this.#value = Buffer.alloc(valueBytes);
    this.#text = text;
  }

  /** Keys have a fixed length, and consecutive objects are far apart in key order. */
  key(index: number): string {
    const namespace = String(index % NAMESPACES).padStart(4, '0');
    const hash = (Math.imul(index, 2_654_435_761) >>> 0).toString(16).padStart(8, '0');
    const suffix = String(index).padStart(INDEX_DIGITS, '0');
    return `/registry/${this.name}/team-${namespace}/workload-${hash}-${suffix}`;
  }

  /** Puts a new value if the object is unchanged. The transaction is valid until the next call. */
  update(index: number, writeId: number): TxnRequest {
    const [key, value] = [Buffer.from(this.key(index)), this.#value];
    this.#text.copy(value, 0, Math.floor(Math.random() * (this.#text.length - value.length)));
    value.writeUIntBE(writeId, 0, WRITE_ID_BYTES);
    const requestPut = PutRequest.create({ key, value });
    return ifUnchanged(key, this.revisions[index]!, { $case: 'requestPut', requestPut });
  }

  /** Reads a page. `next` is null after the last one. */
  async page(connection: Connection, limit: number, cursor: Cursor | null) {
    const request = { ...this.range, ...cursor, limit };
    const { kvs, more, header } = await connection.call(KvService.range, request);
    const revision = cursor?.revision || header!.revision;
    const next = more ? { key: Buffer.concat([kvs.at(-1)!.key, Buffer.of(0)]), revision } : null;
    return { kvs, next };
  }

  /** Pages through all objects at one revision, as kube-apiserver does at startup. Returns the count. */
  async list(connection: Connection, visit?: (object: ObjectVersion) => void): Promise<number> {
    let objects = 0;
    let cursor: Cursor | null = null;
    do {
      const { kvs, next } = await this.page(connection, LIST_PAGE_OBJECTS, cursor);
      for (const kv of kvs) visit?.(versionOf(kv));
      objects += kvs.length;
      cursor = next;
    } while (cursor !== null);
    return objects;
  }
}

/** Returns the text that values are cut from. A 4 KiB slice compresses to about 42% with zlib. */
function valueText(): Buffer {
  const text = Buffer.alloc(TEXT_BYTES);
  const random = (limit: number): number => Math.floor(Math.random() * limit);
  let at = 0;
  while (at < text.length) {
    if (random(4) === 0) {
      for (let i = 0; i < 12; i++) text[at++] = '0123456789abcdef'.charCodeAt(random(16));
    }
    const word = WORDS[random(WORDS.length)]!;
    for (let i = 0; i < word.length; i++) text[at++] = word.charCodeAt(i);
    text[at++] = random(32);
  }
  return text;
}

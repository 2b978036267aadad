/**
 * The objects of a Kubernetes cluster: their keys, their values and the transaction with which
 * kube-apiserver writes them.
 */
import { bytesField, numberField } from '../workload.cjs';

export interface ClusterSize {
  readonly pods: number;
  readonly nodes: number;
  readonly podBytes: number;
}

/** A value starts with the ID of the write that stored it. */
export const WRITE_ID_BYTES = 6;
export const NAMESPACES = 1_000;
const INDEX_DIGITS = 7;
export const OBJECTS_MAX = 10 ** INDEX_DIGITS;

const NODE_BYTES = 8_192;
const LEASE_BYTES = 480;
const TEXT_BYTES = 2 ** 24;
const COMPARE_MOD_REVISION = 2;
const WORDS = (
  'metadata labels annotations container image registry.example/app resources limits requests cpu ' +
  'memory volumeMounts status conditions lastTransitionTime Ready True fieldsV1 f:spec f:status ' +
  'kubelet Update'
).split(' ');

export type Resources = readonly [pods: Resource, nodes: Resource, leases: Resource];

export function newResources({ pods, nodes, podBytes }: ClusterSize): Resources {
  const text = valueText();
  return [
    new Resource(0, 'pods', pods, podBytes, text),
    new Resource(1, 'minions', nodes, NODE_BYTES, text),
    new Resource(2, 'leases', nodes, LEASE_BYTES, text),
  ];
}

/** Returns the index of the object whose key is `key[0, length)`. */
export function indexOfKey(key: Buffer, length: number): number {
  let index = 0;
  for (let at = length - INDEX_DIGITS; at < length; at++) index = index * 10 + key[at]! - 0x30;
  return index;
}

/** An encoded transaction, and the offsets of the parts that change with each write. */
interface Template {
  readonly bytes: Buffer;
  readonly keyOffsets: readonly number[];
  readonly revisionOffset: number;
  readonly valueOffset: number;
}

export class Resource {
  readonly prefix: Buffer;
  readonly rangeEnd: Buffer;
  /** The last known modification revision of each object, or 0. */
  readonly revisions: Float64Array;
  /** 1 while a write of the object is in flight. */
  readonly isBusy: Uint8Array;
  /** The number of objects created so far. */
  created = 0;
  readonly #valueBytes: number;
  readonly #text: Buffer;
  /** Indexed by the length of the encoded revision. */
  readonly #templates: Template[] = [];

  constructor(
    readonly id: number,
    readonly name: string,
    readonly count: number,
    valueBytes: number,
    text: Buffer,
  ) {
    this.prefix = Buffer.from(`/registry/${name}/`);
    this.rangeEnd = Buffer.from(`/registry/${name}0`);
    this.revisions = new Float64Array(count);
    this.isBusy = new Uint8Array(count);
    this.#valueBytes = valueBytes;
    this.#text = text;
  }

  /** Keys have a fixed length, and consecutive objects are far apart in key order. */
  key(index: number): string {
    const namespace = String(index % NAMESPACES).padStart(4, '0');
    const hash = (Math.imul(index, 2_654_435_761) >>> 0).toString(16).padStart(8, '0');
    const suffix = String(index).padStart(INDEX_DIGITS, '0');
    return `/registry/${this.name}/team-${namespace}/workload-${hash}-${suffix}`;
  }

  /**
   * Encodes a transaction that puts a new value if the object is unchanged, and otherwise reads it.
   * The result is valid until the next call.
   */
  update(index: number, writeId: number): Buffer {
    let revision = this.revisions[index]!;
    let length = 1;
    for (let rest = revision; rest >= 0x80; rest = Math.floor(rest / 0x80)) length++;
    const template = (this.#templates[length] ??= this.#newTemplate(revision, length));
    const { bytes, revisionOffset, valueOffset } = template;
    for (let i = 0; i < length; i++, revision = Math.floor(revision / 0x80)) {
      bytes[revisionOffset + i] = (revision % 0x80) | (i < length - 1 ? 0x80 : 0);
    }
    const key = this.key(index);
    for (const offset of template.keyOffsets) bytes.write(key, offset, 'latin1');
    const from = Math.floor(Math.random() * (this.#text.length - this.#valueBytes));
    this.#text.copy(bytes, valueOffset, from, from + this.#valueBytes);
    bytes.writeUIntBE(writeId, valueOffset, WRITE_ID_BYTES);
    return bytes;
  }

  #newTemplate(revision: number, revisionLength: number): Template {
    const key = Buffer.from(this.key(0));
    const condition = [numberField(2, COMPARE_MOD_REVISION), bytesField(3, key)];
    const compare = bytesField(1, Buffer.concat([...condition, numberField(6, revision)]));
    const put = Buffer.concat([bytesField(1, key), bytesField(2, Buffer.alloc(this.#valueBytes))]);
    const success = bytesField(2, bytesField(2, put));
    const bytes = Buffer.concat([
      compare,
      success,
      bytesField(3, bytesField(1, bytesField(1, key))),
    ]);
    return {
      bytes,
      keyOffsets: [bytes.indexOf(key), bytes.indexOf(key, compare.length), bytes.lastIndexOf(key)],
      revisionOffset: compare.length - revisionLength,
      valueOffset: compare.length + success.length - this.#valueBytes,
    };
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

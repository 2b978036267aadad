import { decodeUtf8 } from '@conclave/base';
import type { KeyValue } from '@conclave/wire';

/** A key with its value and metadata at one revision. */
export class Entry {
  static {
    // Makes `console.log` in Node print text. Defined here to keep it out of the public types.
    const inspect = Symbol.for('nodejs.util.inspect.custom');
    const value = function (this: Entry): object {
      return asText(this);
    };
    Object.defineProperty(this.prototype, inspect, { value });
  }

  readonly keyBytes: Uint8Array;
  /**
   * The value as bytes. It is a view that keeps the whole response in memory, so copy it to retain it.
   */
  readonly value: Uint8Array;
  /** The revision of the last write to the key (etcd's `mod_revision`). */
  readonly revision: number;
  /** The revision at which the key was created. It changes if the key is deleted and created again. */
  readonly createRevision: number;
  /** The number of writes since the key was created, starting at 1. */
  readonly version: number;
  /** The id of the lease that the key is attached to, or `0n`. */
  readonly lease: bigint;

  /** @internal */
  constructor(key: Uint8Array, row: KeyValue) {
    this.keyBytes = key;
    this.value = row.value;
    this.revision = row.modRevision;
    this.createRevision = row.createRevision;
    this.version = row.version;
    this.lease = row.lease;
  }

  /** The key, decoded as UTF-8. Use `keyBytes` for binary keys. */
  get key(): string {
    return decodeUtf8(this.keyBytes);
  }

  /** Returns the value, decoded as UTF-8. */
  text(): string {
    return decodeUtf8(this.value);
  }

  /** Used by `JSON.stringify`: the key and value as text, and the lease id in hex. */
  toJSON(): object {
    const { lease, ...rest } = asText(this);
    return lease === 0n ? rest : { ...rest, lease: BigInt.asUintN(64, lease).toString(16) };
  }

  /** Parses the value as JSON, or throws a `SyntaxError`. `T` is not validated. */
  json<T = unknown>(): T {
    return JSON.parse(this.text()) as T;
  }
}

function asText(entry: Entry) {
  const { key, revision, createRevision, version, lease } = entry;
  return { key, value: entry.text(), revision, createRevision, version, lease };
}

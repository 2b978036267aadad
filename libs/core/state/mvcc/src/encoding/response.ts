/**
 * Builds response bodies from stored records without decoding them.
 *
 * A body is the response message without its header, which the `api` package prepends. Inside a
 * transaction, each response has a header that contains only a revision.
 */
import { type Revision, assert } from '@conclave/base';
import { type Slab, bytesFieldSize, writeBytesField } from './record.js';

/** A tag and the varint of a safe integer. */
const FIELD_BYTES_MAX = 9;
const HEADER = 0x0a;
const HEADER_REVISION = 0x18;
const RANGE_MORE = 0x18;
const RANGE_COUNT = 0x20;
const DELETE_DELETED = 0x10;
const TXN_SUCCEEDED = 0x10;
const TXN_RESPONSES = 0x1a;
/** The tags of `ResponseOp.response`. */
const RESPONSE_OP = { range: 0x0a, put: 0x12, delete: 0x1a, txn: 0x22 } as const;

/** The tags of the KeyValue fields of RangeResponse, PutResponse and DeleteRangeResponse. */
export const RowsField = { kvs: 0x12, prevKv: 0x12, prevKvs: 0x1a } as const;
export type RowsField = (typeof RowsField)[keyof typeof RowsField];

/** KeyValues that have been measured but not read. */
export interface MeasuredRows {
  readonly bytes: number;
  readonly count: number;
  readonly hasMore: boolean;
}

export type OpResponse<Rows extends MeasuredRows> =
  | {
      readonly type: 'range' | 'put' | 'delete';
      /** The number of keys that the operation changed. */
      readonly count: number;
      /** True if this operation or an earlier one changed a key. */
      readonly followsChange: boolean;
      readonly rows: Rows | null;
    }
  | {
      readonly type: 'txn';
      readonly succeeded: boolean;
      readonly responses: readonly OpResponse<Rows>[];
    };

/** Encodes a RangeResponse with a count of 1, allocated from `slab`. */
export function oneKeyBody(slab: Slab, record: Uint8Array | null): Uint8Array {
  const out = slab.allocate(2 + (record === null ? 0 : bytesFieldSize(record.length)));
  const at = record === null ? 0 : writeBytesField(out, 0, RowsField.kvs, record);
  out[at] = RANGE_COUNT;
  out[at + 1] = 1;
  return out;
}

/**
 * Returns a body as encoded fields, with rows in between. `revision` is the store's before the
 * request changed anything.
 */
export function layoutResponse<Rows extends MeasuredRows>(
  response: OpResponse<Rows> | null,
  revision: Revision,
): (Uint8Array | Rows)[] {
  const writer = new BackwardWriter<Rows>();
  if (response !== null) writeFields(writer, response, revision);
  return writer.finish();
}

function writeFields<Rows extends MeasuredRows>(
  writer: BackwardWriter<Rows>,
  response: OpResponse<Rows>,
  revision: Revision,
): void {
  if (response.type !== 'txn') {
    const { type, count, rows } = response;
    if (type === 'range') {
      assert(rows !== null, 'a range has rows');
      if (rows.count > 0) writer.field(RANGE_COUNT, rows.count);
      if (rows.hasMore) writer.field(RANGE_MORE, 1);
    }
    if (rows !== null) writer.rows(rows);
    if (type === 'delete' && count > 0) writer.field(DELETE_DELETED, count);
    return;
  }
  for (let i = response.responses.length - 1; i >= 0; i--) {
    const nested = response.responses[i] as OpResponse<Rows>;
    const end = writer.size;
    writeFields(writer, nested, revision);
    const headerEnd = writer.size;
    // As in etcd, the header of a nested transaction is empty.
    if (nested.type !== 'txn') {
      writer.field(HEADER_REVISION, revision + (nested.followsChange ? 1 : 0));
    }
    writer.field(HEADER, writer.size - headerEnd);
    writer.field(RESPONSE_OP[nested.type], writer.size - end);
    writer.field(TXN_RESPONSES, writer.size - end);
  }
  if (response.succeeded) writer.field(TXN_SUCCEEDED, 1);
}

/**
 * Writes a message from its last field to its first. The length of a nested message is then known
 * when its prefix is written, so no byte is copied once per level.
 */
class BackwardWriter<Rows extends MeasuredRows> {
  size = 0;
  readonly #parts: (Uint8Array | Rows)[] = [];
  /** The current part, reversed. V8 allocates an array of the initial size on its heap. */
  #bytes = new Uint8Array(64);
  #length = 0;

  /** Prepends a tag and a varint, which is a number or the length of what follows. */
  field(tag: number, value: number): void {
    if (this.#length + FIELD_BYTES_MAX > this.#bytes.length) {
      const grown = new Uint8Array(4 * this.#bytes.length);
      grown.set(this.#bytes);
      this.#bytes = grown;
    }
    const bytes = this.#bytes;
    let at = this.#length;
    let unit = 1;
    while (unit * 128 <= value) unit *= 128;
    bytes[at++] = Math.floor(value / unit);
    for (unit /= 128; unit >= 1; unit /= 128) bytes[at++] = (Math.floor(value / unit) % 128) | 128;
    bytes[at++] = tag;
    this.size += at - this.#length;
    this.#length = at;
  }

  rows(rows: Rows): void {
    this.#cut();
    this.#parts.push(rows);
    this.size += rows.bytes;
  }

  finish(): (Uint8Array | Rows)[] {
    this.#cut();
    return this.#parts.reverse();
  }

  #cut(): void {
    const bytes = this.#bytes;
    if (this.#length === 0) return;
    const out = new Uint8Array(this.#length);
    for (let i = 0; i < out.length; i++) out[i] = bytes[out.length - 1 - i] as number;
    this.#parts.push(out);
    this.#length = 0;
  }
}

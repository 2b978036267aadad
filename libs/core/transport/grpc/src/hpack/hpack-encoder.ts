/**
 * Encodes response header blocks (RFC 7541). The first response adds `content-type`, `grpc-status:
 * 0` and an empty `grpc-message` to the dynamic table. The headers and trailers of later successful
 * responses then take two bytes each.
 *
 * If the client lowers the table size, a size update is sent (section 4.2) and all fields become
 * literals. Blocks must be sent in the order in which they are encoded.
 */
import type { StatusCode } from '@conclave/base';

import { TABLE_BYTES_DEFAULT } from '../http2/frames.js';
import { CONTENT_TYPE, encodeStatusText } from '../messages/metadata.js';

/** Longer status messages are truncated, so that a block fits in one frame. */
const MESSAGE_BYTES_MAX = 8192;
/** An upper bound for a block, excluding the status message and the content type. */
const FIXED_BYTES = 96;

const STATUS_200 = 0x88;
const STATUS_NAME_INDEX = 8;
const CONTENT_TYPE_INDEX = 31;
const INDEXED = 0x80;
const INCREMENTAL_INDEXING = 0x40;
/** The index of the newest dynamic table entry. */
const NEWEST_INDEX = 62;

const GRPC_STATUS = 'grpc-status';
const GRPC_MESSAGE = 'grpc-message';

/** The entries of the dynamic table. */
const enum TableContents {
  Nothing,
  /** Only `content-type`. */
  ContentType,
  /** `grpc-message: ""`, `grpc-status: 0` and `content-type`, newest first. */
  All,
}

export function writeInteger(
  out: Uint8Array,
  at: number,
  bits: number,
  flags: number,
  value: number,
): number {
  const mask = (1 << bits) - 1;
  if (value < mask) {
    out[at] = flags | value;
    return at + 1;
  }
  out[at++] = flags | mask;
  let rest = value - mask;
  for (; rest >= 0x80; rest >>>= 7) out[at++] = (rest & 0x7f) | 0x80;
  out[at] = rest;
  return at + 1;
}

export function writeText(out: Uint8Array, at: number, text: string): number {
  let end = writeInteger(out, at, 7, 0, text.length);
  for (let i = 0; i < text.length; i++) out[end++] = text.charCodeAt(i);
  return end;
}

function writeField(
  out: Uint8Array,
  at: number,
  flags: number,
  name: string,
  value: string,
): number {
  out[at] = flags;
  return writeText(out, writeText(out, at + 1, name), value);
}

/** Encodes `grpc-message` within `MESSAGE_BYTES_MAX`, without splitting a percent escape. */
export function messageField(message: string): string {
  const text = encodeStatusText(
    message.length > MESSAGE_BYTES_MAX ? message.slice(0, MESSAGE_BYTES_MAX) : message,
  );
  if (text.length <= MESSAGE_BYTES_MAX) return text;
  let end = MESSAGE_BYTES_MAX;
  const percent = text.lastIndexOf('%', end - 1);
  if (percent > end - 3) end = percent;
  return text.slice(0, end);
}

/** The encoder of one connection. */
export class ResponseEncoder {
  #tableContents: TableContents = TableContents.Nothing;
  /** The client's table is smaller than the default, so nothing is indexed. */
  #isSmall = false;
  #tableBytes = TABLE_BYTES_DEFAULT;
  #isResized = false;

  /** Applies the client's SETTINGS_HEADER_TABLE_SIZE. */
  limitTable(bytes: number): void {
    if (bytes >= this.#tableBytes) return;
    this.#isSmall = true;
    this.#tableBytes = bytes;
    this.#isResized = true;
    this.#tableContents = TableContents.Nothing;
  }

  /** Returns an upper bound for the size of a block with these values. */
  blockBytesMax(contentType: string, message: string): number {
    return FIXED_BYTES + contentType.length + message.length;
  }

  /** Writes `:status: 200` and the content type. */
  writeHeaders(out: Uint8Array, from: number, contentType: string): number {
    let at = this.#begin(out, from);
    out[at++] = STATUS_200;
    if (contentType === CONTENT_TYPE && !this.#isSmall) {
      if (this.#tableContents !== TableContents.Nothing) {
        out[at] =
          INDEXED | (this.#tableContents === TableContents.All ? NEWEST_INDEX + 2 : NEWEST_INDEX);
        return at + 1;
      }
      this.#tableContents = TableContents.ContentType;
      at = writeInteger(out, at, 6, INCREMENTAL_INDEXING, CONTENT_TYPE_INDEX);
      return writeText(out, at, contentType);
    }
    return this.#writeContentType(out, at, contentType);
  }

  /** `message` must be the result of `messageField`. */
  writeTrailers(out: Uint8Array, from: number, code: StatusCode, message: string): number {
    let at = this.#begin(out, from);
    if (code === 0 && message.length === 0) {
      if (this.#tableContents === TableContents.All) {
        out[at] = INDEXED | (NEWEST_INDEX + 1);
        out[at + 1] = INDEXED | NEWEST_INDEX;
        return at + 2;
      }
      if (this.#tableContents === TableContents.ContentType) {
        this.#tableContents = TableContents.All;
        at = writeField(out, at, INCREMENTAL_INDEXING, GRPC_STATUS, '0');
        return writeField(out, at, INCREMENTAL_INDEXING, GRPC_MESSAGE, '');
      }
    }
    return this.#writeStatus(out, at, code, message);
  }

  /** Writes a Trailers-Only response. */
  writeTrailersOnly(
    out: Uint8Array,
    from: number,
    httpStatus: number,
    contentType: string,
    code: StatusCode,
    message: string,
  ): number {
    let at = this.#begin(out, from);
    if (httpStatus === 200) out[at++] = STATUS_200;
    else {
      at = writeInteger(out, at, 4, 0, STATUS_NAME_INDEX);
      at = writeText(out, at, String(httpStatus));
    }
    at = this.#writeContentType(out, at, contentType);
    return this.#writeStatus(out, at, code, message);
  }

  /** Writes the headers of a plain HTTP response. Names must be lowercase. */
  writeHttpHeaders(
    out: Uint8Array,
    from: number,
    status: number,
    fields: readonly (readonly [name: string, value: string])[],
  ): number {
    let at = writeInteger(out, this.#begin(out, from), 4, 0, STATUS_NAME_INDEX);
    at = writeText(out, at, String(status));
    for (const [name, value] of fields) at = writeField(out, at, 0, name, value);
    return at;
  }

  #begin(out: Uint8Array, at: number): number {
    if (!this.#isResized) return at;
    this.#isResized = false;
    return writeInteger(out, at, 5, 0x20, this.#tableBytes);
  }

  #writeContentType(out: Uint8Array, at: number, contentType: string): number {
    return writeText(out, writeInteger(out, at, 4, 0, CONTENT_TYPE_INDEX), contentType);
  }

  #writeStatus(out: Uint8Array, from: number, code: StatusCode, message: string): number {
    const at = writeField(out, from, 0, GRPC_STATUS, String(code));
    return writeField(out, at, 0, GRPC_MESSAGE, message);
  }
}

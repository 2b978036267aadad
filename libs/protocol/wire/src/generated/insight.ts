// Generated from libs/protocol/wire/proto by tools/codegen. Do not edit; run it again.
import { EMPTY_BYTES } from '@conclave/base';
import { allocate } from '../protobuf/allocate.js';
import type { Codec } from '../protobuf/codec.js';
import { type FieldNames, Reader } from '../protobuf/reader.js';
import { Sizes, checkEnd, sizeBigint, sizeBytes, sizeInt32, sizeNumber, sizePackedBigint, sizePackedInt32, sizePackedNumber, sizeString, sizeUint32, writeBigint, writeBytes, writeInt32, writeNumber, writePackedBigint, writePackedInt32, writePackedNumber, writeString, writeUint32 } from '../protobuf/writer.js';
import {
  mergeAlarmMember,
  mergeResponseHeader,
  mergeStatusResponse,
  newAlarmMember,
  newResponseHeader,
  newStatusResponse,
  sizeAlarmMember,
  sizeResponseHeader,
  sizeStatusResponse,
  type AlarmMember,
  type ResponseHeader,
  type StatusResponse,
  writeAlarmMember,
  writeResponseHeader,
  writeStatusResponse,
} from './rpc.js';

/** `conclave.ClusterEventType`. Unknown values are kept, hence any number. */
export const ClusterEventType = {
  STARTED: 0,
  STOPPED: 1,
  LEADER_ELECTED: 2,
  MEMBER_ADDED: 3,
  MEMBER_PROMOTED: 4,
  MEMBER_UPDATED: 5,
  MEMBER_REMOVED: 6,
} as const;
export type ClusterEventType = number;

/** `conclave.TreeRequest` */
export interface TreeRequest {
  prefix: Uint8Array;
  delimiter: string;
  revision: number;
  offset: number;
  from: Uint8Array;
  limit: number;
  glob: Uint8Array;
  early: boolean;
}

const TreeRequestFields: FieldNames = new Map([
  [1, 'Prefix'],
  [2, 'Delimiter'],
  [3, 'Revision'],
  [4, 'Offset'],
  [5, 'From'],
  [6, 'Limit'],
  [7, 'Glob'],
  [8, 'Early'],
]);

export function newTreeRequest(): TreeRequest {
  return {
    prefix: EMPTY_BYTES,
    delimiter: '',
    revision: 0,
    offset: 0,
    from: EMPTY_BYTES,
    limit: 0,
    glob: EMPTY_BYTES,
    early: false,
  };
}

export function sizeTreeRequest(m: TreeRequest): number {
  let n = 0;
  if (m.prefix.length !== 0) {
    n += 1 + sizeBytes(m.prefix);
  }
  if (m.delimiter !== '') {
    n += 1 + sizeString(m.delimiter);
  }
  if (m.revision !== 0) {
    n += 1 + sizeNumber(m.revision);
  }
  if (m.offset !== 0) {
    n += 1 + sizeNumber(m.offset);
  }
  if (m.from.length !== 0) {
    n += 1 + sizeBytes(m.from);
  }
  if (m.limit !== 0) {
    n += 1 + sizeUint32(m.limit);
  }
  if (m.glob.length !== 0) {
    n += 1 + sizeBytes(m.glob);
  }
  if (m.early) {
    n += 2;
  }
  return n;
}

export function writeTreeRequest(
  m: TreeRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.prefix.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.prefix, out, at);
  }
  if (m.delimiter !== '') {
    out[at++] = 18;
    at = writeString(m.delimiter, out, at);
  }
  if (m.revision !== 0) {
    out[at++] = 24;
    at = writeNumber(m.revision, out, at);
  }
  if (m.offset !== 0) {
    out[at++] = 32;
    at = writeNumber(m.offset, out, at);
  }
  if (m.from.length !== 0) {
    out[at++] = 42;
    at = writeBytes(m.from, out, at);
  }
  if (m.limit !== 0) {
    out[at++] = 48;
    at = writeUint32(m.limit, out, at);
  }
  if (m.glob.length !== 0) {
    out[at++] = 58;
    at = writeBytes(m.glob, out, at);
  }
  if (m.early) {
    out[at++] = 64;
    out[at++] = 1;
  }
  return at;
}

export function mergeTreeRequest(r: Reader, m: TreeRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.prefix = r.view();
        break;
      }
      case 18: {
        m.delimiter = r.string();
        break;
      }
      case 24: {
        m.revision = r.int64Number();
        break;
      }
      case 32: {
        m.offset = r.uint64Number();
        break;
      }
      case 42: {
        m.from = r.view();
        break;
      }
      case 48: {
        m.limit = r.uint32();
        break;
      }
      case 58: {
        m.glob = r.view();
        break;
      }
      case 64: {
        m.early = r.bool();
        break;
      }
      default:
        r.other(tag, 'TreeRequest', TreeRequestFields);
    }
  }
}

export const TreeRequest: Codec<TreeRequest> = {
  typeName: 'conclave.TreeRequest',
  create(fields) {
    const m = newTreeRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeTreeRequest(m);
  },
  write(m, out, at) {
    return writeTreeRequest(m, out, at);
  },
  encode(m) {
    const size = sizeTreeRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeTreeRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newTreeRequest();
    mergeTreeRequest(r, m);
    return m;
  },
};

/** `conclave.TreeRow` */
export interface TreeRow {
  name: Uint8Array;
  keys: number;
  modRevision: number;
  createRevision: number;
  version: number;
}

const TreeRowFields: FieldNames = new Map([
  [1, 'Name'],
  [2, 'Keys'],
  [3, 'ModRevision'],
  [4, 'CreateRevision'],
  [5, 'Version'],
]);

export function newTreeRow(): TreeRow {
  return {
    name: EMPTY_BYTES,
    keys: 0,
    modRevision: 0,
    createRevision: 0,
    version: 0,
  };
}

export function sizeTreeRow(m: TreeRow): number {
  let n = 0;
  if (m.name.length !== 0) {
    n += 1 + sizeBytes(m.name);
  }
  if (m.keys !== 0) {
    n += 1 + sizeNumber(m.keys);
  }
  if (m.modRevision !== 0) {
    n += 1 + sizeNumber(m.modRevision);
  }
  if (m.createRevision !== 0) {
    n += 1 + sizeNumber(m.createRevision);
  }
  if (m.version !== 0) {
    n += 1 + sizeNumber(m.version);
  }
  return n;
}

export function writeTreeRow(
  m: TreeRow,
  out: Uint8Array,
  at: number,
): number {
  if (m.name.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.name, out, at);
  }
  if (m.keys !== 0) {
    out[at++] = 16;
    at = writeNumber(m.keys, out, at);
  }
  if (m.modRevision !== 0) {
    out[at++] = 24;
    at = writeNumber(m.modRevision, out, at);
  }
  if (m.createRevision !== 0) {
    out[at++] = 32;
    at = writeNumber(m.createRevision, out, at);
  }
  if (m.version !== 0) {
    out[at++] = 40;
    at = writeNumber(m.version, out, at);
  }
  return at;
}

export function mergeTreeRow(r: Reader, m: TreeRow): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.name = r.view();
        break;
      }
      case 16: {
        m.keys = r.uint64Number();
        break;
      }
      case 24: {
        m.modRevision = r.int64Number();
        break;
      }
      case 32: {
        m.createRevision = r.int64Number();
        break;
      }
      case 40: {
        m.version = r.int64Number();
        break;
      }
      default:
        r.other(tag, 'TreeRow', TreeRowFields);
    }
  }
}

export const TreeRow: Codec<TreeRow> = {
  typeName: 'conclave.TreeRow',
  create(fields) {
    const m = newTreeRow();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeTreeRow(m);
  },
  write(m, out, at) {
    return writeTreeRow(m, out, at);
  },
  encode(m) {
    const size = sizeTreeRow(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeTreeRow(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newTreeRow();
    mergeTreeRow(r, m);
    return m;
  },
};

/** `conclave.TreeResponse` */
export interface TreeResponse {
  header: ResponseHeader | null;
  revision: number;
  rows: TreeRow[];
  offset: number;
  rowCount: number;
  keyCount: number;
  hidesSome: boolean;
  counting: boolean;
}

const TreeResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'Revision'],
  [3, 'Rows'],
  [4, 'Offset'],
  [5, 'RowCount'],
  [6, 'KeyCount'],
  [7, 'HidesSome'],
  [8, 'Counting'],
]);

export function newTreeResponse(): TreeResponse {
  return {
    header: null,
    revision: 0,
    rows: [],
    offset: 0,
    rowCount: 0,
    keyCount: 0,
    hidesSome: false,
    counting: false,
  };
}

export function sizeTreeResponse(m: TreeResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.revision !== 0) {
    n += 1 + sizeNumber(m.revision);
  }
  for (let i = 0, rows = m.rows; i < rows.length; i++) {
    const size = sizeTreeRow(rows[i] as TreeRow);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.offset !== 0) {
    n += 1 + sizeNumber(m.offset);
  }
  if (m.rowCount !== 0) {
    n += 1 + sizeNumber(m.rowCount);
  }
  if (m.keyCount !== 0) {
    n += 1 + sizeNumber(m.keyCount);
  }
  if (m.hidesSome) {
    n += 2;
  }
  if (m.counting) {
    n += 2;
  }
  return n;
}

export function writeTreeResponse(
  m: TreeResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  if (m.revision !== 0) {
    out[at++] = 16;
    at = writeNumber(m.revision, out, at);
  }
  for (let i = 0, rows = m.rows; i < rows.length; i++) {
    out[at++] = 26;
    at = writeUint32(sizes.next(), out, at);
    at = writeTreeRow(rows[i] as TreeRow, out, at);
  }
  if (m.offset !== 0) {
    out[at++] = 32;
    at = writeNumber(m.offset, out, at);
  }
  if (m.rowCount !== 0) {
    out[at++] = 40;
    at = writeNumber(m.rowCount, out, at);
  }
  if (m.keyCount !== 0) {
    out[at++] = 48;
    at = writeNumber(m.keyCount, out, at);
  }
  if (m.hidesSome) {
    out[at++] = 56;
    out[at++] = 1;
  }
  if (m.counting) {
    out[at++] = 64;
    out[at++] = 1;
  }
  return at;
}

export function mergeTreeResponse(r: Reader, m: TreeResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = (m.header ??= newResponseHeader());
        const outer = r.enter();
        mergeResponseHeader(r, v);
        r.leave(outer);
        break;
      }
      case 16: {
        m.revision = r.int64Number();
        break;
      }
      case 26: {
        const v = newTreeRow();
        const outer = r.enter();
        mergeTreeRow(r, v);
        r.leave(outer);
        m.rows.push(v);
        break;
      }
      case 32: {
        m.offset = r.uint64Number();
        break;
      }
      case 40: {
        m.rowCount = r.uint64Number();
        break;
      }
      case 48: {
        m.keyCount = r.uint64Number();
        break;
      }
      case 56: {
        m.hidesSome = r.bool();
        break;
      }
      case 64: {
        m.counting = r.bool();
        break;
      }
      default:
        r.other(tag, 'TreeResponse', TreeResponseFields);
    }
  }
}

export const TreeResponse: Codec<TreeResponse> = {
  typeName: 'conclave.TreeResponse',
  create(fields) {
    const m = newTreeResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeTreeResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeTreeResponse(m, sizes);
    return writeTreeResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeTreeResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeTreeResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newTreeResponse();
    mergeTreeResponse(r, m);
    return m;
  },
};

/** `conclave.AuthorsRequest` */
export interface AuthorsRequest {
  key: Uint8Array;
  revisions: number[];
  maxRevision: number;
  limit: number;
}

const AuthorsRequestFields: FieldNames = new Map([
  [1, 'Key'],
  [2, 'Revisions'],
  [3, 'MaxRevision'],
  [4, 'Limit'],
]);

export function newAuthorsRequest(): AuthorsRequest {
  return {
    key: EMPTY_BYTES,
    revisions: [],
    maxRevision: 0,
    limit: 0,
  };
}

export function sizeAuthorsRequest(m: AuthorsRequest): number {
  let n = 0;
  if (m.key.length !== 0) {
    n += 1 + sizeBytes(m.key);
  }
  if (m.revisions.length !== 0) {
    const size = sizePackedNumber(m.revisions);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.maxRevision !== 0) {
    n += 1 + sizeNumber(m.maxRevision);
  }
  if (m.limit !== 0) {
    n += 1 + sizeUint32(m.limit);
  }
  return n;
}

export function writeAuthorsRequest(
  m: AuthorsRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.key.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.key, out, at);
  }
  if (m.revisions.length !== 0) {
    out[at++] = 18;
    at = writePackedNumber(m.revisions, out, at);
  }
  if (m.maxRevision !== 0) {
    out[at++] = 24;
    at = writeNumber(m.maxRevision, out, at);
  }
  if (m.limit !== 0) {
    out[at++] = 32;
    at = writeUint32(m.limit, out, at);
  }
  return at;
}

export function mergeAuthorsRequest(r: Reader, m: AuthorsRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.key = r.view();
        break;
      }
      case 16: {
        m.revisions.push(r.int64Number());
        break;
      }
      case 18: {
        const outer = r.enter();
        while (r.pos < r.end) m.revisions.push(r.int64Number());
        r.leave(outer);
        break;
      }
      case 24: {
        m.maxRevision = r.int64Number();
        break;
      }
      case 32: {
        m.limit = r.uint32();
        break;
      }
      default:
        r.other(tag, 'AuthorsRequest', AuthorsRequestFields);
    }
  }
}

export const AuthorsRequest: Codec<AuthorsRequest> = {
  typeName: 'conclave.AuthorsRequest',
  create(fields) {
    const m = newAuthorsRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeAuthorsRequest(m);
  },
  write(m, out, at) {
    return writeAuthorsRequest(m, out, at);
  },
  encode(m) {
    const size = sizeAuthorsRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeAuthorsRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newAuthorsRequest();
    mergeAuthorsRequest(r, m);
    return m;
  },
};

/** `conclave.Author` */
export interface Author {
  revision: number;
  timeMs: number;
  user: string;
  address: string;
  method: string;
  gateway: string;
  deleted: boolean;
  version: number;
}

const AuthorFields: FieldNames = new Map([
  [1, 'Revision'],
  [2, 'TimeMs'],
  [3, 'User'],
  [4, 'Address'],
  [5, 'Method'],
  [6, 'Gateway'],
  [7, 'Deleted'],
  [8, 'Version'],
]);

export function newAuthor(): Author {
  return {
    revision: 0,
    timeMs: 0,
    user: '',
    address: '',
    method: '',
    gateway: '',
    deleted: false,
    version: 0,
  };
}

export function sizeAuthor(m: Author): number {
  let n = 0;
  if (m.revision !== 0) {
    n += 1 + sizeNumber(m.revision);
  }
  if (m.timeMs !== 0) {
    n += 1 + sizeNumber(m.timeMs);
  }
  if (m.user !== '') {
    n += 1 + sizeString(m.user);
  }
  if (m.address !== '') {
    n += 1 + sizeString(m.address);
  }
  if (m.method !== '') {
    n += 1 + sizeString(m.method);
  }
  if (m.gateway !== '') {
    n += 1 + sizeString(m.gateway);
  }
  if (m.deleted) {
    n += 2;
  }
  if (m.version !== 0) {
    n += 1 + sizeNumber(m.version);
  }
  return n;
}

export function writeAuthor(
  m: Author,
  out: Uint8Array,
  at: number,
): number {
  if (m.revision !== 0) {
    out[at++] = 8;
    at = writeNumber(m.revision, out, at);
  }
  if (m.timeMs !== 0) {
    out[at++] = 16;
    at = writeNumber(m.timeMs, out, at);
  }
  if (m.user !== '') {
    out[at++] = 26;
    at = writeString(m.user, out, at);
  }
  if (m.address !== '') {
    out[at++] = 34;
    at = writeString(m.address, out, at);
  }
  if (m.method !== '') {
    out[at++] = 42;
    at = writeString(m.method, out, at);
  }
  if (m.gateway !== '') {
    out[at++] = 50;
    at = writeString(m.gateway, out, at);
  }
  if (m.deleted) {
    out[at++] = 56;
    out[at++] = 1;
  }
  if (m.version !== 0) {
    out[at++] = 64;
    at = writeNumber(m.version, out, at);
  }
  return at;
}

export function mergeAuthor(r: Reader, m: Author): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.revision = r.int64Number();
        break;
      }
      case 16: {
        m.timeMs = r.int64Number();
        break;
      }
      case 26: {
        m.user = r.string();
        break;
      }
      case 34: {
        m.address = r.string();
        break;
      }
      case 42: {
        m.method = r.string();
        break;
      }
      case 50: {
        m.gateway = r.string();
        break;
      }
      case 56: {
        m.deleted = r.bool();
        break;
      }
      case 64: {
        m.version = r.int64Number();
        break;
      }
      default:
        r.other(tag, 'Author', AuthorFields);
    }
  }
}

export const Author: Codec<Author> = {
  typeName: 'conclave.Author',
  create(fields) {
    const m = newAuthor();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeAuthor(m);
  },
  write(m, out, at) {
    return writeAuthor(m, out, at);
  },
  encode(m) {
    const size = sizeAuthor(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeAuthor(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newAuthor();
    mergeAuthor(r, m);
    return m;
  },
};

/** `conclave.AuthorsResponse` */
export interface AuthorsResponse {
  header: ResponseHeader | null;
  authors: Author[];
  sinceMs: number;
  more: boolean;
  compactRevision: number;
  partial: boolean;
}

const AuthorsResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'Authors'],
  [3, 'SinceMs'],
  [4, 'More'],
  [5, 'CompactRevision'],
  [6, 'Partial'],
]);

export function newAuthorsResponse(): AuthorsResponse {
  return {
    header: null,
    authors: [],
    sinceMs: 0,
    more: false,
    compactRevision: 0,
    partial: false,
  };
}

export function sizeAuthorsResponse(m: AuthorsResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  for (let i = 0, authors = m.authors; i < authors.length; i++) {
    const size = sizeAuthor(authors[i] as Author);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.sinceMs !== 0) {
    n += 1 + sizeNumber(m.sinceMs);
  }
  if (m.more) {
    n += 2;
  }
  if (m.compactRevision !== 0) {
    n += 1 + sizeNumber(m.compactRevision);
  }
  if (m.partial) {
    n += 2;
  }
  return n;
}

export function writeAuthorsResponse(
  m: AuthorsResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  for (let i = 0, authors = m.authors; i < authors.length; i++) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeAuthor(authors[i] as Author, out, at);
  }
  if (m.sinceMs !== 0) {
    out[at++] = 24;
    at = writeNumber(m.sinceMs, out, at);
  }
  if (m.more) {
    out[at++] = 32;
    out[at++] = 1;
  }
  if (m.compactRevision !== 0) {
    out[at++] = 40;
    at = writeNumber(m.compactRevision, out, at);
  }
  if (m.partial) {
    out[at++] = 48;
    out[at++] = 1;
  }
  return at;
}

export function mergeAuthorsResponse(r: Reader, m: AuthorsResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = (m.header ??= newResponseHeader());
        const outer = r.enter();
        mergeResponseHeader(r, v);
        r.leave(outer);
        break;
      }
      case 18: {
        const v = newAuthor();
        const outer = r.enter();
        mergeAuthor(r, v);
        r.leave(outer);
        m.authors.push(v);
        break;
      }
      case 24: {
        m.sinceMs = r.int64Number();
        break;
      }
      case 32: {
        m.more = r.bool();
        break;
      }
      case 40: {
        m.compactRevision = r.int64Number();
        break;
      }
      case 48: {
        m.partial = r.bool();
        break;
      }
      default:
        r.other(tag, 'AuthorsResponse', AuthorsResponseFields);
    }
  }
}

export const AuthorsResponse: Codec<AuthorsResponse> = {
  typeName: 'conclave.AuthorsResponse',
  create(fields) {
    const m = newAuthorsResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeAuthorsResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeAuthorsResponse(m, sizes);
    return writeAuthorsResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeAuthorsResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeAuthorsResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newAuthorsResponse();
    mergeAuthorsResponse(r, m);
    return m;
  },
};

/** `conclave.ChangesRequest` */
export interface ChangesRequest {
  prefix: Uint8Array;
  fromRevision: number;
  toRevision: number;
  from: Uint8Array;
  limit: number;
}

const ChangesRequestFields: FieldNames = new Map([
  [1, 'Prefix'],
  [2, 'FromRevision'],
  [3, 'ToRevision'],
  [4, 'From'],
  [5, 'Limit'],
]);

export function newChangesRequest(): ChangesRequest {
  return {
    prefix: EMPTY_BYTES,
    fromRevision: 0,
    toRevision: 0,
    from: EMPTY_BYTES,
    limit: 0,
  };
}

export function sizeChangesRequest(m: ChangesRequest): number {
  let n = 0;
  if (m.prefix.length !== 0) {
    n += 1 + sizeBytes(m.prefix);
  }
  if (m.fromRevision !== 0) {
    n += 1 + sizeNumber(m.fromRevision);
  }
  if (m.toRevision !== 0) {
    n += 1 + sizeNumber(m.toRevision);
  }
  if (m.from.length !== 0) {
    n += 1 + sizeBytes(m.from);
  }
  if (m.limit !== 0) {
    n += 1 + sizeUint32(m.limit);
  }
  return n;
}

export function writeChangesRequest(
  m: ChangesRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.prefix.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.prefix, out, at);
  }
  if (m.fromRevision !== 0) {
    out[at++] = 16;
    at = writeNumber(m.fromRevision, out, at);
  }
  if (m.toRevision !== 0) {
    out[at++] = 24;
    at = writeNumber(m.toRevision, out, at);
  }
  if (m.from.length !== 0) {
    out[at++] = 34;
    at = writeBytes(m.from, out, at);
  }
  if (m.limit !== 0) {
    out[at++] = 40;
    at = writeUint32(m.limit, out, at);
  }
  return at;
}

export function mergeChangesRequest(r: Reader, m: ChangesRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.prefix = r.view();
        break;
      }
      case 16: {
        m.fromRevision = r.int64Number();
        break;
      }
      case 24: {
        m.toRevision = r.int64Number();
        break;
      }
      case 34: {
        m.from = r.view();
        break;
      }
      case 40: {
        m.limit = r.uint32();
        break;
      }
      default:
        r.other(tag, 'ChangesRequest', ChangesRequestFields);
    }
  }
}

export const ChangesRequest: Codec<ChangesRequest> = {
  typeName: 'conclave.ChangesRequest',
  create(fields) {
    const m = newChangesRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeChangesRequest(m);
  },
  write(m, out, at) {
    return writeChangesRequest(m, out, at);
  },
  encode(m) {
    const size = sizeChangesRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeChangesRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newChangesRequest();
    mergeChangesRequest(r, m);
    return m;
  },
};

/** `conclave.KeyChange` */
export interface KeyChange {
  key: Uint8Array;
  fromRevision: number;
  toRevision: number;
  recreated: boolean;
}

const KeyChangeFields: FieldNames = new Map([
  [1, 'Key'],
  [2, 'FromRevision'],
  [3, 'ToRevision'],
  [4, 'Recreated'],
]);

export function newKeyChange(): KeyChange {
  return {
    key: EMPTY_BYTES,
    fromRevision: 0,
    toRevision: 0,
    recreated: false,
  };
}

export function sizeKeyChange(m: KeyChange): number {
  let n = 0;
  if (m.key.length !== 0) {
    n += 1 + sizeBytes(m.key);
  }
  if (m.fromRevision !== 0) {
    n += 1 + sizeNumber(m.fromRevision);
  }
  if (m.toRevision !== 0) {
    n += 1 + sizeNumber(m.toRevision);
  }
  if (m.recreated) {
    n += 2;
  }
  return n;
}

export function writeKeyChange(
  m: KeyChange,
  out: Uint8Array,
  at: number,
): number {
  if (m.key.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.key, out, at);
  }
  if (m.fromRevision !== 0) {
    out[at++] = 16;
    at = writeNumber(m.fromRevision, out, at);
  }
  if (m.toRevision !== 0) {
    out[at++] = 24;
    at = writeNumber(m.toRevision, out, at);
  }
  if (m.recreated) {
    out[at++] = 32;
    out[at++] = 1;
  }
  return at;
}

export function mergeKeyChange(r: Reader, m: KeyChange): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.key = r.view();
        break;
      }
      case 16: {
        m.fromRevision = r.int64Number();
        break;
      }
      case 24: {
        m.toRevision = r.int64Number();
        break;
      }
      case 32: {
        m.recreated = r.bool();
        break;
      }
      default:
        r.other(tag, 'KeyChange', KeyChangeFields);
    }
  }
}

export const KeyChange: Codec<KeyChange> = {
  typeName: 'conclave.KeyChange',
  create(fields) {
    const m = newKeyChange();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeKeyChange(m);
  },
  write(m, out, at) {
    return writeKeyChange(m, out, at);
  },
  encode(m) {
    const size = sizeKeyChange(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeKeyChange(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newKeyChange();
    mergeKeyChange(r, m);
    return m;
  },
};

/** `conclave.ChangesResponse` */
export interface ChangesResponse {
  header: ResponseHeader | null;
  changes: KeyChange[];
  next: Uint8Array;
  toRevision: number;
  hidesSome: boolean;
}

const ChangesResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'Changes'],
  [3, 'Next'],
  [4, 'ToRevision'],
  [5, 'HidesSome'],
]);

export function newChangesResponse(): ChangesResponse {
  return {
    header: null,
    changes: [],
    next: EMPTY_BYTES,
    toRevision: 0,
    hidesSome: false,
  };
}

export function sizeChangesResponse(m: ChangesResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  for (let i = 0, changes = m.changes; i < changes.length; i++) {
    const size = sizeKeyChange(changes[i] as KeyChange);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.next.length !== 0) {
    n += 1 + sizeBytes(m.next);
  }
  if (m.toRevision !== 0) {
    n += 1 + sizeNumber(m.toRevision);
  }
  if (m.hidesSome) {
    n += 2;
  }
  return n;
}

export function writeChangesResponse(
  m: ChangesResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  for (let i = 0, changes = m.changes; i < changes.length; i++) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeKeyChange(changes[i] as KeyChange, out, at);
  }
  if (m.next.length !== 0) {
    out[at++] = 26;
    at = writeBytes(m.next, out, at);
  }
  if (m.toRevision !== 0) {
    out[at++] = 32;
    at = writeNumber(m.toRevision, out, at);
  }
  if (m.hidesSome) {
    out[at++] = 40;
    out[at++] = 1;
  }
  return at;
}

export function mergeChangesResponse(r: Reader, m: ChangesResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = (m.header ??= newResponseHeader());
        const outer = r.enter();
        mergeResponseHeader(r, v);
        r.leave(outer);
        break;
      }
      case 18: {
        const v = newKeyChange();
        const outer = r.enter();
        mergeKeyChange(r, v);
        r.leave(outer);
        m.changes.push(v);
        break;
      }
      case 26: {
        m.next = r.view();
        break;
      }
      case 32: {
        m.toRevision = r.int64Number();
        break;
      }
      case 40: {
        m.hidesSome = r.bool();
        break;
      }
      default:
        r.other(tag, 'ChangesResponse', ChangesResponseFields);
    }
  }
}

export const ChangesResponse: Codec<ChangesResponse> = {
  typeName: 'conclave.ChangesResponse',
  create(fields) {
    const m = newChangesResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeChangesResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeChangesResponse(m, sizes);
    return writeChangesResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeChangesResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeChangesResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newChangesResponse();
    mergeChangesResponse(r, m);
    return m;
  },
};

/** `conclave.MomentsRequest` */
export interface MomentsRequest {
  minRevision: number;
  maxRevision: number;
  limit: number;
}

const MomentsRequestFields: FieldNames = new Map([
  [1, 'MinRevision'],
  [2, 'MaxRevision'],
  [3, 'Limit'],
]);

export function newMomentsRequest(): MomentsRequest {
  return {
    minRevision: 0,
    maxRevision: 0,
    limit: 0,
  };
}

export function sizeMomentsRequest(m: MomentsRequest): number {
  let n = 0;
  if (m.minRevision !== 0) {
    n += 1 + sizeNumber(m.minRevision);
  }
  if (m.maxRevision !== 0) {
    n += 1 + sizeNumber(m.maxRevision);
  }
  if (m.limit !== 0) {
    n += 1 + sizeUint32(m.limit);
  }
  return n;
}

export function writeMomentsRequest(
  m: MomentsRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.minRevision !== 0) {
    out[at++] = 8;
    at = writeNumber(m.minRevision, out, at);
  }
  if (m.maxRevision !== 0) {
    out[at++] = 16;
    at = writeNumber(m.maxRevision, out, at);
  }
  if (m.limit !== 0) {
    out[at++] = 24;
    at = writeUint32(m.limit, out, at);
  }
  return at;
}

export function mergeMomentsRequest(r: Reader, m: MomentsRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.minRevision = r.int64Number();
        break;
      }
      case 16: {
        m.maxRevision = r.int64Number();
        break;
      }
      case 24: {
        m.limit = r.uint32();
        break;
      }
      default:
        r.other(tag, 'MomentsRequest', MomentsRequestFields);
    }
  }
}

export const MomentsRequest: Codec<MomentsRequest> = {
  typeName: 'conclave.MomentsRequest',
  create(fields) {
    const m = newMomentsRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeMomentsRequest(m);
  },
  write(m, out, at) {
    return writeMomentsRequest(m, out, at);
  },
  encode(m) {
    const size = sizeMomentsRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeMomentsRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newMomentsRequest();
    mergeMomentsRequest(r, m);
    return m;
  },
};

/** `conclave.Moment` */
export interface Moment {
  revision: number;
  timeMs: number;
}

const MomentFields: FieldNames = new Map([
  [1, 'Revision'],
  [2, 'TimeMs'],
]);

export function newMoment(): Moment {
  return {
    revision: 0,
    timeMs: 0,
  };
}

export function sizeMoment(m: Moment): number {
  let n = 0;
  if (m.revision !== 0) {
    n += 1 + sizeNumber(m.revision);
  }
  if (m.timeMs !== 0) {
    n += 1 + sizeNumber(m.timeMs);
  }
  return n;
}

export function writeMoment(
  m: Moment,
  out: Uint8Array,
  at: number,
): number {
  if (m.revision !== 0) {
    out[at++] = 8;
    at = writeNumber(m.revision, out, at);
  }
  if (m.timeMs !== 0) {
    out[at++] = 16;
    at = writeNumber(m.timeMs, out, at);
  }
  return at;
}

export function mergeMoment(r: Reader, m: Moment): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.revision = r.int64Number();
        break;
      }
      case 16: {
        m.timeMs = r.int64Number();
        break;
      }
      default:
        r.other(tag, 'Moment', MomentFields);
    }
  }
}

export const Moment: Codec<Moment> = {
  typeName: 'conclave.Moment',
  create(fields) {
    const m = newMoment();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeMoment(m);
  },
  write(m, out, at) {
    return writeMoment(m, out, at);
  },
  encode(m) {
    const size = sizeMoment(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeMoment(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newMoment();
    mergeMoment(r, m);
    return m;
  },
};

/** `conclave.MomentsResponse` */
export interface MomentsResponse {
  header: ResponseHeader | null;
  moments: Moment[];
  compactRevision: number;
}

const MomentsResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'Moments'],
  [3, 'CompactRevision'],
]);

export function newMomentsResponse(): MomentsResponse {
  return {
    header: null,
    moments: [],
    compactRevision: 0,
  };
}

export function sizeMomentsResponse(m: MomentsResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  for (let i = 0, moments = m.moments; i < moments.length; i++) {
    const size = sizeMoment(moments[i] as Moment);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.compactRevision !== 0) {
    n += 1 + sizeNumber(m.compactRevision);
  }
  return n;
}

export function writeMomentsResponse(
  m: MomentsResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  for (let i = 0, moments = m.moments; i < moments.length; i++) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeMoment(moments[i] as Moment, out, at);
  }
  if (m.compactRevision !== 0) {
    out[at++] = 24;
    at = writeNumber(m.compactRevision, out, at);
  }
  return at;
}

export function mergeMomentsResponse(r: Reader, m: MomentsResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = (m.header ??= newResponseHeader());
        const outer = r.enter();
        mergeResponseHeader(r, v);
        r.leave(outer);
        break;
      }
      case 18: {
        const v = newMoment();
        const outer = r.enter();
        mergeMoment(r, v);
        r.leave(outer);
        m.moments.push(v);
        break;
      }
      case 24: {
        m.compactRevision = r.int64Number();
        break;
      }
      default:
        r.other(tag, 'MomentsResponse', MomentsResponseFields);
    }
  }
}

export const MomentsResponse: Codec<MomentsResponse> = {
  typeName: 'conclave.MomentsResponse',
  create(fields) {
    const m = newMomentsResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeMomentsResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeMomentsResponse(m, sizes);
    return writeMomentsResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeMomentsResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeMomentsResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newMomentsResponse();
    mergeMomentsResponse(r, m);
    return m;
  },
};

/** `conclave.ReportRequest` */
export interface ReportRequest {
  memberID: bigint;
  metrics: string[];
  loadSinceMs: number;
}

const ReportRequestFields: FieldNames = new Map([
  [1, 'Member_ID'],
  [2, 'Metrics'],
  [3, 'LoadSinceMs'],
]);

export function newReportRequest(): ReportRequest {
  return {
    memberID: 0n,
    metrics: [],
    loadSinceMs: 0,
  };
}

export function sizeReportRequest(m: ReportRequest): number {
  let n = 0;
  if (m.memberID !== 0n) {
    n += 1 + sizeBigint(m.memberID);
  }
  for (let i = 0, metrics = m.metrics; i < metrics.length; i++) {
    n += 1 + sizeString(metrics[i] as string);
  }
  if (m.loadSinceMs !== 0) {
    n += 1 + sizeNumber(m.loadSinceMs);
  }
  return n;
}

export function writeReportRequest(
  m: ReportRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.memberID !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.memberID, out, at);
  }
  for (let i = 0, metrics = m.metrics; i < metrics.length; i++) {
    out[at++] = 18;
    at = writeString(metrics[i] as string, out, at);
  }
  if (m.loadSinceMs !== 0) {
    out[at++] = 24;
    at = writeNumber(m.loadSinceMs, out, at);
  }
  return at;
}

export function mergeReportRequest(r: Reader, m: ReportRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.memberID = r.uint64();
        break;
      }
      case 18: {
        m.metrics.push(r.string());
        break;
      }
      case 24: {
        m.loadSinceMs = r.int64Number();
        break;
      }
      default:
        r.other(tag, 'ReportRequest', ReportRequestFields);
    }
  }
}

export const ReportRequest: Codec<ReportRequest> = {
  typeName: 'conclave.ReportRequest',
  create(fields) {
    const m = newReportRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeReportRequest(m);
  },
  write(m, out, at) {
    return writeReportRequest(m, out, at);
  },
  encode(m) {
    const size = sizeReportRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeReportRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newReportRequest();
    mergeReportRequest(r, m);
    return m;
  },
};

/** `conclave.LoadSample` */
export interface LoadSample {
  timeMs: number;
  durationMs: number;
  reads: number[];
  writes: number[];
  syncs: number[];
}

const LoadSampleFields: FieldNames = new Map([
  [1, 'TimeMs'],
  [2, 'DurationMs'],
  [3, 'Reads'],
  [4, 'Writes'],
  [5, 'Syncs'],
]);

export function newLoadSample(): LoadSample {
  return {
    timeMs: 0,
    durationMs: 0,
    reads: [],
    writes: [],
    syncs: [],
  };
}

export function sizeLoadSample(m: LoadSample): number {
  let n = 0;
  if (m.timeMs !== 0) {
    n += 1 + sizeNumber(m.timeMs);
  }
  if (m.durationMs !== 0) {
    n += 1 + sizeUint32(m.durationMs);
  }
  if (m.reads.length !== 0) {
    const size = sizePackedInt32(m.reads);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.writes.length !== 0) {
    const size = sizePackedInt32(m.writes);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.syncs.length !== 0) {
    const size = sizePackedInt32(m.syncs);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeLoadSample(
  m: LoadSample,
  out: Uint8Array,
  at: number,
): number {
  if (m.timeMs !== 0) {
    out[at++] = 8;
    at = writeNumber(m.timeMs, out, at);
  }
  if (m.durationMs !== 0) {
    out[at++] = 16;
    at = writeUint32(m.durationMs, out, at);
  }
  if (m.reads.length !== 0) {
    out[at++] = 26;
    at = writePackedInt32(m.reads, out, at);
  }
  if (m.writes.length !== 0) {
    out[at++] = 34;
    at = writePackedInt32(m.writes, out, at);
  }
  if (m.syncs.length !== 0) {
    out[at++] = 42;
    at = writePackedInt32(m.syncs, out, at);
  }
  return at;
}

export function mergeLoadSample(r: Reader, m: LoadSample): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.timeMs = r.int64Number();
        break;
      }
      case 16: {
        m.durationMs = r.uint32();
        break;
      }
      case 24: {
        m.reads.push(r.int32());
        break;
      }
      case 26: {
        const outer = r.enter();
        while (r.pos < r.end) m.reads.push(r.int32());
        r.leave(outer);
        break;
      }
      case 32: {
        m.writes.push(r.int32());
        break;
      }
      case 34: {
        const outer = r.enter();
        while (r.pos < r.end) m.writes.push(r.int32());
        r.leave(outer);
        break;
      }
      case 40: {
        m.syncs.push(r.int32());
        break;
      }
      case 42: {
        const outer = r.enter();
        while (r.pos < r.end) m.syncs.push(r.int32());
        r.leave(outer);
        break;
      }
      default:
        r.other(tag, 'LoadSample', LoadSampleFields);
    }
  }
}

export const LoadSample: Codec<LoadSample> = {
  typeName: 'conclave.LoadSample',
  create(fields) {
    const m = newLoadSample();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeLoadSample(m);
  },
  write(m, out, at) {
    return writeLoadSample(m, out, at);
  },
  encode(m) {
    const size = sizeLoadSample(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeLoadSample(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newLoadSample();
    mergeLoadSample(r, m);
    return m;
  },
};

/** `conclave.LoadHistory` */
export interface LoadHistory {
  intervalMs: number;
  startMs: number;
  endMs: number;
  requestBoundsUs: number[];
  syncBoundsUs: number[];
  samples: LoadSample[];
}

const LoadHistoryFields: FieldNames = new Map([
  [1, 'IntervalMs'],
  [2, 'StartMs'],
  [3, 'EndMs'],
  [4, 'RequestBoundsUs'],
  [5, 'SyncBoundsUs'],
  [6, 'Samples'],
]);

export function newLoadHistory(): LoadHistory {
  return {
    intervalMs: 0,
    startMs: 0,
    endMs: 0,
    requestBoundsUs: [],
    syncBoundsUs: [],
    samples: [],
  };
}

export function sizeLoadHistory(m: LoadHistory, sizes: Sizes): number {
  let n = 0;
  if (m.intervalMs !== 0) {
    n += 1 + sizeUint32(m.intervalMs);
  }
  if (m.startMs !== 0) {
    n += 1 + sizeNumber(m.startMs);
  }
  if (m.endMs !== 0) {
    n += 1 + sizeNumber(m.endMs);
  }
  if (m.requestBoundsUs.length !== 0) {
    const size = sizePackedInt32(m.requestBoundsUs);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.syncBoundsUs.length !== 0) {
    const size = sizePackedInt32(m.syncBoundsUs);
    n += 1 + sizeUint32(size) + size;
  }
  for (let i = 0, samples = m.samples; i < samples.length; i++) {
    const size = sizeLoadSample(samples[i] as LoadSample);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeLoadHistory(
  m: LoadHistory,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.intervalMs !== 0) {
    out[at++] = 8;
    at = writeUint32(m.intervalMs, out, at);
  }
  if (m.startMs !== 0) {
    out[at++] = 16;
    at = writeNumber(m.startMs, out, at);
  }
  if (m.endMs !== 0) {
    out[at++] = 24;
    at = writeNumber(m.endMs, out, at);
  }
  if (m.requestBoundsUs.length !== 0) {
    out[at++] = 34;
    at = writePackedInt32(m.requestBoundsUs, out, at);
  }
  if (m.syncBoundsUs.length !== 0) {
    out[at++] = 42;
    at = writePackedInt32(m.syncBoundsUs, out, at);
  }
  for (let i = 0, samples = m.samples; i < samples.length; i++) {
    out[at++] = 50;
    at = writeUint32(sizes.next(), out, at);
    at = writeLoadSample(samples[i] as LoadSample, out, at);
  }
  return at;
}

export function mergeLoadHistory(r: Reader, m: LoadHistory): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.intervalMs = r.uint32();
        break;
      }
      case 16: {
        m.startMs = r.int64Number();
        break;
      }
      case 24: {
        m.endMs = r.int64Number();
        break;
      }
      case 32: {
        m.requestBoundsUs.push(r.int32());
        break;
      }
      case 34: {
        const outer = r.enter();
        while (r.pos < r.end) m.requestBoundsUs.push(r.int32());
        r.leave(outer);
        break;
      }
      case 40: {
        m.syncBoundsUs.push(r.int32());
        break;
      }
      case 42: {
        const outer = r.enter();
        while (r.pos < r.end) m.syncBoundsUs.push(r.int32());
        r.leave(outer);
        break;
      }
      case 50: {
        const v = newLoadSample();
        const outer = r.enter();
        mergeLoadSample(r, v);
        r.leave(outer);
        m.samples.push(v);
        break;
      }
      default:
        r.other(tag, 'LoadHistory', LoadHistoryFields);
    }
  }
}

export const LoadHistory: Codec<LoadHistory> = {
  typeName: 'conclave.LoadHistory',
  create(fields) {
    const m = newLoadHistory();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeLoadHistory(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeLoadHistory(m, sizes);
    return writeLoadHistory(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeLoadHistory(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeLoadHistory(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newLoadHistory();
    mergeLoadHistory(r, m);
    return m;
  },
};

/** `conclave.ReportResponse` */
export interface ReportResponse {
  header: ResponseHeader | null;
  metrics: string;
  vars: string;
  version: string;
  startedMs: number;
  diskFreeBytes: number;
  diskTotalBytes: number;
  caller: string;
  connected: bigint[];
  callerIsAdmin: boolean;
  wantsCertificate: boolean;
  nowMs: number;
  status: StatusResponse | null;
  certificateUser: string;
  alarms: AlarmMember[];
  load: LoadHistory | null;
}

const ReportResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'Metrics'],
  [3, 'Vars'],
  [4, 'Version'],
  [5, 'StartedMs'],
  [6, 'DiskFreeBytes'],
  [7, 'DiskTotalBytes'],
  [8, 'Caller'],
  [9, 'Connected'],
  [10, 'CallerIsAdmin'],
  [11, 'WantsCertificate'],
  [12, 'NowMs'],
  [13, 'Status'],
  [14, 'CertificateUser'],
  [15, 'Alarms'],
  [16, 'Load'],
]);

export function newReportResponse(): ReportResponse {
  return {
    header: null,
    metrics: '',
    vars: '',
    version: '',
    startedMs: 0,
    diskFreeBytes: 0,
    diskTotalBytes: 0,
    caller: '',
    connected: [],
    callerIsAdmin: false,
    wantsCertificate: false,
    nowMs: 0,
    status: null,
    certificateUser: '',
    alarms: [],
    load: null,
  };
}

export function sizeReportResponse(m: ReportResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.metrics !== '') {
    n += 1 + sizeString(m.metrics);
  }
  if (m.vars !== '') {
    n += 1 + sizeString(m.vars);
  }
  if (m.version !== '') {
    n += 1 + sizeString(m.version);
  }
  if (m.startedMs !== 0) {
    n += 1 + sizeNumber(m.startedMs);
  }
  if (m.diskFreeBytes !== 0) {
    n += 1 + sizeNumber(m.diskFreeBytes);
  }
  if (m.diskTotalBytes !== 0) {
    n += 1 + sizeNumber(m.diskTotalBytes);
  }
  if (m.caller !== '') {
    n += 1 + sizeString(m.caller);
  }
  if (m.connected.length !== 0) {
    const size = sizePackedBigint(m.connected);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.callerIsAdmin) {
    n += 2;
  }
  if (m.wantsCertificate) {
    n += 2;
  }
  if (m.nowMs !== 0) {
    n += 1 + sizeNumber(m.nowMs);
  }
  if (m.status !== null) {
    const place = sizes.reserve();
    const size = sizeStatusResponse(m.status, sizes);
    sizes.fill(place, size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.certificateUser !== '') {
    n += 1 + sizeString(m.certificateUser);
  }
  for (let i = 0, alarms = m.alarms; i < alarms.length; i++) {
    const size = sizeAlarmMember(alarms[i] as AlarmMember);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.load !== null) {
    const place = sizes.reserve();
    const size = sizeLoadHistory(m.load, sizes);
    sizes.fill(place, size);
    n += 2 + sizeUint32(size) + size;
  }
  return n;
}

export function writeReportResponse(
  m: ReportResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  if (m.metrics !== '') {
    out[at++] = 18;
    at = writeString(m.metrics, out, at);
  }
  if (m.vars !== '') {
    out[at++] = 26;
    at = writeString(m.vars, out, at);
  }
  if (m.version !== '') {
    out[at++] = 34;
    at = writeString(m.version, out, at);
  }
  if (m.startedMs !== 0) {
    out[at++] = 40;
    at = writeNumber(m.startedMs, out, at);
  }
  if (m.diskFreeBytes !== 0) {
    out[at++] = 48;
    at = writeNumber(m.diskFreeBytes, out, at);
  }
  if (m.diskTotalBytes !== 0) {
    out[at++] = 56;
    at = writeNumber(m.diskTotalBytes, out, at);
  }
  if (m.caller !== '') {
    out[at++] = 66;
    at = writeString(m.caller, out, at);
  }
  if (m.connected.length !== 0) {
    out[at++] = 74;
    at = writePackedBigint(m.connected, out, at);
  }
  if (m.callerIsAdmin) {
    out[at++] = 80;
    out[at++] = 1;
  }
  if (m.wantsCertificate) {
    out[at++] = 88;
    out[at++] = 1;
  }
  if (m.nowMs !== 0) {
    out[at++] = 96;
    at = writeNumber(m.nowMs, out, at);
  }
  if (m.status !== null) {
    out[at++] = 106;
    at = writeUint32(sizes.next(), out, at);
    at = writeStatusResponse(m.status, out, at, sizes);
  }
  if (m.certificateUser !== '') {
    out[at++] = 114;
    at = writeString(m.certificateUser, out, at);
  }
  for (let i = 0, alarms = m.alarms; i < alarms.length; i++) {
    out[at++] = 122;
    at = writeUint32(sizes.next(), out, at);
    at = writeAlarmMember(alarms[i] as AlarmMember, out, at);
  }
  if (m.load !== null) {
    out[at++] = 130;
    out[at++] = 1;
    at = writeUint32(sizes.next(), out, at);
    at = writeLoadHistory(m.load, out, at, sizes);
  }
  return at;
}

export function mergeReportResponse(r: Reader, m: ReportResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = (m.header ??= newResponseHeader());
        const outer = r.enter();
        mergeResponseHeader(r, v);
        r.leave(outer);
        break;
      }
      case 18: {
        m.metrics = r.string();
        break;
      }
      case 26: {
        m.vars = r.string();
        break;
      }
      case 34: {
        m.version = r.string();
        break;
      }
      case 40: {
        m.startedMs = r.int64Number();
        break;
      }
      case 48: {
        m.diskFreeBytes = r.int64Number();
        break;
      }
      case 56: {
        m.diskTotalBytes = r.int64Number();
        break;
      }
      case 66: {
        m.caller = r.string();
        break;
      }
      case 72: {
        m.connected.push(r.uint64());
        break;
      }
      case 74: {
        const outer = r.enter();
        while (r.pos < r.end) m.connected.push(r.uint64());
        r.leave(outer);
        break;
      }
      case 80: {
        m.callerIsAdmin = r.bool();
        break;
      }
      case 88: {
        m.wantsCertificate = r.bool();
        break;
      }
      case 96: {
        m.nowMs = r.int64Number();
        break;
      }
      case 106: {
        const v = (m.status ??= newStatusResponse());
        const outer = r.enter();
        mergeStatusResponse(r, v);
        r.leave(outer);
        break;
      }
      case 114: {
        m.certificateUser = r.string();
        break;
      }
      case 122: {
        const v = newAlarmMember();
        const outer = r.enter();
        mergeAlarmMember(r, v);
        r.leave(outer);
        m.alarms.push(v);
        break;
      }
      case 130: {
        const v = (m.load ??= newLoadHistory());
        const outer = r.enter();
        mergeLoadHistory(r, v);
        r.leave(outer);
        break;
      }
      default:
        r.other(tag, 'ReportResponse', ReportResponseFields);
    }
  }
}

export const ReportResponse: Codec<ReportResponse> = {
  typeName: 'conclave.ReportResponse',
  create(fields) {
    const m = newReportResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeReportResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeReportResponse(m, sizes);
    return writeReportResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeReportResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeReportResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newReportResponse();
    mergeReportResponse(r, m);
    return m;
  },
};

/** `conclave.TopRequest` */
export interface TopRequest {
  memberID: bigint;
  depth: number;
  limit: number;
}

const TopRequestFields: FieldNames = new Map([
  [1, 'Member_ID'],
  [2, 'Depth'],
  [3, 'Limit'],
]);

export function newTopRequest(): TopRequest {
  return {
    memberID: 0n,
    depth: 0,
    limit: 0,
  };
}

export function sizeTopRequest(m: TopRequest): number {
  let n = 0;
  if (m.memberID !== 0n) {
    n += 1 + sizeBigint(m.memberID);
  }
  if (m.depth !== 0) {
    n += 1 + sizeUint32(m.depth);
  }
  if (m.limit !== 0) {
    n += 1 + sizeUint32(m.limit);
  }
  return n;
}

export function writeTopRequest(
  m: TopRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.memberID !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.memberID, out, at);
  }
  if (m.depth !== 0) {
    out[at++] = 16;
    at = writeUint32(m.depth, out, at);
  }
  if (m.limit !== 0) {
    out[at++] = 24;
    at = writeUint32(m.limit, out, at);
  }
  return at;
}

export function mergeTopRequest(r: Reader, m: TopRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.memberID = r.uint64();
        break;
      }
      case 16: {
        m.depth = r.uint32();
        break;
      }
      case 24: {
        m.limit = r.uint32();
        break;
      }
      default:
        r.other(tag, 'TopRequest', TopRequestFields);
    }
  }
}

export const TopRequest: Codec<TopRequest> = {
  typeName: 'conclave.TopRequest',
  create(fields) {
    const m = newTopRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeTopRequest(m);
  },
  write(m, out, at) {
    return writeTopRequest(m, out, at);
  },
  encode(m) {
    const size = sizeTopRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeTopRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newTopRequest();
    mergeTopRequest(r, m);
    return m;
  },
};

/** `conclave.TopResponse` */
export interface TopResponse {
  json: string;
  countedMs: number;
}

const TopResponseFields: FieldNames = new Map([
  [1, 'Json'],
  [2, 'CountedMs'],
]);

export function newTopResponse(): TopResponse {
  return {
    json: '',
    countedMs: 0,
  };
}

export function sizeTopResponse(m: TopResponse): number {
  let n = 0;
  if (m.json !== '') {
    n += 1 + sizeString(m.json);
  }
  if (m.countedMs !== 0) {
    n += 1 + sizeNumber(m.countedMs);
  }
  return n;
}

export function writeTopResponse(
  m: TopResponse,
  out: Uint8Array,
  at: number,
): number {
  if (m.json !== '') {
    out[at++] = 10;
    at = writeString(m.json, out, at);
  }
  if (m.countedMs !== 0) {
    out[at++] = 16;
    at = writeNumber(m.countedMs, out, at);
  }
  return at;
}

export function mergeTopResponse(r: Reader, m: TopResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.json = r.string();
        break;
      }
      case 16: {
        m.countedMs = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'TopResponse', TopResponseFields);
    }
  }
}

export const TopResponse: Codec<TopResponse> = {
  typeName: 'conclave.TopResponse',
  create(fields) {
    const m = newTopResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeTopResponse(m);
  },
  write(m, out, at) {
    return writeTopResponse(m, out, at);
  },
  encode(m) {
    const size = sizeTopResponse(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeTopResponse(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newTopResponse();
    mergeTopResponse(r, m);
    return m;
  },
};

/** `conclave.SlowRequest` */
export interface SlowRequest {
  memberID: bigint;
  minTimeMs: number;
  maxTimeMs: number;
  limit: number;
}

const SlowRequestFields: FieldNames = new Map([
  [1, 'Member_ID'],
  [2, 'MinTimeMs'],
  [3, 'MaxTimeMs'],
  [4, 'Limit'],
]);

export function newSlowRequest(): SlowRequest {
  return {
    memberID: 0n,
    minTimeMs: 0,
    maxTimeMs: 0,
    limit: 0,
  };
}

export function sizeSlowRequest(m: SlowRequest): number {
  let n = 0;
  if (m.memberID !== 0n) {
    n += 1 + sizeBigint(m.memberID);
  }
  if (m.minTimeMs !== 0) {
    n += 1 + sizeNumber(m.minTimeMs);
  }
  if (m.maxTimeMs !== 0) {
    n += 1 + sizeNumber(m.maxTimeMs);
  }
  if (m.limit !== 0) {
    n += 1 + sizeUint32(m.limit);
  }
  return n;
}

export function writeSlowRequest(
  m: SlowRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.memberID !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.memberID, out, at);
  }
  if (m.minTimeMs !== 0) {
    out[at++] = 16;
    at = writeNumber(m.minTimeMs, out, at);
  }
  if (m.maxTimeMs !== 0) {
    out[at++] = 24;
    at = writeNumber(m.maxTimeMs, out, at);
  }
  if (m.limit !== 0) {
    out[at++] = 32;
    at = writeUint32(m.limit, out, at);
  }
  return at;
}

export function mergeSlowRequest(r: Reader, m: SlowRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.memberID = r.uint64();
        break;
      }
      case 16: {
        m.minTimeMs = r.int64Number();
        break;
      }
      case 24: {
        m.maxTimeMs = r.int64Number();
        break;
      }
      case 32: {
        m.limit = r.uint32();
        break;
      }
      default:
        r.other(tag, 'SlowRequest', SlowRequestFields);
    }
  }
}

export const SlowRequest: Codec<SlowRequest> = {
  typeName: 'conclave.SlowRequest',
  create(fields) {
    const m = newSlowRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeSlowRequest(m);
  },
  write(m, out, at) {
    return writeSlowRequest(m, out, at);
  },
  encode(m) {
    const size = sizeSlowRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeSlowRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newSlowRequest();
    mergeSlowRequest(r, m);
    return m;
  },
};

/** `conclave.SlowCall` */
export interface SlowCall {
  timeMs: number;
  method: string;
  key: Uint8Array;
  user: string;
  address: string;
  requestBytes: number;
  answerBytes: number;
  code: number;
  tookUs: number;
  phases: SlowPhase[];
  rangeEnd: Uint8Array;
  stalledUs: number;
  stalledBeforeUs: number;
}

const SlowCallFields: FieldNames = new Map([
  [1, 'TimeMs'],
  [2, 'Method'],
  [3, 'Key'],
  [4, 'User'],
  [5, 'Address'],
  [6, 'RequestBytes'],
  [7, 'AnswerBytes'],
  [8, 'Code'],
  [9, 'TookUs'],
  [10, 'Phases'],
  [11, 'RangeEnd'],
  [12, 'StalledUs'],
  [13, 'StalledBeforeUs'],
]);

export function newSlowCall(): SlowCall {
  return {
    timeMs: 0,
    method: '',
    key: EMPTY_BYTES,
    user: '',
    address: '',
    requestBytes: 0,
    answerBytes: 0,
    code: 0,
    tookUs: 0,
    phases: [],
    rangeEnd: EMPTY_BYTES,
    stalledUs: 0,
    stalledBeforeUs: 0,
  };
}

export function sizeSlowCall(m: SlowCall, sizes: Sizes): number {
  let n = 0;
  if (m.timeMs !== 0) {
    n += 1 + sizeNumber(m.timeMs);
  }
  if (m.method !== '') {
    n += 1 + sizeString(m.method);
  }
  if (m.key.length !== 0) {
    n += 1 + sizeBytes(m.key);
  }
  if (m.user !== '') {
    n += 1 + sizeString(m.user);
  }
  if (m.address !== '') {
    n += 1 + sizeString(m.address);
  }
  if (m.requestBytes !== 0) {
    n += 1 + sizeNumber(m.requestBytes);
  }
  if (m.answerBytes !== 0) {
    n += 1 + sizeNumber(m.answerBytes);
  }
  if (m.code !== 0) {
    n += 1 + sizeUint32(m.code);
  }
  if (m.tookUs !== 0) {
    n += 1 + sizeNumber(m.tookUs);
  }
  for (let i = 0, phases = m.phases; i < phases.length; i++) {
    const size = sizeSlowPhase(phases[i] as SlowPhase);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.rangeEnd.length !== 0) {
    n += 1 + sizeBytes(m.rangeEnd);
  }
  if (m.stalledUs !== 0) {
    n += 1 + sizeNumber(m.stalledUs);
  }
  if (m.stalledBeforeUs !== 0) {
    n += 1 + sizeNumber(m.stalledBeforeUs);
  }
  return n;
}

export function writeSlowCall(
  m: SlowCall,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.timeMs !== 0) {
    out[at++] = 8;
    at = writeNumber(m.timeMs, out, at);
  }
  if (m.method !== '') {
    out[at++] = 18;
    at = writeString(m.method, out, at);
  }
  if (m.key.length !== 0) {
    out[at++] = 26;
    at = writeBytes(m.key, out, at);
  }
  if (m.user !== '') {
    out[at++] = 34;
    at = writeString(m.user, out, at);
  }
  if (m.address !== '') {
    out[at++] = 42;
    at = writeString(m.address, out, at);
  }
  if (m.requestBytes !== 0) {
    out[at++] = 48;
    at = writeNumber(m.requestBytes, out, at);
  }
  if (m.answerBytes !== 0) {
    out[at++] = 56;
    at = writeNumber(m.answerBytes, out, at);
  }
  if (m.code !== 0) {
    out[at++] = 64;
    at = writeUint32(m.code, out, at);
  }
  if (m.tookUs !== 0) {
    out[at++] = 72;
    at = writeNumber(m.tookUs, out, at);
  }
  for (let i = 0, phases = m.phases; i < phases.length; i++) {
    out[at++] = 82;
    at = writeUint32(sizes.next(), out, at);
    at = writeSlowPhase(phases[i] as SlowPhase, out, at);
  }
  if (m.rangeEnd.length !== 0) {
    out[at++] = 90;
    at = writeBytes(m.rangeEnd, out, at);
  }
  if (m.stalledUs !== 0) {
    out[at++] = 96;
    at = writeNumber(m.stalledUs, out, at);
  }
  if (m.stalledBeforeUs !== 0) {
    out[at++] = 104;
    at = writeNumber(m.stalledBeforeUs, out, at);
  }
  return at;
}

export function mergeSlowCall(r: Reader, m: SlowCall): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.timeMs = r.int64Number();
        break;
      }
      case 18: {
        m.method = r.string();
        break;
      }
      case 26: {
        m.key = r.view();
        break;
      }
      case 34: {
        m.user = r.string();
        break;
      }
      case 42: {
        m.address = r.string();
        break;
      }
      case 48: {
        m.requestBytes = r.uint64Number();
        break;
      }
      case 56: {
        m.answerBytes = r.uint64Number();
        break;
      }
      case 64: {
        m.code = r.uint32();
        break;
      }
      case 72: {
        m.tookUs = r.uint64Number();
        break;
      }
      case 82: {
        const v = newSlowPhase();
        const outer = r.enter();
        mergeSlowPhase(r, v);
        r.leave(outer);
        m.phases.push(v);
        break;
      }
      case 90: {
        m.rangeEnd = r.view();
        break;
      }
      case 96: {
        m.stalledUs = r.uint64Number();
        break;
      }
      case 104: {
        m.stalledBeforeUs = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'SlowCall', SlowCallFields);
    }
  }
}

export const SlowCall: Codec<SlowCall> = {
  typeName: 'conclave.SlowCall',
  create(fields) {
    const m = newSlowCall();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeSlowCall(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeSlowCall(m, sizes);
    return writeSlowCall(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeSlowCall(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeSlowCall(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newSlowCall();
    mergeSlowCall(r, m);
    return m;
  },
};

/** `conclave.SlowPhase` */
export interface SlowPhase {
  name: string;
  fromUs: number;
  tookUs: number;
}

const SlowPhaseFields: FieldNames = new Map([
  [1, 'Name'],
  [2, 'FromUs'],
  [3, 'TookUs'],
]);

export function newSlowPhase(): SlowPhase {
  return {
    name: '',
    fromUs: 0,
    tookUs: 0,
  };
}

export function sizeSlowPhase(m: SlowPhase): number {
  let n = 0;
  if (m.name !== '') {
    n += 1 + sizeString(m.name);
  }
  if (m.fromUs !== 0) {
    n += 1 + sizeNumber(m.fromUs);
  }
  if (m.tookUs !== 0) {
    n += 1 + sizeNumber(m.tookUs);
  }
  return n;
}

export function writeSlowPhase(
  m: SlowPhase,
  out: Uint8Array,
  at: number,
): number {
  if (m.name !== '') {
    out[at++] = 10;
    at = writeString(m.name, out, at);
  }
  if (m.fromUs !== 0) {
    out[at++] = 16;
    at = writeNumber(m.fromUs, out, at);
  }
  if (m.tookUs !== 0) {
    out[at++] = 24;
    at = writeNumber(m.tookUs, out, at);
  }
  return at;
}

export function mergeSlowPhase(r: Reader, m: SlowPhase): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.name = r.string();
        break;
      }
      case 16: {
        m.fromUs = r.uint64Number();
        break;
      }
      case 24: {
        m.tookUs = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'SlowPhase', SlowPhaseFields);
    }
  }
}

export const SlowPhase: Codec<SlowPhase> = {
  typeName: 'conclave.SlowPhase',
  create(fields) {
    const m = newSlowPhase();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeSlowPhase(m);
  },
  write(m, out, at) {
    return writeSlowPhase(m, out, at);
  },
  encode(m) {
    const size = sizeSlowPhase(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeSlowPhase(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newSlowPhase();
    mergeSlowPhase(r, m);
    return m;
  },
};

/** `conclave.SlowResponse` */
export interface SlowResponse {
  header: ResponseHeader | null;
  calls: SlowCall[];
  sinceMs: number;
}

const SlowResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'Calls'],
  [3, 'SinceMs'],
]);

export function newSlowResponse(): SlowResponse {
  return {
    header: null,
    calls: [],
    sinceMs: 0,
  };
}

export function sizeSlowResponse(m: SlowResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  for (let i = 0, calls = m.calls; i < calls.length; i++) {
    const place = sizes.reserve();
    const size = sizeSlowCall(calls[i] as SlowCall, sizes);
    sizes.fill(place, size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.sinceMs !== 0) {
    n += 1 + sizeNumber(m.sinceMs);
  }
  return n;
}

export function writeSlowResponse(
  m: SlowResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  for (let i = 0, calls = m.calls; i < calls.length; i++) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeSlowCall(calls[i] as SlowCall, out, at, sizes);
  }
  if (m.sinceMs !== 0) {
    out[at++] = 24;
    at = writeNumber(m.sinceMs, out, at);
  }
  return at;
}

export function mergeSlowResponse(r: Reader, m: SlowResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = (m.header ??= newResponseHeader());
        const outer = r.enter();
        mergeResponseHeader(r, v);
        r.leave(outer);
        break;
      }
      case 18: {
        const v = newSlowCall();
        const outer = r.enter();
        mergeSlowCall(r, v);
        r.leave(outer);
        m.calls.push(v);
        break;
      }
      case 24: {
        m.sinceMs = r.int64Number();
        break;
      }
      default:
        r.other(tag, 'SlowResponse', SlowResponseFields);
    }
  }
}

export const SlowResponse: Codec<SlowResponse> = {
  typeName: 'conclave.SlowResponse',
  create(fields) {
    const m = newSlowResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeSlowResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeSlowResponse(m, sizes);
    return writeSlowResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeSlowResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeSlowResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newSlowResponse();
    mergeSlowResponse(r, m);
    return m;
  },
};

/** `conclave.BackupsRequest` */
export interface BackupsRequest {
  memberID: bigint;
}

const BackupsRequestFields: FieldNames = new Map([
  [1, 'Member_ID'],
]);

export function newBackupsRequest(): BackupsRequest {
  return {
    memberID: 0n,
  };
}

export function sizeBackupsRequest(m: BackupsRequest): number {
  let n = 0;
  if (m.memberID !== 0n) {
    n += 1 + sizeBigint(m.memberID);
  }
  return n;
}

export function writeBackupsRequest(
  m: BackupsRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.memberID !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.memberID, out, at);
  }
  return at;
}

export function mergeBackupsRequest(r: Reader, m: BackupsRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.memberID = r.uint64();
        break;
      }
      default:
        r.other(tag, 'BackupsRequest', BackupsRequestFields);
    }
  }
}

export const BackupsRequest: Codec<BackupsRequest> = {
  typeName: 'conclave.BackupsRequest',
  create(fields) {
    const m = newBackupsRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeBackupsRequest(m);
  },
  write(m, out, at) {
    return writeBackupsRequest(m, out, at);
  },
  encode(m) {
    const size = sizeBackupsRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeBackupsRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newBackupsRequest();
    mergeBackupsRequest(r, m);
    return m;
  },
};

/** `conclave.BackupRequest` */
export interface BackupRequest {
  memberID: bigint;
  name: string;
}

const BackupRequestFields: FieldNames = new Map([
  [1, 'Member_ID'],
  [2, 'Name'],
]);

export function newBackupRequest(): BackupRequest {
  return {
    memberID: 0n,
    name: '',
  };
}

export function sizeBackupRequest(m: BackupRequest): number {
  let n = 0;
  if (m.memberID !== 0n) {
    n += 1 + sizeBigint(m.memberID);
  }
  if (m.name !== '') {
    n += 1 + sizeString(m.name);
  }
  return n;
}

export function writeBackupRequest(
  m: BackupRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.memberID !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.memberID, out, at);
  }
  if (m.name !== '') {
    out[at++] = 18;
    at = writeString(m.name, out, at);
  }
  return at;
}

export function mergeBackupRequest(r: Reader, m: BackupRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.memberID = r.uint64();
        break;
      }
      case 18: {
        m.name = r.string();
        break;
      }
      default:
        r.other(tag, 'BackupRequest', BackupRequestFields);
    }
  }
}

export const BackupRequest: Codec<BackupRequest> = {
  typeName: 'conclave.BackupRequest',
  create(fields) {
    const m = newBackupRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeBackupRequest(m);
  },
  write(m, out, at) {
    return writeBackupRequest(m, out, at);
  },
  encode(m) {
    const size = sizeBackupRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeBackupRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newBackupRequest();
    mergeBackupRequest(r, m);
    return m;
  },
};

/** `conclave.ReadBackupRequest` */
export interface ReadBackupRequest {
  memberID: bigint;
  name: string;
  offset: number;
}

const ReadBackupRequestFields: FieldNames = new Map([
  [1, 'Member_ID'],
  [2, 'Name'],
  [3, 'Offset'],
]);

export function newReadBackupRequest(): ReadBackupRequest {
  return {
    memberID: 0n,
    name: '',
    offset: 0,
  };
}

export function sizeReadBackupRequest(m: ReadBackupRequest): number {
  let n = 0;
  if (m.memberID !== 0n) {
    n += 1 + sizeBigint(m.memberID);
  }
  if (m.name !== '') {
    n += 1 + sizeString(m.name);
  }
  if (m.offset !== 0) {
    n += 1 + sizeNumber(m.offset);
  }
  return n;
}

export function writeReadBackupRequest(
  m: ReadBackupRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.memberID !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.memberID, out, at);
  }
  if (m.name !== '') {
    out[at++] = 18;
    at = writeString(m.name, out, at);
  }
  if (m.offset !== 0) {
    out[at++] = 24;
    at = writeNumber(m.offset, out, at);
  }
  return at;
}

export function mergeReadBackupRequest(r: Reader, m: ReadBackupRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.memberID = r.uint64();
        break;
      }
      case 18: {
        m.name = r.string();
        break;
      }
      case 24: {
        m.offset = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'ReadBackupRequest', ReadBackupRequestFields);
    }
  }
}

export const ReadBackupRequest: Codec<ReadBackupRequest> = {
  typeName: 'conclave.ReadBackupRequest',
  create(fields) {
    const m = newReadBackupRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeReadBackupRequest(m);
  },
  write(m, out, at) {
    return writeReadBackupRequest(m, out, at);
  },
  encode(m) {
    const size = sizeReadBackupRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeReadBackupRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newReadBackupRequest();
    mergeReadBackupRequest(r, m);
    return m;
  },
};

/** `conclave.BackupCheck` */
export interface BackupCheck {
  timeMs: number;
  fault: string;
  versions: number;
}

const BackupCheckFields: FieldNames = new Map([
  [1, 'TimeMs'],
  [2, 'Fault'],
  [3, 'Versions'],
]);

export function newBackupCheck(): BackupCheck {
  return {
    timeMs: 0,
    fault: '',
    versions: 0,
  };
}

export function sizeBackupCheck(m: BackupCheck): number {
  let n = 0;
  if (m.timeMs !== 0) {
    n += 1 + sizeNumber(m.timeMs);
  }
  if (m.fault !== '') {
    n += 1 + sizeString(m.fault);
  }
  if (m.versions !== 0) {
    n += 1 + sizeNumber(m.versions);
  }
  return n;
}

export function writeBackupCheck(
  m: BackupCheck,
  out: Uint8Array,
  at: number,
): number {
  if (m.timeMs !== 0) {
    out[at++] = 8;
    at = writeNumber(m.timeMs, out, at);
  }
  if (m.fault !== '') {
    out[at++] = 18;
    at = writeString(m.fault, out, at);
  }
  if (m.versions !== 0) {
    out[at++] = 24;
    at = writeNumber(m.versions, out, at);
  }
  return at;
}

export function mergeBackupCheck(r: Reader, m: BackupCheck): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.timeMs = r.int64Number();
        break;
      }
      case 18: {
        m.fault = r.string();
        break;
      }
      case 24: {
        m.versions = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'BackupCheck', BackupCheckFields);
    }
  }
}

export const BackupCheck: Codec<BackupCheck> = {
  typeName: 'conclave.BackupCheck',
  create(fields) {
    const m = newBackupCheck();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeBackupCheck(m);
  },
  write(m, out, at) {
    return writeBackupCheck(m, out, at);
  },
  encode(m) {
    const size = sizeBackupCheck(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeBackupCheck(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newBackupCheck();
    mergeBackupCheck(r, m);
    return m;
  },
};

/** `conclave.Backup` */
export interface Backup {
  name: string;
  bytes: number;
  timeMs: number;
  revision: number;
  check: BackupCheck | null;
}

const BackupFields: FieldNames = new Map([
  [1, 'Name'],
  [2, 'Bytes'],
  [3, 'TimeMs'],
  [4, 'Revision'],
  [5, 'Check'],
]);

export function newBackup(): Backup {
  return {
    name: '',
    bytes: 0,
    timeMs: 0,
    revision: 0,
    check: null,
  };
}

export function sizeBackup(m: Backup, sizes: Sizes): number {
  let n = 0;
  if (m.name !== '') {
    n += 1 + sizeString(m.name);
  }
  if (m.bytes !== 0) {
    n += 1 + sizeNumber(m.bytes);
  }
  if (m.timeMs !== 0) {
    n += 1 + sizeNumber(m.timeMs);
  }
  if (m.revision !== 0) {
    n += 1 + sizeNumber(m.revision);
  }
  if (m.check !== null) {
    const size = sizeBackupCheck(m.check);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeBackup(
  m: Backup,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.name !== '') {
    out[at++] = 10;
    at = writeString(m.name, out, at);
  }
  if (m.bytes !== 0) {
    out[at++] = 16;
    at = writeNumber(m.bytes, out, at);
  }
  if (m.timeMs !== 0) {
    out[at++] = 24;
    at = writeNumber(m.timeMs, out, at);
  }
  if (m.revision !== 0) {
    out[at++] = 32;
    at = writeNumber(m.revision, out, at);
  }
  if (m.check !== null) {
    out[at++] = 42;
    at = writeUint32(sizes.next(), out, at);
    at = writeBackupCheck(m.check, out, at);
  }
  return at;
}

export function mergeBackup(r: Reader, m: Backup): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.name = r.string();
        break;
      }
      case 16: {
        m.bytes = r.uint64Number();
        break;
      }
      case 24: {
        m.timeMs = r.int64Number();
        break;
      }
      case 32: {
        m.revision = r.int64Number();
        break;
      }
      case 42: {
        const v = (m.check ??= newBackupCheck());
        const outer = r.enter();
        mergeBackupCheck(r, v);
        r.leave(outer);
        break;
      }
      default:
        r.other(tag, 'Backup', BackupFields);
    }
  }
}

export const Backup: Codec<Backup> = {
  typeName: 'conclave.Backup',
  create(fields) {
    const m = newBackup();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeBackup(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeBackup(m, sizes);
    return writeBackup(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeBackup(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeBackup(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newBackup();
    mergeBackup(r, m);
    return m;
  },
};

/** `conclave.BackupWork` */
export interface BackupWork {
  name: string;
  startedMs: number;
  doneBytes: number;
  totalBytes: number;
}

const BackupWorkFields: FieldNames = new Map([
  [1, 'Name'],
  [2, 'StartedMs'],
  [3, 'DoneBytes'],
  [4, 'TotalBytes'],
]);

export function newBackupWork(): BackupWork {
  return {
    name: '',
    startedMs: 0,
    doneBytes: 0,
    totalBytes: 0,
  };
}

export function sizeBackupWork(m: BackupWork): number {
  let n = 0;
  if (m.name !== '') {
    n += 1 + sizeString(m.name);
  }
  if (m.startedMs !== 0) {
    n += 1 + sizeNumber(m.startedMs);
  }
  if (m.doneBytes !== 0) {
    n += 1 + sizeNumber(m.doneBytes);
  }
  if (m.totalBytes !== 0) {
    n += 1 + sizeNumber(m.totalBytes);
  }
  return n;
}

export function writeBackupWork(
  m: BackupWork,
  out: Uint8Array,
  at: number,
): number {
  if (m.name !== '') {
    out[at++] = 10;
    at = writeString(m.name, out, at);
  }
  if (m.startedMs !== 0) {
    out[at++] = 16;
    at = writeNumber(m.startedMs, out, at);
  }
  if (m.doneBytes !== 0) {
    out[at++] = 24;
    at = writeNumber(m.doneBytes, out, at);
  }
  if (m.totalBytes !== 0) {
    out[at++] = 32;
    at = writeNumber(m.totalBytes, out, at);
  }
  return at;
}

export function mergeBackupWork(r: Reader, m: BackupWork): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.name = r.string();
        break;
      }
      case 16: {
        m.startedMs = r.int64Number();
        break;
      }
      case 24: {
        m.doneBytes = r.uint64Number();
        break;
      }
      case 32: {
        m.totalBytes = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'BackupWork', BackupWorkFields);
    }
  }
}

export const BackupWork: Codec<BackupWork> = {
  typeName: 'conclave.BackupWork',
  create(fields) {
    const m = newBackupWork();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeBackupWork(m);
  },
  write(m, out, at) {
    return writeBackupWork(m, out, at);
  },
  encode(m) {
    const size = sizeBackupWork(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeBackupWork(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newBackupWork();
    mergeBackupWork(r, m);
    return m;
  },
};

/** `conclave.BackupsResponse` */
export interface BackupsResponse {
  directory: string;
  backups: Backup[];
  intervalMs: number;
  retention: number;
  taking: BackupWork | null;
  checking: BackupWork | null;
  fault: string;
  faultMs: number;
}

const BackupsResponseFields: FieldNames = new Map([
  [1, 'Directory'],
  [2, 'Backups'],
  [3, 'IntervalMs'],
  [4, 'Retention'],
  [5, 'Taking'],
  [6, 'Checking'],
  [7, 'Fault'],
  [8, 'FaultMs'],
]);

export function newBackupsResponse(): BackupsResponse {
  return {
    directory: '',
    backups: [],
    intervalMs: 0,
    retention: 0,
    taking: null,
    checking: null,
    fault: '',
    faultMs: 0,
  };
}

export function sizeBackupsResponse(m: BackupsResponse, sizes: Sizes): number {
  let n = 0;
  if (m.directory !== '') {
    n += 1 + sizeString(m.directory);
  }
  for (let i = 0, backups = m.backups; i < backups.length; i++) {
    const place = sizes.reserve();
    const size = sizeBackup(backups[i] as Backup, sizes);
    sizes.fill(place, size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.intervalMs !== 0) {
    n += 1 + sizeNumber(m.intervalMs);
  }
  if (m.retention !== 0) {
    n += 1 + sizeUint32(m.retention);
  }
  if (m.taking !== null) {
    const size = sizeBackupWork(m.taking);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.checking !== null) {
    const size = sizeBackupWork(m.checking);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.fault !== '') {
    n += 1 + sizeString(m.fault);
  }
  if (m.faultMs !== 0) {
    n += 1 + sizeNumber(m.faultMs);
  }
  return n;
}

export function writeBackupsResponse(
  m: BackupsResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.directory !== '') {
    out[at++] = 10;
    at = writeString(m.directory, out, at);
  }
  for (let i = 0, backups = m.backups; i < backups.length; i++) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeBackup(backups[i] as Backup, out, at, sizes);
  }
  if (m.intervalMs !== 0) {
    out[at++] = 24;
    at = writeNumber(m.intervalMs, out, at);
  }
  if (m.retention !== 0) {
    out[at++] = 32;
    at = writeUint32(m.retention, out, at);
  }
  if (m.taking !== null) {
    out[at++] = 42;
    at = writeUint32(sizes.next(), out, at);
    at = writeBackupWork(m.taking, out, at);
  }
  if (m.checking !== null) {
    out[at++] = 50;
    at = writeUint32(sizes.next(), out, at);
    at = writeBackupWork(m.checking, out, at);
  }
  if (m.fault !== '') {
    out[at++] = 58;
    at = writeString(m.fault, out, at);
  }
  if (m.faultMs !== 0) {
    out[at++] = 64;
    at = writeNumber(m.faultMs, out, at);
  }
  return at;
}

export function mergeBackupsResponse(r: Reader, m: BackupsResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.directory = r.string();
        break;
      }
      case 18: {
        const v = newBackup();
        const outer = r.enter();
        mergeBackup(r, v);
        r.leave(outer);
        m.backups.push(v);
        break;
      }
      case 24: {
        m.intervalMs = r.uint64Number();
        break;
      }
      case 32: {
        m.retention = r.uint32();
        break;
      }
      case 42: {
        const v = (m.taking ??= newBackupWork());
        const outer = r.enter();
        mergeBackupWork(r, v);
        r.leave(outer);
        break;
      }
      case 50: {
        const v = (m.checking ??= newBackupWork());
        const outer = r.enter();
        mergeBackupWork(r, v);
        r.leave(outer);
        break;
      }
      case 58: {
        m.fault = r.string();
        break;
      }
      case 64: {
        m.faultMs = r.int64Number();
        break;
      }
      default:
        r.other(tag, 'BackupsResponse', BackupsResponseFields);
    }
  }
}

export const BackupsResponse: Codec<BackupsResponse> = {
  typeName: 'conclave.BackupsResponse',
  create(fields) {
    const m = newBackupsResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeBackupsResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeBackupsResponse(m, sizes);
    return writeBackupsResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeBackupsResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeBackupsResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newBackupsResponse();
    mergeBackupsResponse(r, m);
    return m;
  },
};

/** `conclave.BackupPiece` */
export interface BackupPiece {
  bytes: Uint8Array;
  totalBytes: number;
}

const BackupPieceFields: FieldNames = new Map([
  [1, 'Bytes'],
  [2, 'TotalBytes'],
]);

export function newBackupPiece(): BackupPiece {
  return {
    bytes: EMPTY_BYTES,
    totalBytes: 0,
  };
}

export function sizeBackupPiece(m: BackupPiece): number {
  let n = 0;
  if (m.bytes.length !== 0) {
    n += 1 + sizeBytes(m.bytes);
  }
  if (m.totalBytes !== 0) {
    n += 1 + sizeNumber(m.totalBytes);
  }
  return n;
}

export function writeBackupPiece(
  m: BackupPiece,
  out: Uint8Array,
  at: number,
): number {
  if (m.bytes.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.bytes, out, at);
  }
  if (m.totalBytes !== 0) {
    out[at++] = 16;
    at = writeNumber(m.totalBytes, out, at);
  }
  return at;
}

export function mergeBackupPiece(r: Reader, m: BackupPiece): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.bytes = r.view();
        break;
      }
      case 16: {
        m.totalBytes = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'BackupPiece', BackupPieceFields);
    }
  }
}

export const BackupPiece: Codec<BackupPiece> = {
  typeName: 'conclave.BackupPiece',
  create(fields) {
    const m = newBackupPiece();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeBackupPiece(m);
  },
  write(m, out, at) {
    return writeBackupPiece(m, out, at);
  },
  encode(m) {
    const size = sizeBackupPiece(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeBackupPiece(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newBackupPiece();
    mergeBackupPiece(r, m);
    return m;
  },
};

/** `conclave.LeasesRequest` */
export interface LeasesRequest {
  find: Uint8Array;
  limit: number;
}

const LeasesRequestFields: FieldNames = new Map([
  [1, 'Find'],
  [2, 'Limit'],
]);

export function newLeasesRequest(): LeasesRequest {
  return {
    find: EMPTY_BYTES,
    limit: 0,
  };
}

export function sizeLeasesRequest(m: LeasesRequest): number {
  let n = 0;
  if (m.find.length !== 0) {
    n += 1 + sizeBytes(m.find);
  }
  if (m.limit !== 0) {
    n += 1 + sizeUint32(m.limit);
  }
  return n;
}

export function writeLeasesRequest(
  m: LeasesRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.find.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.find, out, at);
  }
  if (m.limit !== 0) {
    out[at++] = 16;
    at = writeUint32(m.limit, out, at);
  }
  return at;
}

export function mergeLeasesRequest(r: Reader, m: LeasesRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.find = r.view();
        break;
      }
      case 16: {
        m.limit = r.uint32();
        break;
      }
      default:
        r.other(tag, 'LeasesRequest', LeasesRequestFields);
    }
  }
}

export const LeasesRequest: Codec<LeasesRequest> = {
  typeName: 'conclave.LeasesRequest',
  create(fields) {
    const m = newLeasesRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeLeasesRequest(m);
  },
  write(m, out, at) {
    return writeLeasesRequest(m, out, at);
  },
  encode(m) {
    const size = sizeLeasesRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeLeasesRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newLeasesRequest();
    mergeLeasesRequest(r, m);
    return m;
  },
};

/** `conclave.LeaseRow` */
export interface LeaseRow {
  lease: bigint;
  grantedTtl: number;
  ttl: number;
  keys: Uint8Array[];
  keyCount: number;
}

const LeaseRowFields: FieldNames = new Map([
  [1, 'Lease'],
  [2, 'GrantedTtl'],
  [3, 'Ttl'],
  [4, 'Keys'],
  [5, 'KeyCount'],
]);

export function newLeaseRow(): LeaseRow {
  return {
    lease: 0n,
    grantedTtl: 0,
    ttl: 0,
    keys: [],
    keyCount: 0,
  };
}

export function sizeLeaseRow(m: LeaseRow): number {
  let n = 0;
  if (m.lease !== 0n) {
    n += 1 + sizeBigint(m.lease);
  }
  if (m.grantedTtl !== 0) {
    n += 1 + sizeNumber(m.grantedTtl);
  }
  if (m.ttl !== 0) {
    n += 1 + sizeNumber(m.ttl);
  }
  for (let i = 0, keys = m.keys; i < keys.length; i++) {
    n += 1 + sizeBytes(keys[i] as Uint8Array);
  }
  if (m.keyCount !== 0) {
    n += 1 + sizeNumber(m.keyCount);
  }
  return n;
}

export function writeLeaseRow(
  m: LeaseRow,
  out: Uint8Array,
  at: number,
): number {
  if (m.lease !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.lease, out, at);
  }
  if (m.grantedTtl !== 0) {
    out[at++] = 16;
    at = writeNumber(m.grantedTtl, out, at);
  }
  if (m.ttl !== 0) {
    out[at++] = 24;
    at = writeNumber(m.ttl, out, at);
  }
  for (let i = 0, keys = m.keys; i < keys.length; i++) {
    out[at++] = 34;
    at = writeBytes(keys[i] as Uint8Array, out, at);
  }
  if (m.keyCount !== 0) {
    out[at++] = 40;
    at = writeNumber(m.keyCount, out, at);
  }
  return at;
}

export function mergeLeaseRow(r: Reader, m: LeaseRow): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.lease = r.int64();
        break;
      }
      case 16: {
        m.grantedTtl = r.int64Number();
        break;
      }
      case 24: {
        m.ttl = r.int64Number();
        break;
      }
      case 34: {
        m.keys.push(r.view());
        break;
      }
      case 40: {
        m.keyCount = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'LeaseRow', LeaseRowFields);
    }
  }
}

export const LeaseRow: Codec<LeaseRow> = {
  typeName: 'conclave.LeaseRow',
  create(fields) {
    const m = newLeaseRow();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeLeaseRow(m);
  },
  write(m, out, at) {
    return writeLeaseRow(m, out, at);
  },
  encode(m) {
    const size = sizeLeaseRow(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeLeaseRow(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newLeaseRow();
    mergeLeaseRow(r, m);
    return m;
  },
};

/** `conclave.LeasesResponse` */
export interface LeasesResponse {
  header: ResponseHeader | null;
  leases: LeaseRow[];
  more: boolean;
  leaseCount: number;
  hidesSome: boolean;
}

const LeasesResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'Leases'],
  [3, 'More'],
  [4, 'LeaseCount'],
  [5, 'HidesSome'],
]);

export function newLeasesResponse(): LeasesResponse {
  return {
    header: null,
    leases: [],
    more: false,
    leaseCount: 0,
    hidesSome: false,
  };
}

export function sizeLeasesResponse(m: LeasesResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  for (let i = 0, leases = m.leases; i < leases.length; i++) {
    const size = sizeLeaseRow(leases[i] as LeaseRow);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.more) {
    n += 2;
  }
  if (m.leaseCount !== 0) {
    n += 1 + sizeNumber(m.leaseCount);
  }
  if (m.hidesSome) {
    n += 2;
  }
  return n;
}

export function writeLeasesResponse(
  m: LeasesResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  for (let i = 0, leases = m.leases; i < leases.length; i++) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeLeaseRow(leases[i] as LeaseRow, out, at);
  }
  if (m.more) {
    out[at++] = 24;
    out[at++] = 1;
  }
  if (m.leaseCount !== 0) {
    out[at++] = 32;
    at = writeNumber(m.leaseCount, out, at);
  }
  if (m.hidesSome) {
    out[at++] = 40;
    out[at++] = 1;
  }
  return at;
}

export function mergeLeasesResponse(r: Reader, m: LeasesResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = (m.header ??= newResponseHeader());
        const outer = r.enter();
        mergeResponseHeader(r, v);
        r.leave(outer);
        break;
      }
      case 18: {
        const v = newLeaseRow();
        const outer = r.enter();
        mergeLeaseRow(r, v);
        r.leave(outer);
        m.leases.push(v);
        break;
      }
      case 24: {
        m.more = r.bool();
        break;
      }
      case 32: {
        m.leaseCount = r.uint64Number();
        break;
      }
      case 40: {
        m.hidesSome = r.bool();
        break;
      }
      default:
        r.other(tag, 'LeasesResponse', LeasesResponseFields);
    }
  }
}

export const LeasesResponse: Codec<LeasesResponse> = {
  typeName: 'conclave.LeasesResponse',
  create(fields) {
    const m = newLeasesResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeLeasesResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeLeasesResponse(m, sizes);
    return writeLeasesResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeLeasesResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeLeasesResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newLeasesResponse();
    mergeLeasesResponse(r, m);
    return m;
  },
};

/** `conclave.LocksRequest` */
export interface LocksRequest {
  find: Uint8Array;
  limit: number;
}

const LocksRequestFields: FieldNames = new Map([
  [1, 'Find'],
  [2, 'Limit'],
]);

export function newLocksRequest(): LocksRequest {
  return {
    find: EMPTY_BYTES,
    limit: 0,
  };
}

export function sizeLocksRequest(m: LocksRequest): number {
  let n = 0;
  if (m.find.length !== 0) {
    n += 1 + sizeBytes(m.find);
  }
  if (m.limit !== 0) {
    n += 1 + sizeUint32(m.limit);
  }
  return n;
}

export function writeLocksRequest(
  m: LocksRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.find.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.find, out, at);
  }
  if (m.limit !== 0) {
    out[at++] = 16;
    at = writeUint32(m.limit, out, at);
  }
  return at;
}

export function mergeLocksRequest(r: Reader, m: LocksRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.find = r.view();
        break;
      }
      case 16: {
        m.limit = r.uint32();
        break;
      }
      default:
        r.other(tag, 'LocksRequest', LocksRequestFields);
    }
  }
}

export const LocksRequest: Codec<LocksRequest> = {
  typeName: 'conclave.LocksRequest',
  create(fields) {
    const m = newLocksRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeLocksRequest(m);
  },
  write(m, out, at) {
    return writeLocksRequest(m, out, at);
  },
  encode(m) {
    const size = sizeLocksRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeLocksRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newLocksRequest();
    mergeLocksRequest(r, m);
    return m;
  },
};

/** `conclave.LockPlace` */
export interface LockPlace {
  key: Uint8Array;
  lease: bigint;
  createRevision: number;
  value: Uint8Array;
  grantedTtl: number;
  ttl: number;
}

const LockPlaceFields: FieldNames = new Map([
  [1, 'Key'],
  [2, 'Lease'],
  [3, 'CreateRevision'],
  [4, 'Value'],
  [5, 'GrantedTtl'],
  [6, 'Ttl'],
]);

export function newLockPlace(): LockPlace {
  return {
    key: EMPTY_BYTES,
    lease: 0n,
    createRevision: 0,
    value: EMPTY_BYTES,
    grantedTtl: 0,
    ttl: 0,
  };
}

export function sizeLockPlace(m: LockPlace): number {
  let n = 0;
  if (m.key.length !== 0) {
    n += 1 + sizeBytes(m.key);
  }
  if (m.lease !== 0n) {
    n += 1 + sizeBigint(m.lease);
  }
  if (m.createRevision !== 0) {
    n += 1 + sizeNumber(m.createRevision);
  }
  if (m.value.length !== 0) {
    n += 1 + sizeBytes(m.value);
  }
  if (m.grantedTtl !== 0) {
    n += 1 + sizeNumber(m.grantedTtl);
  }
  if (m.ttl !== 0) {
    n += 1 + sizeNumber(m.ttl);
  }
  return n;
}

export function writeLockPlace(
  m: LockPlace,
  out: Uint8Array,
  at: number,
): number {
  if (m.key.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.key, out, at);
  }
  if (m.lease !== 0n) {
    out[at++] = 16;
    at = writeBigint(m.lease, out, at);
  }
  if (m.createRevision !== 0) {
    out[at++] = 24;
    at = writeNumber(m.createRevision, out, at);
  }
  if (m.value.length !== 0) {
    out[at++] = 34;
    at = writeBytes(m.value, out, at);
  }
  if (m.grantedTtl !== 0) {
    out[at++] = 40;
    at = writeNumber(m.grantedTtl, out, at);
  }
  if (m.ttl !== 0) {
    out[at++] = 48;
    at = writeNumber(m.ttl, out, at);
  }
  return at;
}

export function mergeLockPlace(r: Reader, m: LockPlace): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.key = r.view();
        break;
      }
      case 16: {
        m.lease = r.int64();
        break;
      }
      case 24: {
        m.createRevision = r.int64Number();
        break;
      }
      case 34: {
        m.value = r.view();
        break;
      }
      case 40: {
        m.grantedTtl = r.int64Number();
        break;
      }
      case 48: {
        m.ttl = r.int64Number();
        break;
      }
      default:
        r.other(tag, 'LockPlace', LockPlaceFields);
    }
  }
}

export const LockPlace: Codec<LockPlace> = {
  typeName: 'conclave.LockPlace',
  create(fields) {
    const m = newLockPlace();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeLockPlace(m);
  },
  write(m, out, at) {
    return writeLockPlace(m, out, at);
  },
  encode(m) {
    const size = sizeLockPlace(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeLockPlace(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newLockPlace();
    mergeLockPlace(r, m);
    return m;
  },
};

/** `conclave.LockQueue` */
export interface LockQueue {
  name: Uint8Array;
  places: LockPlace[];
  placeCount: number;
  maxHolders: number;
}

const LockQueueFields: FieldNames = new Map([
  [1, 'Name'],
  [2, 'Places'],
  [3, 'PlaceCount'],
  [4, 'MaxHolders'],
]);

export function newLockQueue(): LockQueue {
  return {
    name: EMPTY_BYTES,
    places: [],
    placeCount: 0,
    maxHolders: 0,
  };
}

export function sizeLockQueue(m: LockQueue, sizes: Sizes): number {
  let n = 0;
  if (m.name.length !== 0) {
    n += 1 + sizeBytes(m.name);
  }
  for (let i = 0, places = m.places; i < places.length; i++) {
    const size = sizeLockPlace(places[i] as LockPlace);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.placeCount !== 0) {
    n += 1 + sizeNumber(m.placeCount);
  }
  if (m.maxHolders !== 0) {
    n += 1 + sizeUint32(m.maxHolders);
  }
  return n;
}

export function writeLockQueue(
  m: LockQueue,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.name.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.name, out, at);
  }
  for (let i = 0, places = m.places; i < places.length; i++) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeLockPlace(places[i] as LockPlace, out, at);
  }
  if (m.placeCount !== 0) {
    out[at++] = 24;
    at = writeNumber(m.placeCount, out, at);
  }
  if (m.maxHolders !== 0) {
    out[at++] = 32;
    at = writeUint32(m.maxHolders, out, at);
  }
  return at;
}

export function mergeLockQueue(r: Reader, m: LockQueue): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.name = r.view();
        break;
      }
      case 18: {
        const v = newLockPlace();
        const outer = r.enter();
        mergeLockPlace(r, v);
        r.leave(outer);
        m.places.push(v);
        break;
      }
      case 24: {
        m.placeCount = r.uint64Number();
        break;
      }
      case 32: {
        m.maxHolders = r.uint32();
        break;
      }
      default:
        r.other(tag, 'LockQueue', LockQueueFields);
    }
  }
}

export const LockQueue: Codec<LockQueue> = {
  typeName: 'conclave.LockQueue',
  create(fields) {
    const m = newLockQueue();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeLockQueue(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeLockQueue(m, sizes);
    return writeLockQueue(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeLockQueue(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeLockQueue(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newLockQueue();
    mergeLockQueue(r, m);
    return m;
  },
};

/** `conclave.LocksResponse` */
export interface LocksResponse {
  header: ResponseHeader | null;
  locks: LockQueue[];
  lockCount: number;
  leaseCount: number;
  hidesSome: boolean;
}

const LocksResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'Locks'],
  [3, 'LockCount'],
  [4, 'LeaseCount'],
  [5, 'HidesSome'],
]);

export function newLocksResponse(): LocksResponse {
  return {
    header: null,
    locks: [],
    lockCount: 0,
    leaseCount: 0,
    hidesSome: false,
  };
}

export function sizeLocksResponse(m: LocksResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  for (let i = 0, locks = m.locks; i < locks.length; i++) {
    const place = sizes.reserve();
    const size = sizeLockQueue(locks[i] as LockQueue, sizes);
    sizes.fill(place, size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.lockCount !== 0) {
    n += 1 + sizeNumber(m.lockCount);
  }
  if (m.leaseCount !== 0) {
    n += 1 + sizeNumber(m.leaseCount);
  }
  if (m.hidesSome) {
    n += 2;
  }
  return n;
}

export function writeLocksResponse(
  m: LocksResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  for (let i = 0, locks = m.locks; i < locks.length; i++) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeLockQueue(locks[i] as LockQueue, out, at, sizes);
  }
  if (m.lockCount !== 0) {
    out[at++] = 24;
    at = writeNumber(m.lockCount, out, at);
  }
  if (m.leaseCount !== 0) {
    out[at++] = 32;
    at = writeNumber(m.leaseCount, out, at);
  }
  if (m.hidesSome) {
    out[at++] = 40;
    out[at++] = 1;
  }
  return at;
}

export function mergeLocksResponse(r: Reader, m: LocksResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = (m.header ??= newResponseHeader());
        const outer = r.enter();
        mergeResponseHeader(r, v);
        r.leave(outer);
        break;
      }
      case 18: {
        const v = newLockQueue();
        const outer = r.enter();
        mergeLockQueue(r, v);
        r.leave(outer);
        m.locks.push(v);
        break;
      }
      case 24: {
        m.lockCount = r.uint64Number();
        break;
      }
      case 32: {
        m.leaseCount = r.uint64Number();
        break;
      }
      case 40: {
        m.hidesSome = r.bool();
        break;
      }
      default:
        r.other(tag, 'LocksResponse', LocksResponseFields);
    }
  }
}

export const LocksResponse: Codec<LocksResponse> = {
  typeName: 'conclave.LocksResponse',
  create(fields) {
    const m = newLocksResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeLocksResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeLocksResponse(m, sizes);
    return writeLocksResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeLocksResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeLocksResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newLocksResponse();
    mergeLocksResponse(r, m);
    return m;
  },
};

/** `conclave.EventsRequest` */
export interface EventsRequest {
  memberID: bigint;
}

const EventsRequestFields: FieldNames = new Map([
  [1, 'Member_ID'],
]);

export function newEventsRequest(): EventsRequest {
  return {
    memberID: 0n,
  };
}

export function sizeEventsRequest(m: EventsRequest): number {
  let n = 0;
  if (m.memberID !== 0n) {
    n += 1 + sizeBigint(m.memberID);
  }
  return n;
}

export function writeEventsRequest(
  m: EventsRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.memberID !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.memberID, out, at);
  }
  return at;
}

export function mergeEventsRequest(r: Reader, m: EventsRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.memberID = r.uint64();
        break;
      }
      default:
        r.other(tag, 'EventsRequest', EventsRequestFields);
    }
  }
}

export const EventsRequest: Codec<EventsRequest> = {
  typeName: 'conclave.EventsRequest',
  create(fields) {
    const m = newEventsRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeEventsRequest(m);
  },
  write(m, out, at) {
    return writeEventsRequest(m, out, at);
  },
  encode(m) {
    const size = sizeEventsRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeEventsRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newEventsRequest();
    mergeEventsRequest(r, m);
    return m;
  },
};

/** `conclave.ClusterEvent` */
export interface ClusterEvent {
  timeMs: number;
  type: ClusterEventType;
  memberID: bigint;
  name: string;
  term: number;
  peerURLs: string[];
  isLearner: boolean;
  version: string;
  unclean: boolean;
}

const ClusterEventFields: FieldNames = new Map([
  [1, 'TimeMs'],
  [2, 'Type'],
  [3, 'Member_ID'],
  [4, 'Name'],
  [5, 'Term'],
  [6, 'PeerURLs'],
  [7, 'IsLearner'],
  [8, 'Version'],
  [9, 'Unclean'],
]);

export function newClusterEvent(): ClusterEvent {
  return {
    timeMs: 0,
    type: 0,
    memberID: 0n,
    name: '',
    term: 0,
    peerURLs: [],
    isLearner: false,
    version: '',
    unclean: false,
  };
}

export function sizeClusterEvent(m: ClusterEvent): number {
  let n = 0;
  if (m.timeMs !== 0) {
    n += 1 + sizeNumber(m.timeMs);
  }
  if (m.type !== 0) {
    n += 1 + sizeInt32(m.type);
  }
  if (m.memberID !== 0n) {
    n += 1 + sizeBigint(m.memberID);
  }
  if (m.name !== '') {
    n += 1 + sizeString(m.name);
  }
  if (m.term !== 0) {
    n += 1 + sizeNumber(m.term);
  }
  for (let i = 0, peerURLs = m.peerURLs; i < peerURLs.length; i++) {
    n += 1 + sizeString(peerURLs[i] as string);
  }
  if (m.isLearner) {
    n += 2;
  }
  if (m.version !== '') {
    n += 1 + sizeString(m.version);
  }
  if (m.unclean) {
    n += 2;
  }
  return n;
}

export function writeClusterEvent(
  m: ClusterEvent,
  out: Uint8Array,
  at: number,
): number {
  if (m.timeMs !== 0) {
    out[at++] = 8;
    at = writeNumber(m.timeMs, out, at);
  }
  if (m.type !== 0) {
    out[at++] = 16;
    at = writeInt32(m.type, out, at);
  }
  if (m.memberID !== 0n) {
    out[at++] = 24;
    at = writeBigint(m.memberID, out, at);
  }
  if (m.name !== '') {
    out[at++] = 34;
    at = writeString(m.name, out, at);
  }
  if (m.term !== 0) {
    out[at++] = 40;
    at = writeNumber(m.term, out, at);
  }
  for (let i = 0, peerURLs = m.peerURLs; i < peerURLs.length; i++) {
    out[at++] = 50;
    at = writeString(peerURLs[i] as string, out, at);
  }
  if (m.isLearner) {
    out[at++] = 56;
    out[at++] = 1;
  }
  if (m.version !== '') {
    out[at++] = 66;
    at = writeString(m.version, out, at);
  }
  if (m.unclean) {
    out[at++] = 72;
    out[at++] = 1;
  }
  return at;
}

export function mergeClusterEvent(r: Reader, m: ClusterEvent): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.timeMs = r.int64Number();
        break;
      }
      case 16: {
        m.type = r.int32();
        break;
      }
      case 24: {
        m.memberID = r.uint64();
        break;
      }
      case 34: {
        m.name = r.string();
        break;
      }
      case 40: {
        m.term = r.uint64Number();
        break;
      }
      case 50: {
        m.peerURLs.push(r.string());
        break;
      }
      case 56: {
        m.isLearner = r.bool();
        break;
      }
      case 66: {
        m.version = r.string();
        break;
      }
      case 72: {
        m.unclean = r.bool();
        break;
      }
      default:
        r.other(tag, 'ClusterEvent', ClusterEventFields);
    }
  }
}

export const ClusterEvent: Codec<ClusterEvent> = {
  typeName: 'conclave.ClusterEvent',
  create(fields) {
    const m = newClusterEvent();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeClusterEvent(m);
  },
  write(m, out, at) {
    return writeClusterEvent(m, out, at);
  },
  encode(m) {
    const size = sizeClusterEvent(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeClusterEvent(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newClusterEvent();
    mergeClusterEvent(r, m);
    return m;
  },
};

/** `conclave.EventsResponse` */
export interface EventsResponse {
  header: ResponseHeader | null;
  events: ClusterEvent[];
}

const EventsResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'Events'],
]);

export function newEventsResponse(): EventsResponse {
  return {
    header: null,
    events: [],
  };
}

export function sizeEventsResponse(m: EventsResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  for (let i = 0, events = m.events; i < events.length; i++) {
    const size = sizeClusterEvent(events[i] as ClusterEvent);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeEventsResponse(
  m: EventsResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  for (let i = 0, events = m.events; i < events.length; i++) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeClusterEvent(events[i] as ClusterEvent, out, at);
  }
  return at;
}

export function mergeEventsResponse(r: Reader, m: EventsResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = (m.header ??= newResponseHeader());
        const outer = r.enter();
        mergeResponseHeader(r, v);
        r.leave(outer);
        break;
      }
      case 18: {
        const v = newClusterEvent();
        const outer = r.enter();
        mergeClusterEvent(r, v);
        r.leave(outer);
        m.events.push(v);
        break;
      }
      default:
        r.other(tag, 'EventsResponse', EventsResponseFields);
    }
  }
}

export const EventsResponse: Codec<EventsResponse> = {
  typeName: 'conclave.EventsResponse',
  create(fields) {
    const m = newEventsResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeEventsResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeEventsResponse(m, sizes);
    return writeEventsResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeEventsResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeEventsResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newEventsResponse();
    mergeEventsResponse(r, m);
    return m;
  },
};

/** `conclave.GatewaysRequest` */
export interface GatewaysRequest {
  memberID: bigint;
}

const GatewaysRequestFields: FieldNames = new Map([
  [1, 'Member_ID'],
]);

export function newGatewaysRequest(): GatewaysRequest {
  return {
    memberID: 0n,
  };
}

export function sizeGatewaysRequest(m: GatewaysRequest): number {
  let n = 0;
  if (m.memberID !== 0n) {
    n += 1 + sizeBigint(m.memberID);
  }
  return n;
}

export function writeGatewaysRequest(
  m: GatewaysRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.memberID !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.memberID, out, at);
  }
  return at;
}

export function mergeGatewaysRequest(r: Reader, m: GatewaysRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.memberID = r.uint64();
        break;
      }
      default:
        r.other(tag, 'GatewaysRequest', GatewaysRequestFields);
    }
  }
}

export const GatewaysRequest: Codec<GatewaysRequest> = {
  typeName: 'conclave.GatewaysRequest',
  create(fields) {
    const m = newGatewaysRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeGatewaysRequest(m);
  },
  write(m, out, at) {
    return writeGatewaysRequest(m, out, at);
  },
  encode(m) {
    const size = sizeGatewaysRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeGatewaysRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newGatewaysRequest();
    mergeGatewaysRequest(r, m);
    return m;
  },
};

/** `conclave.GatewayLink` */
export interface GatewayLink {
  instance: bigint;
  name: string;
  address: string;
  connectedMs: number;
}

const GatewayLinkFields: FieldNames = new Map([
  [1, 'Instance'],
  [2, 'Name'],
  [3, 'Address'],
  [4, 'ConnectedMs'],
]);

export function newGatewayLink(): GatewayLink {
  return {
    instance: 0n,
    name: '',
    address: '',
    connectedMs: 0,
  };
}

export function sizeGatewayLink(m: GatewayLink): number {
  let n = 0;
  if (m.instance !== 0n) {
    n += 1 + sizeBigint(m.instance);
  }
  if (m.name !== '') {
    n += 1 + sizeString(m.name);
  }
  if (m.address !== '') {
    n += 1 + sizeString(m.address);
  }
  if (m.connectedMs !== 0) {
    n += 1 + sizeNumber(m.connectedMs);
  }
  return n;
}

export function writeGatewayLink(
  m: GatewayLink,
  out: Uint8Array,
  at: number,
): number {
  if (m.instance !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.instance, out, at);
  }
  if (m.name !== '') {
    out[at++] = 18;
    at = writeString(m.name, out, at);
  }
  if (m.address !== '') {
    out[at++] = 26;
    at = writeString(m.address, out, at);
  }
  if (m.connectedMs !== 0) {
    out[at++] = 32;
    at = writeNumber(m.connectedMs, out, at);
  }
  return at;
}

export function mergeGatewayLink(r: Reader, m: GatewayLink): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.instance = r.uint64();
        break;
      }
      case 18: {
        m.name = r.string();
        break;
      }
      case 26: {
        m.address = r.string();
        break;
      }
      case 32: {
        m.connectedMs = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'GatewayLink', GatewayLinkFields);
    }
  }
}

export const GatewayLink: Codec<GatewayLink> = {
  typeName: 'conclave.GatewayLink',
  create(fields) {
    const m = newGatewayLink();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeGatewayLink(m);
  },
  write(m, out, at) {
    return writeGatewayLink(m, out, at);
  },
  encode(m) {
    const size = sizeGatewayLink(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeGatewayLink(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newGatewayLink();
    mergeGatewayLink(r, m);
    return m;
  },
};

/** `conclave.GatewaysResponse` */
export interface GatewaysResponse {
  header: ResponseHeader | null;
  gateways: GatewayLink[];
}

const GatewaysResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'Gateways'],
]);

export function newGatewaysResponse(): GatewaysResponse {
  return {
    header: null,
    gateways: [],
  };
}

export function sizeGatewaysResponse(m: GatewaysResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  for (let i = 0, gateways = m.gateways; i < gateways.length; i++) {
    const size = sizeGatewayLink(gateways[i] as GatewayLink);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeGatewaysResponse(
  m: GatewaysResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  for (let i = 0, gateways = m.gateways; i < gateways.length; i++) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeGatewayLink(gateways[i] as GatewayLink, out, at);
  }
  return at;
}

export function mergeGatewaysResponse(r: Reader, m: GatewaysResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = (m.header ??= newResponseHeader());
        const outer = r.enter();
        mergeResponseHeader(r, v);
        r.leave(outer);
        break;
      }
      case 18: {
        const v = newGatewayLink();
        const outer = r.enter();
        mergeGatewayLink(r, v);
        r.leave(outer);
        m.gateways.push(v);
        break;
      }
      default:
        r.other(tag, 'GatewaysResponse', GatewaysResponseFields);
    }
  }
}

export const GatewaysResponse: Codec<GatewaysResponse> = {
  typeName: 'conclave.GatewaysResponse',
  create(fields) {
    const m = newGatewaysResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeGatewaysResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeGatewaysResponse(m, sizes);
    return writeGatewaysResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeGatewaysResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeGatewaysResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newGatewaysResponse();
    mergeGatewaysResponse(r, m);
    return m;
  },
};

// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  EMPTY_BYTES,
} from '@conclave/base';
import {
  allocate,
} from '../protobuf/allocate.js';
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  tableCodec,
} from '../protobuf/compact.js';
import {
  Reader,
  type FieldNames,
} from '../protobuf/reader.js';
import {
  Sizes,
  checkEnd,
  sizeBigint,
  sizeBytes,
  sizeInt32,
  sizeNumber,
  sizePackedBigint,
  sizePackedInt32,
  sizeString,
  sizeUint32,
  writeBigint,
  writeBytes,
  writeInt32,
  writeNumber,
  writePackedBigint,
  writePackedInt32,
  writeString,
  writeUint32,
} from '../protobuf/writer.js';
import {
  ResponseHeader,
  mergeResponseHeader,
  newResponseHeader,
  sizeResponseHeader,
  writeResponseHeader,
} from './rpc.js';
import {
  UpgradeReport,
} from './upgrade.js';
import {
  Lease,
  mergeLease,
  newLease,
  sizeLease,
  writeLease,
} from './lease.js';
import {
  KeyValue,
  mergeKeyValue,
  newKeyValue,
  sizeKeyValue,
  writeKeyValue,
} from './mvcc.js';
import {
  Role,
  User,
  mergeRole,
  mergeUser,
  newRole,
  newUser,
  sizeRole,
  sizeUser,
  writeRole,
  writeUser,
} from './auth.js';

/** `conclave.ImportStep`. Unknown values are kept, hence any number. */
export const ImportStep = {
  BEGIN: 0,
  COPY: 1,
  OPEN: 2,
  FOLLOW: 3,
  END: 4,
} as const;
export type ImportStep = number;

/** `conclave.ChangesSinceRequest` */
export interface ChangesSinceRequest {
  revision: number;
  readers: ReaderCredentials[];
}

const ChangesSinceRequestFields: FieldNames = new Map([
  [1, 'Revision'],
  [2, 'Readers'],
]);

export function newChangesSinceRequest(): ChangesSinceRequest {
  return {
    revision: 0,
    readers: [],
  };
}

export function sizeChangesSinceRequest(m: ChangesSinceRequest, sizes: Sizes): number {
  let n = 0;
  if (m.revision !== 0) {
    n += 1 + sizeNumber(m.revision);
  }
  for (let i = 0, readers = m.readers; i < readers.length; i++) {
    const size = sizeReaderCredentials(readers[i] as ReaderCredentials);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeChangesSinceRequest(m: ChangesSinceRequest, out: Uint8Array, at: number, sizes: Sizes): number {
  if (m.revision !== 0) {
    out[at++] = 8;
    at = writeNumber(m.revision, out, at);
  }
  for (let i = 0, readers = m.readers; i < readers.length; i++) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeReaderCredentials(readers[i] as ReaderCredentials, out, at);
  }
  return at;
}

export function mergeChangesSinceRequest(r: Reader, m: ChangesSinceRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.revision = r.int64Number();
        break;
      }
      case 18: {
        const v = newReaderCredentials();
        const outer = r.enter();
        mergeReaderCredentials(r, v);
        r.leave(outer);
        m.readers.push(v);
        break;
      }
      default:
        r.other(tag, 'ChangesSinceRequest', ChangesSinceRequestFields);
    }
  }
}

export const ChangesSinceRequest: Codec<ChangesSinceRequest> = {
  typeName: 'conclave.ChangesSinceRequest',
  create(fields) {
    const m = newChangesSinceRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeChangesSinceRequest(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeChangesSinceRequest(m, sizes);
    return writeChangesSinceRequest(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeChangesSinceRequest(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeChangesSinceRequest(m, out, 0, sizes), size);
    return out;
  },
  merge: mergeChangesSinceRequest,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newChangesSinceRequest();
    mergeChangesSinceRequest(r, m);
    return m;
  },
};

/** `conclave.ReaderCredentials` */
export interface ReaderCredentials {
  metadata: string[];
  authVersion: number;
}

const ReaderCredentialsFields: FieldNames = new Map([
  [1, 'Metadata'],
  [2, 'AuthVersion'],
]);

export function newReaderCredentials(): ReaderCredentials {
  return {
    metadata: [],
    authVersion: 0,
  };
}

export function sizeReaderCredentials(m: ReaderCredentials): number {
  let n = 0;
  for (let i = 0, metadata = m.metadata; i < metadata.length; i++) {
    n += 1 + sizeString(metadata[i] as string);
  }
  if (m.authVersion !== 0) {
    n += 1 + sizeNumber(m.authVersion);
  }
  return n;
}

export function writeReaderCredentials(m: ReaderCredentials, out: Uint8Array, at: number): number {
  for (let i = 0, metadata = m.metadata; i < metadata.length; i++) {
    out[at++] = 10;
    at = writeString(metadata[i] as string, out, at);
  }
  if (m.authVersion !== 0) {
    out[at++] = 16;
    at = writeNumber(m.authVersion, out, at);
  }
  return at;
}

export function mergeReaderCredentials(r: Reader, m: ReaderCredentials): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.metadata.push(r.string());
        break;
      }
      case 16: {
        m.authVersion = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'ReaderCredentials', ReaderCredentialsFields);
    }
  }
}

export const ReaderCredentials: Codec<ReaderCredentials> = {
  typeName: 'conclave.ReaderCredentials',
  create(fields) {
    const m = newReaderCredentials();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeReaderCredentials(m);
  },
  write(m, out, at) {
    return writeReaderCredentials(m, out, at);
  },
  encode(m) {
    const size = sizeReaderCredentials(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeReaderCredentials(m, out, 0), size);
    return out;
  },
  merge: mergeReaderCredentials,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newReaderCredentials();
    mergeReaderCredentials(r, m);
    return m;
  },
};

/** `conclave.ChangesSinceResponse` */
export interface ChangesSinceResponse {
  header: ResponseHeader | null;
  isOpen: boolean;
  isComplete: boolean;
  keys: Uint8Array;
  authVersion: number;
  accepted: Uint8Array;
  readable: ReadableKeys[];
}

const ChangesSinceResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'IsOpen'],
  [3, 'IsComplete'],
  [4, 'Keys'],
  [5, 'AuthVersion'],
  [6, 'Accepted'],
  [7, 'Readable'],
]);

export function newChangesSinceResponse(): ChangesSinceResponse {
  return {
    header: null,
    isOpen: false,
    isComplete: false,
    keys: EMPTY_BYTES,
    authVersion: 0,
    accepted: EMPTY_BYTES,
    readable: [],
  };
}

export function sizeChangesSinceResponse(m: ChangesSinceResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.isOpen) {
    n += 2;
  }
  if (m.isComplete) {
    n += 2;
  }
  if (m.keys.length !== 0) {
    n += 1 + sizeBytes(m.keys);
  }
  if (m.authVersion !== 0) {
    n += 1 + sizeNumber(m.authVersion);
  }
  if (m.accepted.length !== 0) {
    n += 1 + sizeBytes(m.accepted);
  }
  for (let i = 0, readable = m.readable; i < readable.length; i++) {
    const size = sizeReadableKeys(readable[i] as ReadableKeys);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeChangesSinceResponse(m: ChangesSinceResponse, out: Uint8Array, at: number, sizes: Sizes): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  if (m.isOpen) {
    out[at++] = 16;
    out[at++] = 1;
  }
  if (m.isComplete) {
    out[at++] = 24;
    out[at++] = 1;
  }
  if (m.keys.length !== 0) {
    out[at++] = 34;
    at = writeBytes(m.keys, out, at);
  }
  if (m.authVersion !== 0) {
    out[at++] = 40;
    at = writeNumber(m.authVersion, out, at);
  }
  if (m.accepted.length !== 0) {
    out[at++] = 50;
    at = writeBytes(m.accepted, out, at);
  }
  for (let i = 0, readable = m.readable; i < readable.length; i++) {
    out[at++] = 58;
    at = writeUint32(sizes.next(), out, at);
    at = writeReadableKeys(readable[i] as ReadableKeys, out, at);
  }
  return at;
}

export function mergeChangesSinceResponse(r: Reader, m: ChangesSinceResponse): void {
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
        m.isOpen = r.bool();
        break;
      }
      case 24: {
        m.isComplete = r.bool();
        break;
      }
      case 34: {
        m.keys = r.view();
        break;
      }
      case 40: {
        m.authVersion = r.uint64Number();
        break;
      }
      case 50: {
        m.accepted = r.view();
        break;
      }
      case 58: {
        const v = newReadableKeys();
        const outer = r.enter();
        mergeReadableKeys(r, v);
        r.leave(outer);
        m.readable.push(v);
        break;
      }
      default:
        r.other(tag, 'ChangesSinceResponse', ChangesSinceResponseFields);
    }
  }
}

export const ChangesSinceResponse: Codec<ChangesSinceResponse> = {
  typeName: 'conclave.ChangesSinceResponse',
  create(fields) {
    const m = newChangesSinceResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeChangesSinceResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeChangesSinceResponse(m, sizes);
    return writeChangesSinceResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeChangesSinceResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeChangesSinceResponse(m, out, 0, sizes), size);
    return out;
  },
  merge: mergeChangesSinceResponse,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newChangesSinceResponse();
    mergeChangesSinceResponse(r, m);
    return m;
  },
};

/** `conclave.ReadableKeys` */
export interface ReadableKeys {
  readers: number[];
  bounds: Uint8Array[];
}

const ReadableKeysFields: FieldNames = new Map([
  [1, 'Readers'],
  [2, 'Bounds'],
]);

export function newReadableKeys(): ReadableKeys {
  return {
    readers: [],
    bounds: [],
  };
}

export function sizeReadableKeys(m: ReadableKeys): number {
  let n = 0;
  if (m.readers.length !== 0) {
    const size = sizePackedInt32(m.readers);
    n += 1 + sizeUint32(size) + size;
  }
  for (let i = 0, bounds = m.bounds; i < bounds.length; i++) {
    n += 1 + sizeBytes(bounds[i] as Uint8Array);
  }
  return n;
}

export function writeReadableKeys(m: ReadableKeys, out: Uint8Array, at: number): number {
  if (m.readers.length !== 0) {
    out[at++] = 10;
    at = writePackedInt32(m.readers, out, at);
  }
  for (let i = 0, bounds = m.bounds; i < bounds.length; i++) {
    out[at++] = 18;
    at = writeBytes(bounds[i] as Uint8Array, out, at);
  }
  return at;
}

export function mergeReadableKeys(r: Reader, m: ReadableKeys): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.readers.push(r.int32());
        break;
      }
      case 10: {
        const outer = r.enter();
        while (r.pos < r.end) m.readers.push(r.int32());
        r.leave(outer);
        break;
      }
      case 18: {
        m.bounds.push(r.view());
        break;
      }
      default:
        r.other(tag, 'ReadableKeys', ReadableKeysFields);
    }
  }
}

export const ReadableKeys: Codec<ReadableKeys> = {
  typeName: 'conclave.ReadableKeys',
  create(fields) {
    const m = newReadableKeys();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeReadableKeys(m);
  },
  write(m, out, at) {
    return writeReadableKeys(m, out, at);
  },
  encode(m) {
    const size = sizeReadableKeys(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeReadableKeys(m, out, 0), size);
    return out;
  },
  merge: mergeReadableKeys,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newReadableKeys();
    mergeReadableKeys(r, m);
    return m;
  },
};

/** `conclave.TokenRenewRequest` */
export interface TokenRenewRequest {
  tokens: string[];
}
export const TokenRenewRequest: Codec<TokenRenewRequest> = /* @__PURE__ */ tableCodec('conclave.TokenRenewRequest', 'tokens:s*1');

/** `conclave.TokenRenewResponse` */
export type TokenRenewResponse = object;
export const TokenRenewResponse: Codec<TokenRenewResponse> = /* @__PURE__ */ tableCodec('conclave.TokenRenewResponse', '');

/** `conclave.TokenFetchRequest` */
export interface TokenFetchRequest {
  tokens: string[];
  appliedIndex: number;
}
export const TokenFetchRequest: Codec<TokenFetchRequest> = /* @__PURE__ */ tableCodec('conclave.TokenFetchRequest', 'tokens:s*1 appliedIndex:N2');

/** `conclave.TokenFetchResponse` */
export interface TokenFetchResponse {
  tokens: ValidToken[];
}
export const TokenFetchResponse: Codec<TokenFetchResponse> = /* @__PURE__ */ tableCodec('conclave.TokenFetchResponse', 'tokens:m*1', () => [ValidToken]);

/** `conclave.ValidToken` */
export interface ValidToken {
  token: string;
  username: string;
  remainingMs: number;
}
export const ValidToken: Codec<ValidToken> = /* @__PURE__ */ tableCodec('conclave.ValidToken', 'token:s1 username:s2 remainingMs:N3');

/** `conclave.SessionOpenRequest` */
export type SessionOpenRequest = object;
export const SessionOpenRequest: Codec<SessionOpenRequest> = /* @__PURE__ */ tableCodec('conclave.SessionOpenRequest', '');

/** `conclave.SessionOpenResponse` */
export type SessionOpenResponse = object;
export const SessionOpenResponse: Codec<SessionOpenResponse> = /* @__PURE__ */ tableCodec('conclave.SessionOpenResponse', '');

/** `conclave.SessionCloseRequest` */
export type SessionCloseRequest = object;
export const SessionCloseRequest: Codec<SessionCloseRequest> = /* @__PURE__ */ tableCodec('conclave.SessionCloseRequest', '');

/** `conclave.SessionCloseResponse` */
export type SessionCloseResponse = object;
export const SessionCloseResponse: Codec<SessionCloseResponse> = /* @__PURE__ */ tableCodec('conclave.SessionCloseResponse', '');

/** `conclave.SessionOpen` */
export interface SessionOpen {
  session: bigint;
}
export const SessionOpen: Codec<SessionOpen> = /* @__PURE__ */ tableCodec('conclave.SessionOpen', 'session:L1');

/** `conclave.SessionClose` */
export interface SessionClose {
  session: bigint;
}
export const SessionClose: Codec<SessionClose> = /* @__PURE__ */ tableCodec('conclave.SessionClose', 'session:L1');

/** `conclave.FeatureSet` */
export interface FeatureSet {
  feature: number;
  report: UpgradeReport | null;
}
export const FeatureSet: Codec<FeatureSet> = /* @__PURE__ */ tableCodec('conclave.FeatureSet', 'feature:N1 report:m2', () => [UpgradeReport]);

/** `conclave.TimelineStart` */
export interface TimelineStart {
  archiveId: bigint;
  timelineId: bigint;
  parentId: bigint;
  index: number;
}
export const TimelineStart: Codec<TimelineStart> = /* @__PURE__ */ tableCodec('conclave.TimelineStart', 'archiveId:L1 timelineId:L2 parentId:L3 index:N4');

/** `conclave.RecoveryStart` */
export interface RecoveryStart {
  skipsRevisions: boolean;
  highestRevision: number;
  revisionBound: number;
  removedStandbys: number;
}
export const RecoveryStart: Codec<RecoveryStart> = /* @__PURE__ */ tableCodec('conclave.RecoveryStart', 'skipsRevisions:o1 highestRevision:N2 revisionBound:N3 removedStandbys:u4');

/** `conclave.GapCross` */
export type GapCross = object;
export const GapCross: Codec<GapCross> = /* @__PURE__ */ tableCodec('conclave.GapCross', '');

/** `conclave.LeaseExpire` */
export interface LeaseExpire {
  leaseID: bigint[];
  term: number;
}

const LeaseExpireFields: FieldNames = new Map([
  [1, 'Lease_ID'],
  [2, 'Term'],
]);

export function newLeaseExpire(): LeaseExpire {
  return {
    leaseID: [],
    term: 0,
  };
}

export function sizeLeaseExpire(m: LeaseExpire): number {
  let n = 0;
  if (m.leaseID.length !== 0) {
    const size = sizePackedBigint(m.leaseID);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.term !== 0) {
    n += 1 + sizeNumber(m.term);
  }
  return n;
}

export function writeLeaseExpire(m: LeaseExpire, out: Uint8Array, at: number): number {
  if (m.leaseID.length !== 0) {
    out[at++] = 10;
    at = writePackedBigint(m.leaseID, out, at);
  }
  if (m.term !== 0) {
    out[at++] = 16;
    at = writeNumber(m.term, out, at);
  }
  return at;
}

export function mergeLeaseExpire(r: Reader, m: LeaseExpire): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.leaseID.push(r.int64());
        break;
      }
      case 10: {
        const outer = r.enter();
        while (r.pos < r.end) m.leaseID.push(r.int64());
        r.leave(outer);
        break;
      }
      case 16: {
        m.term = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'LeaseExpire', LeaseExpireFields);
    }
  }
}

export const LeaseExpire: Codec<LeaseExpire> = {
  typeName: 'conclave.LeaseExpire',
  create(fields) {
    const m = newLeaseExpire();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeLeaseExpire(m);
  },
  write(m, out, at) {
    return writeLeaseExpire(m, out, at);
  },
  encode(m) {
    const size = sizeLeaseExpire(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeLeaseExpire(m, out, 0), size);
    return out;
  },
  merge: mergeLeaseExpire,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newLeaseExpire();
    mergeLeaseExpire(r, m);
    return m;
  },
};

/** `conclave.V2Request` */
export interface V2Request {
  ID: bigint;
  method: string;
  path: string;
  val: string;
  dir: boolean;
  prevValue: string;
  prevIndex: number;
  prevExist: boolean | null;
  expiration: bigint;
  wait: boolean;
  since: number;
  recursive: boolean;
  sorted: boolean;
  quorum: boolean;
  time: bigint;
  stream: boolean;
  refresh: boolean | null;
  resumed: boolean;
}

const V2RequestFields: FieldNames = new Map([
  [1, 'ID'],
  [2, 'Method'],
  [3, 'Path'],
  [4, 'Val'],
  [5, 'Dir'],
  [6, 'PrevValue'],
  [7, 'PrevIndex'],
  [8, 'PrevExist'],
  [9, 'Expiration'],
  [10, 'Wait'],
  [11, 'Since'],
  [12, 'Recursive'],
  [13, 'Sorted'],
  [14, 'Quorum'],
  [15, 'Time'],
  [16, 'Stream'],
  [17, 'Refresh'],
  [1000, 'Resumed'],
]);

export function newV2Request(): V2Request {
  return {
    ID: 0n,
    method: '',
    path: '',
    val: '',
    dir: false,
    prevValue: '',
    prevIndex: 0,
    prevExist: null,
    expiration: 0n,
    wait: false,
    since: 0,
    recursive: false,
    sorted: false,
    quorum: false,
    time: 0n,
    stream: false,
    refresh: null,
    resumed: false,
  };
}

export function sizeV2Request(m: V2Request): number {
  let n = 0;
  if (m.ID !== 0n) {
    n += 1 + sizeBigint(m.ID);
  }
  if (m.method !== '') {
    n += 1 + sizeString(m.method);
  }
  if (m.path !== '') {
    n += 1 + sizeString(m.path);
  }
  if (m.val !== '') {
    n += 1 + sizeString(m.val);
  }
  if (m.dir) {
    n += 2;
  }
  if (m.prevValue !== '') {
    n += 1 + sizeString(m.prevValue);
  }
  if (m.prevIndex !== 0) {
    n += 1 + sizeNumber(m.prevIndex);
  }
  if (m.prevExist !== null) {
    n += 2;
  }
  if (m.expiration !== 0n) {
    n += 1 + sizeBigint(m.expiration);
  }
  if (m.wait) {
    n += 2;
  }
  if (m.since !== 0) {
    n += 1 + sizeNumber(m.since);
  }
  if (m.recursive) {
    n += 2;
  }
  if (m.sorted) {
    n += 2;
  }
  if (m.quorum) {
    n += 2;
  }
  if (m.time !== 0n) {
    n += 1 + sizeBigint(m.time);
  }
  if (m.stream) {
    n += 3;
  }
  if (m.refresh !== null) {
    n += 3;
  }
  if (m.resumed) {
    n += 3;
  }
  return n;
}

export function writeV2Request(m: V2Request, out: Uint8Array, at: number): number {
  if (m.ID !== 0n) {
    out[at++] = 8;
    at = writeBigint(m.ID, out, at);
  }
  if (m.method !== '') {
    out[at++] = 18;
    at = writeString(m.method, out, at);
  }
  if (m.path !== '') {
    out[at++] = 26;
    at = writeString(m.path, out, at);
  }
  if (m.val !== '') {
    out[at++] = 34;
    at = writeString(m.val, out, at);
  }
  if (m.dir) {
    out[at++] = 40;
    out[at++] = 1;
  }
  if (m.prevValue !== '') {
    out[at++] = 50;
    at = writeString(m.prevValue, out, at);
  }
  if (m.prevIndex !== 0) {
    out[at++] = 56;
    at = writeNumber(m.prevIndex, out, at);
  }
  if (m.prevExist !== null) {
    out[at++] = 64;
    out[at++] = m.prevExist ? 1 : 0;
  }
  if (m.expiration !== 0n) {
    out[at++] = 72;
    at = writeBigint(m.expiration, out, at);
  }
  if (m.wait) {
    out[at++] = 80;
    out[at++] = 1;
  }
  if (m.since !== 0) {
    out[at++] = 88;
    at = writeNumber(m.since, out, at);
  }
  if (m.recursive) {
    out[at++] = 96;
    out[at++] = 1;
  }
  if (m.sorted) {
    out[at++] = 104;
    out[at++] = 1;
  }
  if (m.quorum) {
    out[at++] = 112;
    out[at++] = 1;
  }
  if (m.time !== 0n) {
    out[at++] = 120;
    at = writeBigint(m.time, out, at);
  }
  if (m.stream) {
    out[at++] = 128;
    out[at++] = 1;
    out[at++] = 1;
  }
  if (m.refresh !== null) {
    out[at++] = 136;
    out[at++] = 1;
    out[at++] = m.refresh ? 1 : 0;
  }
  if (m.resumed) {
    out[at++] = 192;
    out[at++] = 62;
    out[at++] = 1;
  }
  return at;
}

export function mergeV2Request(r: Reader, m: V2Request): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.ID = r.uint64();
        break;
      }
      case 18: {
        m.method = r.string();
        break;
      }
      case 26: {
        m.path = r.string();
        break;
      }
      case 34: {
        m.val = r.string();
        break;
      }
      case 40: {
        m.dir = r.bool();
        break;
      }
      case 50: {
        m.prevValue = r.string();
        break;
      }
      case 56: {
        m.prevIndex = r.uint64Number();
        break;
      }
      case 64: {
        m.prevExist = r.bool();
        break;
      }
      case 72: {
        m.expiration = r.int64();
        break;
      }
      case 80: {
        m.wait = r.bool();
        break;
      }
      case 88: {
        m.since = r.uint64Number();
        break;
      }
      case 96: {
        m.recursive = r.bool();
        break;
      }
      case 104: {
        m.sorted = r.bool();
        break;
      }
      case 112: {
        m.quorum = r.bool();
        break;
      }
      case 120: {
        m.time = r.int64();
        break;
      }
      case 128: {
        m.stream = r.bool();
        break;
      }
      case 136: {
        m.refresh = r.bool();
        break;
      }
      case 8000: {
        m.resumed = r.bool();
        break;
      }
      default:
        r.other(tag, 'V2Request', V2RequestFields);
    }
  }
}

export const V2Request: Codec<V2Request> = {
  typeName: 'conclave.V2Request',
  create(fields) {
    const m = newV2Request();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeV2Request(m);
  },
  write(m, out, at) {
    return writeV2Request(m, out, at);
  },
  encode(m) {
    const size = sizeV2Request(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeV2Request(m, out, 0), size);
    return out;
  },
  merge: mergeV2Request,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newV2Request();
    mergeV2Request(r, m);
    return m;
  },
};

/** `conclave.V2Response` */
export interface V2Response {
  etcdIndex: number;
  raftIndex: number;
  raftTerm: number;
  event: Uint8Array;
  error: V2Error | null;
  created: boolean;
}

const V2ResponseFields: FieldNames = new Map([
  [1, 'EtcdIndex'],
  [2, 'RaftIndex'],
  [3, 'RaftTerm'],
  [4, 'Event'],
  [5, 'Error'],
  [6, 'Created'],
]);

export function newV2Response(): V2Response {
  return {
    etcdIndex: 0,
    raftIndex: 0,
    raftTerm: 0,
    event: EMPTY_BYTES,
    error: null,
    created: false,
  };
}

export function sizeV2Response(m: V2Response, sizes: Sizes): number {
  let n = 0;
  if (m.etcdIndex !== 0) {
    n += 1 + sizeNumber(m.etcdIndex);
  }
  if (m.raftIndex !== 0) {
    n += 1 + sizeNumber(m.raftIndex);
  }
  if (m.raftTerm !== 0) {
    n += 1 + sizeNumber(m.raftTerm);
  }
  if (m.event.length !== 0) {
    n += 1 + sizeBytes(m.event);
  }
  if (m.error !== null) {
    const size = sizeV2Error(m.error);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.created) {
    n += 2;
  }
  return n;
}

export function writeV2Response(m: V2Response, out: Uint8Array, at: number, sizes: Sizes): number {
  if (m.etcdIndex !== 0) {
    out[at++] = 8;
    at = writeNumber(m.etcdIndex, out, at);
  }
  if (m.raftIndex !== 0) {
    out[at++] = 16;
    at = writeNumber(m.raftIndex, out, at);
  }
  if (m.raftTerm !== 0) {
    out[at++] = 24;
    at = writeNumber(m.raftTerm, out, at);
  }
  if (m.event.length !== 0) {
    out[at++] = 34;
    at = writeBytes(m.event, out, at);
  }
  if (m.error !== null) {
    out[at++] = 42;
    at = writeUint32(sizes.next(), out, at);
    at = writeV2Error(m.error, out, at);
  }
  if (m.created) {
    out[at++] = 48;
    out[at++] = 1;
  }
  return at;
}

export function mergeV2Response(r: Reader, m: V2Response): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.etcdIndex = r.uint64Number();
        break;
      }
      case 16: {
        m.raftIndex = r.uint64Number();
        break;
      }
      case 24: {
        m.raftTerm = r.uint64Number();
        break;
      }
      case 34: {
        m.event = r.view();
        break;
      }
      case 42: {
        const v = (m.error ??= newV2Error());
        const outer = r.enter();
        mergeV2Error(r, v);
        r.leave(outer);
        break;
      }
      case 48: {
        m.created = r.bool();
        break;
      }
      default:
        r.other(tag, 'V2Response', V2ResponseFields);
    }
  }
}

export const V2Response: Codec<V2Response> = {
  typeName: 'conclave.V2Response',
  create(fields) {
    const m = newV2Response();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeV2Response(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeV2Response(m, sizes);
    return writeV2Response(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeV2Response(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeV2Response(m, out, 0, sizes), size);
    return out;
  },
  merge: mergeV2Response,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newV2Response();
    mergeV2Response(r, m);
    return m;
  },
};

/** `conclave.V2StatsRequest` */
export interface V2StatsRequest {
  name: string;
}

const V2StatsRequestFields: FieldNames = new Map([
  [1, 'Name'],
]);

export function newV2StatsRequest(): V2StatsRequest {
  return {
    name: '',
  };
}

export function sizeV2StatsRequest(m: V2StatsRequest): number {
  let n = 0;
  if (m.name !== '') {
    n += 1 + sizeString(m.name);
  }
  return n;
}

export function writeV2StatsRequest(m: V2StatsRequest, out: Uint8Array, at: number): number {
  if (m.name !== '') {
    out[at++] = 10;
    at = writeString(m.name, out, at);
  }
  return at;
}

export function mergeV2StatsRequest(r: Reader, m: V2StatsRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.name = r.string();
        break;
      }
      default:
        r.other(tag, 'V2StatsRequest', V2StatsRequestFields);
    }
  }
}

export const V2StatsRequest: Codec<V2StatsRequest> = {
  typeName: 'conclave.V2StatsRequest',
  create(fields) {
    const m = newV2StatsRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeV2StatsRequest(m);
  },
  write(m, out, at) {
    return writeV2StatsRequest(m, out, at);
  },
  encode(m) {
    const size = sizeV2StatsRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeV2StatsRequest(m, out, 0), size);
    return out;
  },
  merge: mergeV2StatsRequest,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newV2StatsRequest();
    mergeV2StatsRequest(r, m);
    return m;
  },
};

/** `conclave.V2StatsResponse` */
export interface V2StatsResponse {
  json: string;
}

const V2StatsResponseFields: FieldNames = new Map([
  [1, 'Json'],
]);

export function newV2StatsResponse(): V2StatsResponse {
  return {
    json: '',
  };
}

export function sizeV2StatsResponse(m: V2StatsResponse): number {
  let n = 0;
  if (m.json !== '') {
    n += 1 + sizeString(m.json);
  }
  return n;
}

export function writeV2StatsResponse(m: V2StatsResponse, out: Uint8Array, at: number): number {
  if (m.json !== '') {
    out[at++] = 10;
    at = writeString(m.json, out, at);
  }
  return at;
}

export function mergeV2StatsResponse(r: Reader, m: V2StatsResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.json = r.string();
        break;
      }
      default:
        r.other(tag, 'V2StatsResponse', V2StatsResponseFields);
    }
  }
}

export const V2StatsResponse: Codec<V2StatsResponse> = {
  typeName: 'conclave.V2StatsResponse',
  create(fields) {
    const m = newV2StatsResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeV2StatsResponse(m);
  },
  write(m, out, at) {
    return writeV2StatsResponse(m, out, at);
  },
  encode(m) {
    const size = sizeV2StatsResponse(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeV2StatsResponse(m, out, 0), size);
    return out;
  },
  merge: mergeV2StatsResponse,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newV2StatsResponse();
    mergeV2StatsResponse(r, m);
    return m;
  },
};

/** `conclave.V2Error` */
export interface V2Error {
  code: number;
  cause: string;
  index: number;
}

const V2ErrorFields: FieldNames = new Map([
  [1, 'Code'],
  [2, 'Cause'],
  [3, 'Index'],
]);

export function newV2Error(): V2Error {
  return {
    code: 0,
    cause: '',
    index: 0,
  };
}

export function sizeV2Error(m: V2Error): number {
  let n = 0;
  if (m.code !== 0) {
    n += 1 + sizeUint32(m.code);
  }
  if (m.cause !== '') {
    n += 1 + sizeString(m.cause);
  }
  if (m.index !== 0) {
    n += 1 + sizeNumber(m.index);
  }
  return n;
}

export function writeV2Error(m: V2Error, out: Uint8Array, at: number): number {
  if (m.code !== 0) {
    out[at++] = 8;
    at = writeUint32(m.code, out, at);
  }
  if (m.cause !== '') {
    out[at++] = 18;
    at = writeString(m.cause, out, at);
  }
  if (m.index !== 0) {
    out[at++] = 24;
    at = writeNumber(m.index, out, at);
  }
  return at;
}

export function mergeV2Error(r: Reader, m: V2Error): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.code = r.uint32();
        break;
      }
      case 18: {
        m.cause = r.string();
        break;
      }
      case 24: {
        m.index = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'V2Error', V2ErrorFields);
    }
  }
}

export const V2Error: Codec<V2Error> = {
  typeName: 'conclave.V2Error',
  create(fields) {
    const m = newV2Error();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeV2Error(m);
  },
  write(m, out, at) {
    return writeV2Error(m, out, at);
  },
  encode(m) {
    const size = sizeV2Error(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeV2Error(m, out, 0), size);
    return out;
  },
  merge: mergeV2Error,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newV2Error();
    mergeV2Error(r, m);
    return m;
  },
};

/** `conclave.ImportRequest` */
export interface ImportRequest {
  step: ImportStep;
  id: string;
  leases: Lease[];
  versions: ImportVersion[];
  goneLeases: bigint[];
  users: ImportUsers | null;
  compactRevision: number;
  revision: number;
}

const ImportRequestFields: FieldNames = new Map([
  [1, 'Step'],
  [2, 'Id'],
  [3, 'Leases'],
  [4, 'Versions'],
  [5, 'GoneLeases'],
  [6, 'Users'],
  [7, 'CompactRevision'],
  [8, 'Revision'],
]);

export function newImportRequest(): ImportRequest {
  return {
    step: 0,
    id: '',
    leases: [],
    versions: [],
    goneLeases: [],
    users: null,
    compactRevision: 0,
    revision: 0,
  };
}

export function sizeImportRequest(m: ImportRequest, sizes: Sizes): number {
  let n = 0;
  if (m.step !== 0) {
    n += 1 + sizeInt32(m.step);
  }
  if (m.id !== '') {
    n += 1 + sizeString(m.id);
  }
  for (let i = 0, leases = m.leases; i < leases.length; i++) {
    const size = sizeLease(leases[i] as Lease);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  for (let i = 0, versions = m.versions; i < versions.length; i++) {
    const slot = sizes.reserve();
    const size = sizeImportVersion(versions[i] as ImportVersion, sizes);
    sizes.fill(slot, size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.goneLeases.length !== 0) {
    const size = sizePackedBigint(m.goneLeases);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.users !== null) {
    const slot = sizes.reserve();
    const size = sizeImportUsers(m.users, sizes);
    sizes.fill(slot, size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.compactRevision !== 0) {
    n += 1 + sizeNumber(m.compactRevision);
  }
  if (m.revision !== 0) {
    n += 1 + sizeNumber(m.revision);
  }
  return n;
}

export function writeImportRequest(m: ImportRequest, out: Uint8Array, at: number, sizes: Sizes): number {
  if (m.step !== 0) {
    out[at++] = 8;
    at = writeInt32(m.step, out, at);
  }
  if (m.id !== '') {
    out[at++] = 18;
    at = writeString(m.id, out, at);
  }
  for (let i = 0, leases = m.leases; i < leases.length; i++) {
    out[at++] = 26;
    at = writeUint32(sizes.next(), out, at);
    at = writeLease(leases[i] as Lease, out, at);
  }
  for (let i = 0, versions = m.versions; i < versions.length; i++) {
    out[at++] = 34;
    at = writeUint32(sizes.next(), out, at);
    at = writeImportVersion(versions[i] as ImportVersion, out, at, sizes);
  }
  if (m.goneLeases.length !== 0) {
    out[at++] = 42;
    at = writePackedBigint(m.goneLeases, out, at);
  }
  if (m.users !== null) {
    out[at++] = 50;
    at = writeUint32(sizes.next(), out, at);
    at = writeImportUsers(m.users, out, at, sizes);
  }
  if (m.compactRevision !== 0) {
    out[at++] = 56;
    at = writeNumber(m.compactRevision, out, at);
  }
  if (m.revision !== 0) {
    out[at++] = 64;
    at = writeNumber(m.revision, out, at);
  }
  return at;
}

export function mergeImportRequest(r: Reader, m: ImportRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.step = r.int32();
        break;
      }
      case 18: {
        m.id = r.string();
        break;
      }
      case 26: {
        const v = newLease();
        const outer = r.enter();
        mergeLease(r, v);
        r.leave(outer);
        m.leases.push(v);
        break;
      }
      case 34: {
        const v = newImportVersion();
        const outer = r.enter();
        mergeImportVersion(r, v);
        r.leave(outer);
        m.versions.push(v);
        break;
      }
      case 40: {
        m.goneLeases.push(r.int64());
        break;
      }
      case 42: {
        const outer = r.enter();
        while (r.pos < r.end) m.goneLeases.push(r.int64());
        r.leave(outer);
        break;
      }
      case 50: {
        const v = (m.users ??= newImportUsers());
        const outer = r.enter();
        mergeImportUsers(r, v);
        r.leave(outer);
        break;
      }
      case 56: {
        m.compactRevision = r.int64Number();
        break;
      }
      case 64: {
        m.revision = r.int64Number();
        break;
      }
      default:
        r.other(tag, 'ImportRequest', ImportRequestFields);
    }
  }
}

export const ImportRequest: Codec<ImportRequest> = {
  typeName: 'conclave.ImportRequest',
  create(fields) {
    const m = newImportRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeImportRequest(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeImportRequest(m, sizes);
    return writeImportRequest(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeImportRequest(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeImportRequest(m, out, 0, sizes), size);
    return out;
  },
  merge: mergeImportRequest,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newImportRequest();
    mergeImportRequest(r, m);
    return m;
  },
};

/** `conclave.ImportVersion` */
export interface ImportVersion {
  kv: KeyValue | null;
  sub: number;
}

const ImportVersionFields: FieldNames = new Map([
  [1, 'Kv'],
  [2, 'Sub'],
]);

export function newImportVersion(): ImportVersion {
  return {
    kv: null,
    sub: 0,
  };
}

export function sizeImportVersion(m: ImportVersion, sizes: Sizes): number {
  let n = 0;
  if (m.kv !== null) {
    const size = sizeKeyValue(m.kv);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.sub !== 0) {
    n += 1 + sizeNumber(m.sub);
  }
  return n;
}

export function writeImportVersion(m: ImportVersion, out: Uint8Array, at: number, sizes: Sizes): number {
  if (m.kv !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeKeyValue(m.kv, out, at);
  }
  if (m.sub !== 0) {
    out[at++] = 16;
    at = writeNumber(m.sub, out, at);
  }
  return at;
}

export function mergeImportVersion(r: Reader, m: ImportVersion): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = (m.kv ??= newKeyValue());
        const outer = r.enter();
        mergeKeyValue(r, v);
        r.leave(outer);
        break;
      }
      case 16: {
        m.sub = r.int64Number();
        break;
      }
      default:
        r.other(tag, 'ImportVersion', ImportVersionFields);
    }
  }
}

export const ImportVersion: Codec<ImportVersion> = {
  typeName: 'conclave.ImportVersion',
  create(fields) {
    const m = newImportVersion();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeImportVersion(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeImportVersion(m, sizes);
    return writeImportVersion(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeImportVersion(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeImportVersion(m, out, 0, sizes), size);
    return out;
  },
  merge: mergeImportVersion,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newImportVersion();
    mergeImportVersion(r, m);
    return m;
  },
};

/** `conclave.ImportUsers` */
export interface ImportUsers {
  enabled: boolean;
  revision: number;
  users: User[];
  roles: Role[];
}

const ImportUsersFields: FieldNames = new Map([
  [1, 'Enabled'],
  [2, 'Revision'],
  [3, 'Users'],
  [4, 'Roles'],
]);

export function newImportUsers(): ImportUsers {
  return {
    enabled: false,
    revision: 0,
    users: [],
    roles: [],
  };
}

export function sizeImportUsers(m: ImportUsers, sizes: Sizes): number {
  let n = 0;
  if (m.enabled) {
    n += 2;
  }
  if (m.revision !== 0) {
    n += 1 + sizeNumber(m.revision);
  }
  for (let i = 0, users = m.users; i < users.length; i++) {
    const slot = sizes.reserve();
    const size = sizeUser(users[i] as User, sizes);
    sizes.fill(slot, size);
    n += 1 + sizeUint32(size) + size;
  }
  for (let i = 0, roles = m.roles; i < roles.length; i++) {
    const slot = sizes.reserve();
    const size = sizeRole(roles[i] as Role, sizes);
    sizes.fill(slot, size);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeImportUsers(m: ImportUsers, out: Uint8Array, at: number, sizes: Sizes): number {
  if (m.enabled) {
    out[at++] = 8;
    out[at++] = 1;
  }
  if (m.revision !== 0) {
    out[at++] = 16;
    at = writeNumber(m.revision, out, at);
  }
  for (let i = 0, users = m.users; i < users.length; i++) {
    out[at++] = 26;
    at = writeUint32(sizes.next(), out, at);
    at = writeUser(users[i] as User, out, at, sizes);
  }
  for (let i = 0, roles = m.roles; i < roles.length; i++) {
    out[at++] = 34;
    at = writeUint32(sizes.next(), out, at);
    at = writeRole(roles[i] as Role, out, at, sizes);
  }
  return at;
}

export function mergeImportUsers(r: Reader, m: ImportUsers): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.enabled = r.bool();
        break;
      }
      case 16: {
        m.revision = r.uint64Number();
        break;
      }
      case 26: {
        const v = newUser();
        const outer = r.enter();
        mergeUser(r, v);
        r.leave(outer);
        m.users.push(v);
        break;
      }
      case 34: {
        const v = newRole();
        const outer = r.enter();
        mergeRole(r, v);
        r.leave(outer);
        m.roles.push(v);
        break;
      }
      default:
        r.other(tag, 'ImportUsers', ImportUsersFields);
    }
  }
}

export const ImportUsers: Codec<ImportUsers> = {
  typeName: 'conclave.ImportUsers',
  create(fields) {
    const m = newImportUsers();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeImportUsers(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeImportUsers(m, sizes);
    return writeImportUsers(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeImportUsers(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeImportUsers(m, out, 0, sizes), size);
    return out;
  },
  merge: mergeImportUsers,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newImportUsers();
    mergeImportUsers(r, m);
    return m;
  },
};

/** `conclave.ImportStateRequest` */
export type ImportStateRequest = object;

const ImportStateRequestFields: FieldNames = new Map([
]);

export function newImportStateRequest(): ImportStateRequest {
  return {
  };
}

export function sizeImportStateRequest(_m: ImportStateRequest): number {
  const n = 0;
  return n;
}

export function writeImportStateRequest(_m: ImportStateRequest, _out: Uint8Array, at: number): number {
  return at;
}

export function mergeImportStateRequest(r: Reader, _m: ImportStateRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      default:
        r.other(tag, 'ImportStateRequest', ImportStateRequestFields);
    }
  }
}

export const ImportStateRequest: Codec<ImportStateRequest> = {
  typeName: 'conclave.ImportStateRequest',
  create(fields) {
    const m = newImportStateRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeImportStateRequest(m);
  },
  write(m, out, at) {
    return writeImportStateRequest(m, out, at);
  },
  encode(m) {
    const size = sizeImportStateRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeImportStateRequest(m, out, 0), size);
    return out;
  },
  merge: mergeImportStateRequest,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newImportStateRequest();
    mergeImportStateRequest(r, m);
    return m;
  },
};

/** `conclave.ImportResponse` */
export interface ImportResponse {
  header: ResponseHeader | null;
  id: string;
  copying: boolean;
  revision: number;
  compactRevision: number;
}

const ImportResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'Id'],
  [3, 'Copying'],
  [4, 'Revision'],
  [5, 'CompactRevision'],
]);

export function newImportResponse(): ImportResponse {
  return {
    header: null,
    id: '',
    copying: false,
    revision: 0,
    compactRevision: 0,
  };
}

export function sizeImportResponse(m: ImportResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.id !== '') {
    n += 1 + sizeString(m.id);
  }
  if (m.copying) {
    n += 2;
  }
  if (m.revision !== 0) {
    n += 1 + sizeNumber(m.revision);
  }
  if (m.compactRevision !== 0) {
    n += 1 + sizeNumber(m.compactRevision);
  }
  return n;
}

export function writeImportResponse(m: ImportResponse, out: Uint8Array, at: number, sizes: Sizes): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  if (m.id !== '') {
    out[at++] = 18;
    at = writeString(m.id, out, at);
  }
  if (m.copying) {
    out[at++] = 24;
    out[at++] = 1;
  }
  if (m.revision !== 0) {
    out[at++] = 32;
    at = writeNumber(m.revision, out, at);
  }
  if (m.compactRevision !== 0) {
    out[at++] = 40;
    at = writeNumber(m.compactRevision, out, at);
  }
  return at;
}

export function mergeImportResponse(r: Reader, m: ImportResponse): void {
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
        m.id = r.string();
        break;
      }
      case 24: {
        m.copying = r.bool();
        break;
      }
      case 32: {
        m.revision = r.int64Number();
        break;
      }
      case 40: {
        m.compactRevision = r.int64Number();
        break;
      }
      default:
        r.other(tag, 'ImportResponse', ImportResponseFields);
    }
  }
}

export const ImportResponse: Codec<ImportResponse> = {
  typeName: 'conclave.ImportResponse',
  create(fields) {
    const m = newImportResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeImportResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeImportResponse(m, sizes);
    return writeImportResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeImportResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeImportResponse(m, out, 0, sizes), size);
    return out;
  },
  merge: mergeImportResponse,
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newImportResponse();
    mergeImportResponse(r, m);
    return m;
  },
};

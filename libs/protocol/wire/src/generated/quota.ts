// Generated from libs/protocol/wire/proto by tools/codegen. Do not edit; run it again.
import { EMPTY_BYTES } from '@conclave/base';
import { allocate } from '../protobuf/allocate.js';
import type { Codec } from '../protobuf/codec.js';
import { type FieldNames, Reader } from '../protobuf/reader.js';
import { Sizes, checkEnd, sizeBytes, sizeInt32, sizeNumber, sizeString, sizeUint32, writeBytes, writeInt32, writeNumber, writeString, writeUint32 } from '../protobuf/writer.js';
import {
  mergeResponseHeader,
  newResponseHeader,
  sizeResponseHeader,
  type ResponseHeader,
  writeResponseHeader,
} from './rpc.js';

/** `conclave.QuotaPriority`. Unknown values are kept, hence any number. */
export const QuotaPriority = {
  INHERIT: 0,
  LOW: 1,
  NORMAL: 2,
  HIGH: 3,
} as const;
export type QuotaPriority = number;

/** `conclave.QuotaLimits` */
export interface QuotaLimits {
  prefix: Uint8Array;
  maxBytes: number;
  maxKeys: number;
  writesPerSecond: number;
  priority: QuotaPriority;
}

const QuotaLimitsFields: FieldNames = new Map([
  [1, 'Prefix'],
  [2, 'MaxBytes'],
  [3, 'MaxKeys'],
  [4, 'WritesPerSecond'],
  [5, 'Priority'],
]);

export function newQuotaLimits(): QuotaLimits {
  return {
    prefix: EMPTY_BYTES,
    maxBytes: 0,
    maxKeys: 0,
    writesPerSecond: 0,
    priority: 0,
  };
}

export function sizeQuotaLimits(m: QuotaLimits): number {
  let n = 0;
  if (m.prefix.length !== 0) {
    n += 1 + sizeBytes(m.prefix);
  }
  if (m.maxBytes !== 0) {
    n += 1 + sizeNumber(m.maxBytes);
  }
  if (m.maxKeys !== 0) {
    n += 1 + sizeNumber(m.maxKeys);
  }
  if (m.writesPerSecond !== 0) {
    n += 1 + sizeNumber(m.writesPerSecond);
  }
  if (m.priority !== 0) {
    n += 1 + sizeInt32(m.priority);
  }
  return n;
}

export function writeQuotaLimits(
  m: QuotaLimits,
  out: Uint8Array,
  at: number,
): number {
  if (m.prefix.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.prefix, out, at);
  }
  if (m.maxBytes !== 0) {
    out[at++] = 16;
    at = writeNumber(m.maxBytes, out, at);
  }
  if (m.maxKeys !== 0) {
    out[at++] = 24;
    at = writeNumber(m.maxKeys, out, at);
  }
  if (m.writesPerSecond !== 0) {
    out[at++] = 32;
    at = writeNumber(m.writesPerSecond, out, at);
  }
  if (m.priority !== 0) {
    out[at++] = 40;
    at = writeInt32(m.priority, out, at);
  }
  return at;
}

export function mergeQuotaLimits(r: Reader, m: QuotaLimits): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.prefix = r.view();
        break;
      }
      case 16: {
        m.maxBytes = r.uint64Number();
        break;
      }
      case 24: {
        m.maxKeys = r.uint64Number();
        break;
      }
      case 32: {
        m.writesPerSecond = r.uint64Number();
        break;
      }
      case 40: {
        m.priority = r.int32();
        break;
      }
      default:
        r.other(tag, 'QuotaLimits', QuotaLimitsFields);
    }
  }
}

export const QuotaLimits: Codec<QuotaLimits> = {
  typeName: 'conclave.QuotaLimits',
  create(fields) {
    const m = newQuotaLimits();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeQuotaLimits(m);
  },
  write(m, out, at) {
    return writeQuotaLimits(m, out, at);
  },
  encode(m) {
    const size = sizeQuotaLimits(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeQuotaLimits(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newQuotaLimits();
    mergeQuotaLimits(r, m);
    return m;
  },
};

/** `conclave.QuotaSetRequest` */
export interface QuotaSetRequest {
  prefix: Uint8Array;
  maxBytes: number;
  maxKeys: number;
  writesPerSecond: number;
  priority: QuotaPriority;
  clearMaxBytes: boolean;
  clearMaxKeys: boolean;
  clearWritesPerSecond: boolean;
  clearPriority: boolean;
}

const QuotaSetRequestFields: FieldNames = new Map([
  [1, 'Prefix'],
  [2, 'MaxBytes'],
  [3, 'MaxKeys'],
  [4, 'WritesPerSecond'],
  [5, 'Priority'],
  [6, 'ClearMaxBytes'],
  [7, 'ClearMaxKeys'],
  [8, 'ClearWritesPerSecond'],
  [9, 'ClearPriority'],
]);

export function newQuotaSetRequest(): QuotaSetRequest {
  return {
    prefix: EMPTY_BYTES,
    maxBytes: 0,
    maxKeys: 0,
    writesPerSecond: 0,
    priority: 0,
    clearMaxBytes: false,
    clearMaxKeys: false,
    clearWritesPerSecond: false,
    clearPriority: false,
  };
}

export function sizeQuotaSetRequest(m: QuotaSetRequest): number {
  let n = 0;
  if (m.prefix.length !== 0) {
    n += 1 + sizeBytes(m.prefix);
  }
  if (m.maxBytes !== 0) {
    n += 1 + sizeNumber(m.maxBytes);
  }
  if (m.maxKeys !== 0) {
    n += 1 + sizeNumber(m.maxKeys);
  }
  if (m.writesPerSecond !== 0) {
    n += 1 + sizeNumber(m.writesPerSecond);
  }
  if (m.priority !== 0) {
    n += 1 + sizeInt32(m.priority);
  }
  if (m.clearMaxBytes) {
    n += 2;
  }
  if (m.clearMaxKeys) {
    n += 2;
  }
  if (m.clearWritesPerSecond) {
    n += 2;
  }
  if (m.clearPriority) {
    n += 2;
  }
  return n;
}

export function writeQuotaSetRequest(
  m: QuotaSetRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.prefix.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.prefix, out, at);
  }
  if (m.maxBytes !== 0) {
    out[at++] = 16;
    at = writeNumber(m.maxBytes, out, at);
  }
  if (m.maxKeys !== 0) {
    out[at++] = 24;
    at = writeNumber(m.maxKeys, out, at);
  }
  if (m.writesPerSecond !== 0) {
    out[at++] = 32;
    at = writeNumber(m.writesPerSecond, out, at);
  }
  if (m.priority !== 0) {
    out[at++] = 40;
    at = writeInt32(m.priority, out, at);
  }
  if (m.clearMaxBytes) {
    out[at++] = 48;
    out[at++] = 1;
  }
  if (m.clearMaxKeys) {
    out[at++] = 56;
    out[at++] = 1;
  }
  if (m.clearWritesPerSecond) {
    out[at++] = 64;
    out[at++] = 1;
  }
  if (m.clearPriority) {
    out[at++] = 72;
    out[at++] = 1;
  }
  return at;
}

export function mergeQuotaSetRequest(r: Reader, m: QuotaSetRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.prefix = r.view();
        break;
      }
      case 16: {
        m.maxBytes = r.uint64Number();
        break;
      }
      case 24: {
        m.maxKeys = r.uint64Number();
        break;
      }
      case 32: {
        m.writesPerSecond = r.uint64Number();
        break;
      }
      case 40: {
        m.priority = r.int32();
        break;
      }
      case 48: {
        m.clearMaxBytes = r.bool();
        break;
      }
      case 56: {
        m.clearMaxKeys = r.bool();
        break;
      }
      case 64: {
        m.clearWritesPerSecond = r.bool();
        break;
      }
      case 72: {
        m.clearPriority = r.bool();
        break;
      }
      default:
        r.other(tag, 'QuotaSetRequest', QuotaSetRequestFields);
    }
  }
}

export const QuotaSetRequest: Codec<QuotaSetRequest> = {
  typeName: 'conclave.QuotaSetRequest',
  create(fields) {
    const m = newQuotaSetRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeQuotaSetRequest(m);
  },
  write(m, out, at) {
    return writeQuotaSetRequest(m, out, at);
  },
  encode(m) {
    const size = sizeQuotaSetRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeQuotaSetRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newQuotaSetRequest();
    mergeQuotaSetRequest(r, m);
    return m;
  },
};

/** `conclave.QuotaSetResponse` */
export interface QuotaSetResponse {
  header: ResponseHeader | null;
  limits: QuotaLimits | null;
}

const QuotaSetResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'Limits'],
]);

export function newQuotaSetResponse(): QuotaSetResponse {
  return {
    header: null,
    limits: null,
  };
}

export function sizeQuotaSetResponse(m: QuotaSetResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.limits !== null) {
    const size = sizeQuotaLimits(m.limits);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeQuotaSetResponse(
  m: QuotaSetResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  if (m.limits !== null) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeQuotaLimits(m.limits, out, at);
  }
  return at;
}

export function mergeQuotaSetResponse(r: Reader, m: QuotaSetResponse): void {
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
        const v = (m.limits ??= newQuotaLimits());
        const outer = r.enter();
        mergeQuotaLimits(r, v);
        r.leave(outer);
        break;
      }
      default:
        r.other(tag, 'QuotaSetResponse', QuotaSetResponseFields);
    }
  }
}

export const QuotaSetResponse: Codec<QuotaSetResponse> = {
  typeName: 'conclave.QuotaSetResponse',
  create(fields) {
    const m = newQuotaSetResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeQuotaSetResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeQuotaSetResponse(m, sizes);
    return writeQuotaSetResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeQuotaSetResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeQuotaSetResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newQuotaSetResponse();
    mergeQuotaSetResponse(r, m);
    return m;
  },
};

/** `conclave.QuotaRemoveRequest` */
export interface QuotaRemoveRequest {
  prefix: Uint8Array;
}

const QuotaRemoveRequestFields: FieldNames = new Map([
  [1, 'Prefix'],
]);

export function newQuotaRemoveRequest(): QuotaRemoveRequest {
  return {
    prefix: EMPTY_BYTES,
  };
}

export function sizeQuotaRemoveRequest(m: QuotaRemoveRequest): number {
  let n = 0;
  if (m.prefix.length !== 0) {
    n += 1 + sizeBytes(m.prefix);
  }
  return n;
}

export function writeQuotaRemoveRequest(
  m: QuotaRemoveRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.prefix.length !== 0) {
    out[at++] = 10;
    at = writeBytes(m.prefix, out, at);
  }
  return at;
}

export function mergeQuotaRemoveRequest(r: Reader, m: QuotaRemoveRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.prefix = r.view();
        break;
      }
      default:
        r.other(tag, 'QuotaRemoveRequest', QuotaRemoveRequestFields);
    }
  }
}

export const QuotaRemoveRequest: Codec<QuotaRemoveRequest> = {
  typeName: 'conclave.QuotaRemoveRequest',
  create(fields) {
    const m = newQuotaRemoveRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeQuotaRemoveRequest(m);
  },
  write(m, out, at) {
    return writeQuotaRemoveRequest(m, out, at);
  },
  encode(m) {
    const size = sizeQuotaRemoveRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeQuotaRemoveRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newQuotaRemoveRequest();
    mergeQuotaRemoveRequest(r, m);
    return m;
  },
};

/** `conclave.QuotaRemoveResponse` */
export interface QuotaRemoveResponse {
  header: ResponseHeader | null;
}

const QuotaRemoveResponseFields: FieldNames = new Map([
  [1, 'Header'],
]);

export function newQuotaRemoveResponse(): QuotaRemoveResponse {
  return {
    header: null,
  };
}

export function sizeQuotaRemoveResponse(m: QuotaRemoveResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeQuotaRemoveResponse(
  m: QuotaRemoveResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  return at;
}

export function mergeQuotaRemoveResponse(r: Reader, m: QuotaRemoveResponse): void {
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
      default:
        r.other(tag, 'QuotaRemoveResponse', QuotaRemoveResponseFields);
    }
  }
}

export const QuotaRemoveResponse: Codec<QuotaRemoveResponse> = {
  typeName: 'conclave.QuotaRemoveResponse',
  create(fields) {
    const m = newQuotaRemoveResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeQuotaRemoveResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeQuotaRemoveResponse(m, sizes);
    return writeQuotaRemoveResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeQuotaRemoveResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeQuotaRemoveResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newQuotaRemoveResponse();
    mergeQuotaRemoveResponse(r, m);
    return m;
  },
};

/** `conclave.QuotaListRequest` */
export interface QuotaListRequest {
  serializable: boolean;
}

const QuotaListRequestFields: FieldNames = new Map([
  [1, 'Serializable'],
]);

export function newQuotaListRequest(): QuotaListRequest {
  return {
    serializable: false,
  };
}

export function sizeQuotaListRequest(m: QuotaListRequest): number {
  let n = 0;
  if (m.serializable) {
    n += 2;
  }
  return n;
}

export function writeQuotaListRequest(
  m: QuotaListRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.serializable) {
    out[at++] = 8;
    out[at++] = 1;
  }
  return at;
}

export function mergeQuotaListRequest(r: Reader, m: QuotaListRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.serializable = r.bool();
        break;
      }
      default:
        r.other(tag, 'QuotaListRequest', QuotaListRequestFields);
    }
  }
}

export const QuotaListRequest: Codec<QuotaListRequest> = {
  typeName: 'conclave.QuotaListRequest',
  create(fields) {
    const m = newQuotaListRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeQuotaListRequest(m);
  },
  write(m, out, at) {
    return writeQuotaListRequest(m, out, at);
  },
  encode(m) {
    const size = sizeQuotaListRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeQuotaListRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newQuotaListRequest();
    mergeQuotaListRequest(r, m);
    return m;
  },
};

/** `conclave.QuotaListResponse` */
export interface QuotaListResponse {
  header: ResponseHeader | null;
  quotas: QuotaStatus[];
  dbSizeInUse: number;
  lowPriorityDbSizeLimit: number;
  normalPriorityDbSizeLimit: number;
}

const QuotaListResponseFields: FieldNames = new Map([
  [1, 'Header'],
  [2, 'Quotas'],
  [3, 'DbSizeInUse'],
  [4, 'LowPriorityDbSizeLimit'],
  [5, 'NormalPriorityDbSizeLimit'],
]);

export function newQuotaListResponse(): QuotaListResponse {
  return {
    header: null,
    quotas: [],
    dbSizeInUse: 0,
    lowPriorityDbSizeLimit: 0,
    normalPriorityDbSizeLimit: 0,
  };
}

export function sizeQuotaListResponse(m: QuotaListResponse, sizes: Sizes): number {
  let n = 0;
  if (m.header !== null) {
    const size = sizeResponseHeader(m.header);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  for (let i = 0, quotas = m.quotas; i < quotas.length; i++) {
    const place = sizes.reserve();
    const size = sizeQuotaStatus(quotas[i] as QuotaStatus, sizes);
    sizes.fill(place, size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.dbSizeInUse !== 0) {
    n += 1 + sizeNumber(m.dbSizeInUse);
  }
  if (m.lowPriorityDbSizeLimit !== 0) {
    n += 1 + sizeNumber(m.lowPriorityDbSizeLimit);
  }
  if (m.normalPriorityDbSizeLimit !== 0) {
    n += 1 + sizeNumber(m.normalPriorityDbSizeLimit);
  }
  return n;
}

export function writeQuotaListResponse(
  m: QuotaListResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.header !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeResponseHeader(m.header, out, at);
  }
  for (let i = 0, quotas = m.quotas; i < quotas.length; i++) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeQuotaStatus(quotas[i] as QuotaStatus, out, at, sizes);
  }
  if (m.dbSizeInUse !== 0) {
    out[at++] = 24;
    at = writeNumber(m.dbSizeInUse, out, at);
  }
  if (m.lowPriorityDbSizeLimit !== 0) {
    out[at++] = 32;
    at = writeNumber(m.lowPriorityDbSizeLimit, out, at);
  }
  if (m.normalPriorityDbSizeLimit !== 0) {
    out[at++] = 40;
    at = writeNumber(m.normalPriorityDbSizeLimit, out, at);
  }
  return at;
}

export function mergeQuotaListResponse(r: Reader, m: QuotaListResponse): void {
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
        const v = newQuotaStatus();
        const outer = r.enter();
        mergeQuotaStatus(r, v);
        r.leave(outer);
        m.quotas.push(v);
        break;
      }
      case 24: {
        m.dbSizeInUse = r.uint64Number();
        break;
      }
      case 32: {
        m.lowPriorityDbSizeLimit = r.uint64Number();
        break;
      }
      case 40: {
        m.normalPriorityDbSizeLimit = r.uint64Number();
        break;
      }
      default:
        r.other(tag, 'QuotaListResponse', QuotaListResponseFields);
    }
  }
}

export const QuotaListResponse: Codec<QuotaListResponse> = {
  typeName: 'conclave.QuotaListResponse',
  create(fields) {
    const m = newQuotaListResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeQuotaListResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeQuotaListResponse(m, sizes);
    return writeQuotaListResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeQuotaListResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeQuotaListResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newQuotaListResponse();
    mergeQuotaListResponse(r, m);
    return m;
  },
};

/** `conclave.QuotaStatus` */
export interface QuotaStatus {
  limits: QuotaLimits | null;
  usedBytes: number;
  usedKeys: number;
  historyBytes: number;
  writes: number;
  writtenBytes: number;
  recentRejections: string[];
}

const QuotaStatusFields: FieldNames = new Map([
  [1, 'Limits'],
  [2, 'UsedBytes'],
  [3, 'UsedKeys'],
  [4, 'HistoryBytes'],
  [5, 'Writes'],
  [6, 'WrittenBytes'],
  [7, 'RecentRejections'],
]);

export function newQuotaStatus(): QuotaStatus {
  return {
    limits: null,
    usedBytes: 0,
    usedKeys: 0,
    historyBytes: 0,
    writes: 0,
    writtenBytes: 0,
    recentRejections: [],
  };
}

export function sizeQuotaStatus(m: QuotaStatus, sizes: Sizes): number {
  let n = 0;
  if (m.limits !== null) {
    const size = sizeQuotaLimits(m.limits);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  if (m.usedBytes !== 0) {
    n += 1 + sizeNumber(m.usedBytes);
  }
  if (m.usedKeys !== 0) {
    n += 1 + sizeNumber(m.usedKeys);
  }
  if (m.historyBytes !== 0) {
    n += 1 + sizeNumber(m.historyBytes);
  }
  if (m.writes !== 0) {
    n += 1 + sizeNumber(m.writes);
  }
  if (m.writtenBytes !== 0) {
    n += 1 + sizeNumber(m.writtenBytes);
  }
  for (let i = 0, recentRejections = m.recentRejections; i < recentRejections.length; i++) {
    n += 1 + sizeString(recentRejections[i] as string);
  }
  return n;
}

export function writeQuotaStatus(
  m: QuotaStatus,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.limits !== null) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeQuotaLimits(m.limits, out, at);
  }
  if (m.usedBytes !== 0) {
    out[at++] = 16;
    at = writeNumber(m.usedBytes, out, at);
  }
  if (m.usedKeys !== 0) {
    out[at++] = 24;
    at = writeNumber(m.usedKeys, out, at);
  }
  if (m.historyBytes !== 0) {
    out[at++] = 32;
    at = writeNumber(m.historyBytes, out, at);
  }
  if (m.writes !== 0) {
    out[at++] = 40;
    at = writeNumber(m.writes, out, at);
  }
  if (m.writtenBytes !== 0) {
    out[at++] = 48;
    at = writeNumber(m.writtenBytes, out, at);
  }
  for (let i = 0, recentRejections = m.recentRejections; i < recentRejections.length; i++) {
    out[at++] = 58;
    at = writeString(recentRejections[i] as string, out, at);
  }
  return at;
}

export function mergeQuotaStatus(r: Reader, m: QuotaStatus): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = (m.limits ??= newQuotaLimits());
        const outer = r.enter();
        mergeQuotaLimits(r, v);
        r.leave(outer);
        break;
      }
      case 16: {
        m.usedBytes = r.uint64Number();
        break;
      }
      case 24: {
        m.usedKeys = r.uint64Number();
        break;
      }
      case 32: {
        m.historyBytes = r.uint64Number();
        break;
      }
      case 40: {
        m.writes = r.uint64Number();
        break;
      }
      case 48: {
        m.writtenBytes = r.uint64Number();
        break;
      }
      case 58: {
        m.recentRejections.push(r.string());
        break;
      }
      default:
        r.other(tag, 'QuotaStatus', QuotaStatusFields);
    }
  }
}

export const QuotaStatus: Codec<QuotaStatus> = {
  typeName: 'conclave.QuotaStatus',
  create(fields) {
    const m = newQuotaStatus();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeQuotaStatus(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeQuotaStatus(m, sizes);
    return writeQuotaStatus(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeQuotaStatus(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeQuotaStatus(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newQuotaStatus();
    mergeQuotaStatus(r, m);
    return m;
  },
};

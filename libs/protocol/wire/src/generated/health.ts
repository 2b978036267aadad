// Generated from libs/protocol/wire/proto by tools/codegen. Do not edit; run it again.
import { EMPTY_BYTES } from '@conclave/base';
import { allocate } from '../protobuf/allocate.js';
import type { Codec } from '../protobuf/codec.js';
import { type FieldNames, Reader } from '../protobuf/reader.js';
import { Sizes, checkEnd, sizeInt32, sizeString, sizeUint32, writeInt32, writeString, writeUint32 } from '../protobuf/writer.js';

/** `grpc.health.v1.HealthCheckResponse.ServingStatus`. Unknown values are kept, hence any number. */
export const ServingStatus = {
  UNKNOWN: 0,
  SERVING: 1,
  NOT_SERVING: 2,
  SERVICE_UNKNOWN: 3,
} as const;
export type ServingStatus = number;

/** `grpc.health.v1.HealthCheckRequest` */
export interface HealthCheckRequest {
  service: string;
}

const HealthCheckRequestFields: FieldNames = new Map([
  [1, 'Service'],
]);

export function newHealthCheckRequest(): HealthCheckRequest {
  return {
    service: '',
  };
}

export function sizeHealthCheckRequest(m: HealthCheckRequest): number {
  let n = 0;
  if (m.service !== '') {
    n += 1 + sizeString(m.service);
  }
  return n;
}

export function writeHealthCheckRequest(
  m: HealthCheckRequest,
  out: Uint8Array,
  at: number,
): number {
  if (m.service !== '') {
    out[at++] = 10;
    at = writeString(m.service, out, at);
  }
  return at;
}

export function mergeHealthCheckRequest(r: Reader, m: HealthCheckRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.service = r.string();
        break;
      }
      default:
        r.other(tag, 'HealthCheckRequest', HealthCheckRequestFields);
    }
  }
}

export const HealthCheckRequest: Codec<HealthCheckRequest> = {
  typeName: 'grpc.health.v1.HealthCheckRequest',
  create(fields) {
    const m = newHealthCheckRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeHealthCheckRequest(m);
  },
  write(m, out, at) {
    return writeHealthCheckRequest(m, out, at);
  },
  encode(m) {
    const size = sizeHealthCheckRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeHealthCheckRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newHealthCheckRequest();
    mergeHealthCheckRequest(r, m);
    return m;
  },
};

/** `grpc.health.v1.HealthCheckResponse` */
export interface HealthCheckResponse {
  status: ServingStatus;
}

const HealthCheckResponseFields: FieldNames = new Map([
  [1, 'Status'],
]);

export function newHealthCheckResponse(): HealthCheckResponse {
  return {
    status: 0,
  };
}

export function sizeHealthCheckResponse(m: HealthCheckResponse): number {
  let n = 0;
  if (m.status !== 0) {
    n += 1 + sizeInt32(m.status);
  }
  return n;
}

export function writeHealthCheckResponse(
  m: HealthCheckResponse,
  out: Uint8Array,
  at: number,
): number {
  if (m.status !== 0) {
    out[at++] = 8;
    at = writeInt32(m.status, out, at);
  }
  return at;
}

export function mergeHealthCheckResponse(r: Reader, m: HealthCheckResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 8: {
        m.status = r.int32();
        break;
      }
      default:
        r.other(tag, 'HealthCheckResponse', HealthCheckResponseFields);
    }
  }
}

export const HealthCheckResponse: Codec<HealthCheckResponse> = {
  typeName: 'grpc.health.v1.HealthCheckResponse',
  create(fields) {
    const m = newHealthCheckResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeHealthCheckResponse(m);
  },
  write(m, out, at) {
    return writeHealthCheckResponse(m, out, at);
  },
  encode(m) {
    const size = sizeHealthCheckResponse(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeHealthCheckResponse(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newHealthCheckResponse();
    mergeHealthCheckResponse(r, m);
    return m;
  },
};

/** `grpc.health.v1.HealthListRequest` */
export type HealthListRequest = object;

const HealthListRequestFields: FieldNames = new Map(
);

export function newHealthListRequest(): HealthListRequest {
  return {};
}

export function sizeHealthListRequest(_m: HealthListRequest): number {
  return 0;
}

export function writeHealthListRequest(
  _m: HealthListRequest,
  _out: Uint8Array,
  at: number,
): number {
  return at;
}

export function mergeHealthListRequest(r: Reader, _m: HealthListRequest): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      default:
        r.other(tag, 'HealthListRequest', HealthListRequestFields);
    }
  }
}

export const HealthListRequest: Codec<HealthListRequest> = {
  typeName: 'grpc.health.v1.HealthListRequest',
  create(fields) {
    const m = newHealthListRequest();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeHealthListRequest(m);
  },
  write(m, out, at) {
    return writeHealthListRequest(m, out, at);
  },
  encode(m) {
    const size = sizeHealthListRequest(m);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeHealthListRequest(m, out, 0), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newHealthListRequest();
    mergeHealthListRequest(r, m);
    return m;
  },
};

/** `grpc.health.v1.HealthListResponse` */
export interface HealthListResponse {
  statuses: HealthStatusesEntry[];
}

const HealthListResponseFields: FieldNames = new Map([
  [1, 'Statuses'],
]);

export function newHealthListResponse(): HealthListResponse {
  return {
    statuses: [],
  };
}

export function sizeHealthListResponse(m: HealthListResponse, sizes: Sizes): number {
  let n = 0;
  for (let i = 0, statuses = m.statuses; i < statuses.length; i++) {
    const place = sizes.reserve();
    const size = sizeHealthStatusesEntry(statuses[i] as HealthStatusesEntry, sizes);
    sizes.fill(place, size);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeHealthListResponse(
  m: HealthListResponse,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  for (let i = 0, statuses = m.statuses; i < statuses.length; i++) {
    out[at++] = 10;
    at = writeUint32(sizes.next(), out, at);
    at = writeHealthStatusesEntry(statuses[i] as HealthStatusesEntry, out, at, sizes);
  }
  return at;
}

export function mergeHealthListResponse(r: Reader, m: HealthListResponse): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        const v = newHealthStatusesEntry();
        const outer = r.enter();
        mergeHealthStatusesEntry(r, v);
        r.leave(outer);
        m.statuses.push(v);
        break;
      }
      default:
        r.other(tag, 'HealthListResponse', HealthListResponseFields);
    }
  }
}

export const HealthListResponse: Codec<HealthListResponse> = {
  typeName: 'grpc.health.v1.HealthListResponse',
  create(fields) {
    const m = newHealthListResponse();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeHealthListResponse(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeHealthListResponse(m, sizes);
    return writeHealthListResponse(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeHealthListResponse(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeHealthListResponse(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newHealthListResponse();
    mergeHealthListResponse(r, m);
    return m;
  },
};

/** `grpc.health.v1.HealthStatusesEntry` */
export interface HealthStatusesEntry {
  key: string;
  value: HealthCheckResponse | null;
}

const HealthStatusesEntryFields: FieldNames = new Map([
  [1, 'Key'],
  [2, 'Value'],
]);

export function newHealthStatusesEntry(): HealthStatusesEntry {
  return {
    key: '',
    value: null,
  };
}

export function sizeHealthStatusesEntry(m: HealthStatusesEntry, sizes: Sizes): number {
  let n = 0;
  if (m.key !== '') {
    n += 1 + sizeString(m.key);
  }
  if (m.value !== null) {
    const size = sizeHealthCheckResponse(m.value);
    sizes.add(size);
    n += 1 + sizeUint32(size) + size;
  }
  return n;
}

export function writeHealthStatusesEntry(
  m: HealthStatusesEntry,
  out: Uint8Array,
  at: number,
  sizes: Sizes,
): number {
  if (m.key !== '') {
    out[at++] = 10;
    at = writeString(m.key, out, at);
  }
  if (m.value !== null) {
    out[at++] = 18;
    at = writeUint32(sizes.next(), out, at);
    at = writeHealthCheckResponse(m.value, out, at);
  }
  return at;
}

export function mergeHealthStatusesEntry(r: Reader, m: HealthStatusesEntry): void {
  while (r.pos < r.end) {
    const tag = r.tag();
    switch (tag) {
      case 10: {
        m.key = r.string();
        break;
      }
      case 18: {
        const v = (m.value ??= newHealthCheckResponse());
        const outer = r.enter();
        mergeHealthCheckResponse(r, v);
        r.leave(outer);
        break;
      }
      default:
        r.other(tag, 'HealthStatusesEntry', HealthStatusesEntryFields);
    }
  }
}

export const HealthStatusesEntry: Codec<HealthStatusesEntry> = {
  typeName: 'grpc.health.v1.HealthStatusesEntry',
  create(fields) {
    const m = newHealthStatusesEntry();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return sizeHealthStatusesEntry(m, new Sizes());
  },
  write(m, out, at) {
    const sizes = new Sizes();
    sizeHealthStatusesEntry(m, sizes);
    return writeHealthStatusesEntry(m, out, at, sizes);
  },
  encode(m) {
    const sizes = new Sizes();
    const size = sizeHealthStatusesEntry(m, sizes);
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(writeHealthStatusesEntry(m, out, 0, sizes), size);
    return out;
  },
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = newHealthStatusesEntry();
    mergeHealthStatusesEntry(r, m);
    return m;
  },
};

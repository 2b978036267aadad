// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  tableCodec,
} from '../protobuf/compact.js';
import {
  ResponseHeader,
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
export const QuotaLimits: Codec<QuotaLimits> = /* @__PURE__ */ tableCodec('conclave.QuotaLimits', 'prefix:b1 maxBytes:N2 maxKeys:N3 writesPerSecond:N4 priority:i5');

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
export const QuotaSetRequest: Codec<QuotaSetRequest> = /* @__PURE__ */ tableCodec('conclave.QuotaSetRequest', 'prefix:b1 maxBytes:N2 maxKeys:N3 writesPerSecond:N4 priority:i5 clearMaxBytes:o6 clearMaxKeys:o7 clearWritesPerSecond:o8 clearPriority:o9');

/** `conclave.QuotaSetResponse` */
export interface QuotaSetResponse {
  header: ResponseHeader | null;
  limits: QuotaLimits | null;
}
export const QuotaSetResponse: Codec<QuotaSetResponse> = /* @__PURE__ */ tableCodec('conclave.QuotaSetResponse', 'header:m1 limits:m2', () => [ResponseHeader, QuotaLimits]);

/** `conclave.QuotaRemoveRequest` */
export interface QuotaRemoveRequest {
  prefix: Uint8Array;
}
export const QuotaRemoveRequest: Codec<QuotaRemoveRequest> = /* @__PURE__ */ tableCodec('conclave.QuotaRemoveRequest', 'prefix:b1');

/** `conclave.QuotaRemoveResponse` */
export interface QuotaRemoveResponse {
  header: ResponseHeader | null;
}
export const QuotaRemoveResponse: Codec<QuotaRemoveResponse> = /* @__PURE__ */ tableCodec('conclave.QuotaRemoveResponse', 'header:m1', () => [ResponseHeader]);

/** `conclave.QuotaListRequest` */
export interface QuotaListRequest {
  serializable: boolean;
}
export const QuotaListRequest: Codec<QuotaListRequest> = /* @__PURE__ */ tableCodec('conclave.QuotaListRequest', 'serializable:o1');

/** `conclave.QuotaListResponse` */
export interface QuotaListResponse {
  header: ResponseHeader | null;
  quotas: QuotaStatus[];
  dbSizeInUse: number;
  lowPriorityDbSizeLimit: number;
  normalPriorityDbSizeLimit: number;
}
export const QuotaListResponse: Codec<QuotaListResponse> = /* @__PURE__ */ tableCodec('conclave.QuotaListResponse', 'header:m1 quotas:m*2 dbSizeInUse:N3 lowPriorityDbSizeLimit:N4 normalPriorityDbSizeLimit:N5', () => [ResponseHeader, QuotaStatus]);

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
export const QuotaStatus: Codec<QuotaStatus> = /* @__PURE__ */ tableCodec('conclave.QuotaStatus', 'limits:m1 usedBytes:N2 usedKeys:N3 historyBytes:N4 writes:N5 writtenBytes:N6 recentRejections:s*7', () => [QuotaLimits]);

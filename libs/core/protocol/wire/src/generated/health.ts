// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  tableCodec,
} from '../protobuf/compact.js';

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
export const HealthCheckRequest: Codec<HealthCheckRequest> = /* @__PURE__ */ tableCodec('grpc.health.v1.HealthCheckRequest', 'service:s1');

/** `grpc.health.v1.HealthCheckResponse` */
export interface HealthCheckResponse {
  status: ServingStatus;
}
export const HealthCheckResponse: Codec<HealthCheckResponse> = /* @__PURE__ */ tableCodec('grpc.health.v1.HealthCheckResponse', 'status:i1');

/** `grpc.health.v1.HealthListRequest` */
export type HealthListRequest = object;
export const HealthListRequest: Codec<HealthListRequest> = /* @__PURE__ */ tableCodec('grpc.health.v1.HealthListRequest', '');

/** `grpc.health.v1.HealthListResponse` */
export interface HealthListResponse {
  statuses: HealthStatusesEntry[];
}
export const HealthListResponse: Codec<HealthListResponse> = /* @__PURE__ */ tableCodec('grpc.health.v1.HealthListResponse', 'statuses:m*1', () => [HealthStatusesEntry]);

/** `grpc.health.v1.HealthStatusesEntry` */
export interface HealthStatusesEntry {
  key: string;
  value: HealthCheckResponse | null;
}
export const HealthStatusesEntry: Codec<HealthStatusesEntry> = /* @__PURE__ */ tableCodec('grpc.health.v1.HealthStatusesEntry', 'key:s1 value:m2', () => [HealthCheckResponse]);

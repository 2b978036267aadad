// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  compact,
} from '../protobuf/compact.js';

/** `grpc.health.v1.HealthCheckResponse.ServingStatus`. Unknown values are kept, hence any number. */
export const ServingStatus = {
  UNKNOWN: 0,
  SERVING: 1,
  NOT_SERVING: 2,
  SERVICE_UNKNOWN: 3,
} as const;
export type ServingStatus = number;

export const HealthCheckRequest: Codec<object> = /* @__PURE__ */ compact('service:s1');
export const HealthCheckResponse: Codec<object> = /* @__PURE__ */ compact('status:i1');
export const HealthListRequest: Codec<object> = /* @__PURE__ */ compact('');
export const HealthListResponse: Codec<object> = /* @__PURE__ */ compact('statuses:m*1', () => [HealthStatusesEntry]);
export const HealthStatusesEntry: Codec<object> = /* @__PURE__ */ compact('key:s1 value:m2', () => [HealthCheckResponse]);

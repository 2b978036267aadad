// Generated from libs/protocol/wire/proto by tools/codegen. Do not edit; run it again.
import { type Compact, compact } from '../protobuf/compact.js';

/** `grpc.health.v1.HealthCheckResponse.ServingStatus`. Unknown values are kept, hence any number. */
export const ServingStatus = {
  UNKNOWN: 0,
  SERVING: 1,
  NOT_SERVING: 2,
  SERVICE_UNKNOWN: 3,
} as const;
export type ServingStatus = number;

export const HealthCheckRequest: Compact = /* @__PURE__ */ compact('service:s1');
export const HealthCheckResponse: Compact = /* @__PURE__ */ compact('status:i1');
export const HealthListRequest: Compact = /* @__PURE__ */ compact('');
export const HealthListResponse: Compact = /* @__PURE__ */ compact('statuses:m*1', () => [HealthStatusesEntry]);
export const HealthStatusesEntry: Compact = /* @__PURE__ */ compact('key:s1 value:m2', () => [HealthCheckResponse]);

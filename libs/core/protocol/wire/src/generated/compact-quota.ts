// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  compact,
} from '../protobuf/compact.js';
import {
  ResponseHeader,
} from './compact-rpc.js';

/** `conclave.QuotaPriority`. Unknown values are kept, hence any number. */
export const QuotaPriority = {
  INHERIT: 0,
  LOW: 1,
  NORMAL: 2,
  HIGH: 3,
} as const;
export type QuotaPriority = number;

export const QuotaLimits: Codec<object> = /* @__PURE__ */ compact('prefix:b1 maxBytes:N2 maxKeys:N3 writesPerSecond:N4 priority:i5');
export const QuotaSetRequest: Codec<object> = /* @__PURE__ */ compact('prefix:b1 maxBytes:N2 maxKeys:N3 writesPerSecond:N4 priority:i5 clearMaxBytes:o6 clearMaxKeys:o7 clearWritesPerSecond:o8 clearPriority:o9');
export const QuotaSetResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 limits:m2', () => [ResponseHeader, QuotaLimits]);
export const QuotaRemoveRequest: Codec<object> = /* @__PURE__ */ compact('prefix:b1');
export const QuotaRemoveResponse: Codec<object> = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const QuotaListRequest: Codec<object> = /* @__PURE__ */ compact('serializable:o1');
export const QuotaListResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 quotas:m*2 dbSizeInUse:N3 lowPriorityDbSizeLimit:N4 normalPriorityDbSizeLimit:N5', () => [ResponseHeader, QuotaStatus]);
export const QuotaStatus: Codec<object> = /* @__PURE__ */ compact('limits:m1 usedBytes:N2 usedKeys:N3 historyBytes:N4 writes:N5 writtenBytes:N6 recentRejections:s*7', () => [QuotaLimits]);

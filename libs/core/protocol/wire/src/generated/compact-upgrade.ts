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

export const FinalizeUpgradeRequest: Codec<object> = /* @__PURE__ */ compact('');
export const FinalizeUpgradeResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 previousFeature:N2 feature:N3', () => [ResponseHeader]);
export const HoldUpgradeRequest: Codec<object> = /* @__PURE__ */ compact('');
export const HoldUpgradeResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 feature:N2', () => [ResponseHeader]);
export const UpgradeReport: Codec<object> = /* @__PURE__ */ compact('memberID:L1 feature:N2 held:o3 runMs:N4 delayMs:N5');
export const UpgradeRow: Codec<object> = /* @__PURE__ */ compact('heldFeature:N1 reports:m*2', () => [UpgradeReport]);

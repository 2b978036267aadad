// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  compact,
} from '../protobuf/compact.js';

export const Lease: Codec<object> = /* @__PURE__ */ compact('ID:l1 TTL:n2 remainingTTL:n3 freshIndex:N1000');

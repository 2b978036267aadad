// Generated from libs/protocol/wire/proto by tools/codegen. Do not edit; run it again.
import { type Compact, compact } from '../protobuf/compact.js';

export const Lease: Compact = /* @__PURE__ */ compact('ID:l1 TTL:n2 remainingTTL:n3 freshIndex:N1000');

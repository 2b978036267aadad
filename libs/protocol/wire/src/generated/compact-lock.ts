// Generated from libs/protocol/wire/proto by tools/codegen. Do not edit; run it again.
import { type Compact, compact } from '../protobuf/compact.js';
import { ResponseHeader } from './compact-rpc.js';

export const LockRequest: Compact = /* @__PURE__ */ compact('name:b1 lease:l2');
export const LockResponse: Compact = /* @__PURE__ */ compact('header:m1 key:b2', () => [ResponseHeader]);
export const UnlockRequest: Compact = /* @__PURE__ */ compact('key:b1');
export const UnlockResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);

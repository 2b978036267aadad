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

export const LockRequest: Codec<object> = /* @__PURE__ */ compact('name:b1 lease:l2');
export const LockResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 key:b2', () => [ResponseHeader]);
export const UnlockRequest: Codec<object> = /* @__PURE__ */ compact('key:b1');
export const UnlockResponse: Codec<object> = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);

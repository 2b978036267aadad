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
import {
  KeyValue,
} from './compact-mvcc.js';

export const CampaignRequest: Codec<object> = /* @__PURE__ */ compact('name:b1 lease:l2 value:b3');
export const CampaignResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 leader:m2', () => [ResponseHeader, LeaderKey]);
export const LeaderKey: Codec<object> = /* @__PURE__ */ compact('name:b1 key:b2 rev:n3 lease:l4');
export const LeaderRequest: Codec<object> = /* @__PURE__ */ compact('name:b1');
export const LeaderResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 kv:m2', () => [ResponseHeader, KeyValue]);
export const ResignRequest: Codec<object> = /* @__PURE__ */ compact('leader:m1', () => [LeaderKey]);
export const ResignResponse: Codec<object> = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const ProclaimRequest: Codec<object> = /* @__PURE__ */ compact('leader:m1 value:b2', () => [LeaderKey]);
export const ProclaimResponse: Codec<object> = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);

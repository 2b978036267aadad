// Generated from libs/protocol/wire/proto by tools/codegen. Do not edit; run it again.
import { type Compact, compact } from '../protobuf/compact.js';
import { ResponseHeader } from './compact-rpc.js';
import { KeyValue } from './compact-mvcc.js';

export const CampaignRequest: Compact = /* @__PURE__ */ compact('name:b1 lease:l2 value:b3');
export const CampaignResponse: Compact = /* @__PURE__ */ compact('header:m1 leader:m2', () => [ResponseHeader, LeaderKey]);
export const LeaderKey: Compact = /* @__PURE__ */ compact('name:b1 key:b2 rev:n3 lease:l4');
export const LeaderRequest: Compact = /* @__PURE__ */ compact('name:b1');
export const LeaderResponse: Compact = /* @__PURE__ */ compact('header:m1 kv:m2', () => [ResponseHeader, KeyValue]);
export const ResignRequest: Compact = /* @__PURE__ */ compact('leader:m1', () => [LeaderKey]);
export const ResignResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);
export const ProclaimRequest: Compact = /* @__PURE__ */ compact('leader:m1 value:b2', () => [LeaderKey]);
export const ProclaimResponse: Compact = /* @__PURE__ */ compact('header:m1', () => [ResponseHeader]);

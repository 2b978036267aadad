// Generated from libs/protocol/wire/proto by tools/codegen. Do not edit; run it again.
import { type Compact, compact } from '../protobuf/compact.js';

/** `mvccpb.Event.EventType`. Unknown values are kept, hence any number. */
export const EventType = {
  PUT: 0,
  DELETE: 1,
} as const;
export type EventType = number;

export const KeyValue: Compact = /* @__PURE__ */ compact('key:b1 createRevision:n2 modRevision:n3 version:n4 value:b5 lease:l6');
export const Event: Compact = /* @__PURE__ */ compact('type:i1 kv:m2 prevKv:m3', () => [KeyValue, KeyValue]);

// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  compact,
} from '../protobuf/compact.js';

/** `mvccpb.Event.EventType`. Unknown values are kept, hence any number. */
export const EventType = {
  PUT: 0,
  DELETE: 1,
} as const;
export type EventType = number;

export const KeyValue: Codec<object> = /* @__PURE__ */ compact('key:b1 createRevision:n2 modRevision:n3 version:n4 value:b5 lease:l6');
export const Event: Codec<object> = /* @__PURE__ */ compact('type:i1 kv:m2 prevKv:m3', () => [KeyValue, KeyValue]);

// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  tableCodec,
} from '../protobuf/compact.js';
import {
  ResponseHeader,
} from './rpc.js';

/** `v3lockpb.LockRequest` */
export interface LockRequest {
  name: Uint8Array;
  lease: bigint;
}
export const LockRequest: Codec<LockRequest> = /* @__PURE__ */ tableCodec('v3lockpb.LockRequest', 'name:b1 lease:l2');

/** `v3lockpb.LockResponse` */
export interface LockResponse {
  header: ResponseHeader | null;
  key: Uint8Array;
}
export const LockResponse: Codec<LockResponse> = /* @__PURE__ */ tableCodec('v3lockpb.LockResponse', 'header:m1 key:b2', () => [ResponseHeader]);

/** `v3lockpb.UnlockRequest` */
export interface UnlockRequest {
  key: Uint8Array;
}
export const UnlockRequest: Codec<UnlockRequest> = /* @__PURE__ */ tableCodec('v3lockpb.UnlockRequest', 'key:b1');

/** `v3lockpb.UnlockResponse` */
export interface UnlockResponse {
  header: ResponseHeader | null;
}
export const UnlockResponse: Codec<UnlockResponse> = /* @__PURE__ */ tableCodec('v3lockpb.UnlockResponse', 'header:m1', () => [ResponseHeader]);

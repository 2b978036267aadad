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
import {
  KeyValue,
} from './mvcc.js';

/** `v3electionpb.CampaignRequest` */
export interface CampaignRequest {
  name: Uint8Array;
  lease: bigint;
  value: Uint8Array;
}
export const CampaignRequest: Codec<CampaignRequest> = /* @__PURE__ */ tableCodec('v3electionpb.CampaignRequest', 'name:b1 lease:l2 value:b3');

/** `v3electionpb.CampaignResponse` */
export interface CampaignResponse {
  header: ResponseHeader | null;
  leader: LeaderKey | null;
}
export const CampaignResponse: Codec<CampaignResponse> = /* @__PURE__ */ tableCodec('v3electionpb.CampaignResponse', 'header:m1 leader:m2', () => [ResponseHeader, LeaderKey]);

/** `v3electionpb.LeaderKey` */
export interface LeaderKey {
  name: Uint8Array;
  key: Uint8Array;
  rev: number;
  lease: bigint;
}
export const LeaderKey: Codec<LeaderKey> = /* @__PURE__ */ tableCodec('v3electionpb.LeaderKey', 'name:b1 key:b2 rev:n3 lease:l4');

/** `v3electionpb.LeaderRequest` */
export interface LeaderRequest {
  name: Uint8Array;
}
export const LeaderRequest: Codec<LeaderRequest> = /* @__PURE__ */ tableCodec('v3electionpb.LeaderRequest', 'name:b1');

/** `v3electionpb.LeaderResponse` */
export interface LeaderResponse {
  header: ResponseHeader | null;
  kv: KeyValue | null;
}
export const LeaderResponse: Codec<LeaderResponse> = /* @__PURE__ */ tableCodec('v3electionpb.LeaderResponse', 'header:m1 kv:m2', () => [ResponseHeader, KeyValue]);

/** `v3electionpb.ResignRequest` */
export interface ResignRequest {
  leader: LeaderKey | null;
}
export const ResignRequest: Codec<ResignRequest> = /* @__PURE__ */ tableCodec('v3electionpb.ResignRequest', 'leader:m1', () => [LeaderKey]);

/** `v3electionpb.ResignResponse` */
export interface ResignResponse {
  header: ResponseHeader | null;
}
export const ResignResponse: Codec<ResignResponse> = /* @__PURE__ */ tableCodec('v3electionpb.ResignResponse', 'header:m1', () => [ResponseHeader]);

/** `v3electionpb.ProclaimRequest` */
export interface ProclaimRequest {
  leader: LeaderKey | null;
  value: Uint8Array;
}
export const ProclaimRequest: Codec<ProclaimRequest> = /* @__PURE__ */ tableCodec('v3electionpb.ProclaimRequest', 'leader:m1 value:b2', () => [LeaderKey]);

/** `v3electionpb.ProclaimResponse` */
export interface ProclaimResponse {
  header: ResponseHeader | null;
}
export const ProclaimResponse: Codec<ProclaimResponse> = /* @__PURE__ */ tableCodec('v3electionpb.ProclaimResponse', 'header:m1', () => [ResponseHeader]);

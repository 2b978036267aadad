// Generated from libs/core/protocol/wire/proto by `npm run generate`. Do not edit.
import {
  type Codec,
} from '../protobuf/codec.js';
import {
  tableCodec,
} from '../protobuf/compact.js';

/** `membershippb.RaftAttributes` */
export interface RaftAttributes {
  peerUrls: string[];
  isLearner: boolean;
}
export const RaftAttributes: Codec<RaftAttributes> = /* @__PURE__ */ tableCodec('membershippb.RaftAttributes', 'peerUrls:s*1 isLearner:o2');

/** `membershippb.Attributes` */
export interface Attributes {
  name: string;
  clientUrls: string[];
}
export const Attributes: Codec<Attributes> = /* @__PURE__ */ tableCodec('membershippb.Attributes', 'name:s1 clientUrls:s*2');

/** `membershippb.Member` */
export interface Member {
  ID: bigint;
  raftAttributes: RaftAttributes | null;
  memberAttributes: Attributes | null;
}
export const Member: Codec<Member> = /* @__PURE__ */ tableCodec('membershippb.Member', 'ID:L1 raftAttributes:m2 memberAttributes:m3', () => [RaftAttributes, Attributes]);

/** `membershippb.ClusterVersionSetRequest` */
export interface ClusterVersionSetRequest {
  ver: string;
}
export const ClusterVersionSetRequest: Codec<ClusterVersionSetRequest> = /* @__PURE__ */ tableCodec('membershippb.ClusterVersionSetRequest', 'ver:s1');

/** `membershippb.ClusterMemberAttrSetRequest` */
export interface ClusterMemberAttrSetRequest {
  memberID: bigint;
  memberAttributes: Attributes | null;
  incarnation: bigint;
  feature: number;
  revisionBound: number;
  standby: boolean;
}
export const ClusterMemberAttrSetRequest: Codec<ClusterMemberAttrSetRequest> = /* @__PURE__ */ tableCodec('membershippb.ClusterMemberAttrSetRequest', 'memberID:L1 memberAttributes:m2 incarnation:L1000 feature:N1001 revisionBound:N1002 standby:o1003', () => [Attributes]);

/** `membershippb.DowngradeInfoSetRequest` */
export interface DowngradeInfoSetRequest {
  enabled: boolean;
  ver: string;
}
export const DowngradeInfoSetRequest: Codec<DowngradeInfoSetRequest> = /* @__PURE__ */ tableCodec('membershippb.DowngradeInfoSetRequest', 'enabled:o1 ver:s2');

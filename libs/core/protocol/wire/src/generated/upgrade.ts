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

/** `conclave.FinalizeUpgradeRequest` */
export type FinalizeUpgradeRequest = object;
export const FinalizeUpgradeRequest: Codec<FinalizeUpgradeRequest> = /* @__PURE__ */ tableCodec('conclave.FinalizeUpgradeRequest', '');

/** `conclave.FinalizeUpgradeResponse` */
export interface FinalizeUpgradeResponse {
  header: ResponseHeader | null;
  previousFeature: number;
  feature: number;
}
export const FinalizeUpgradeResponse: Codec<FinalizeUpgradeResponse> = /* @__PURE__ */ tableCodec('conclave.FinalizeUpgradeResponse', 'header:m1 previousFeature:N2 feature:N3', () => [ResponseHeader]);

/** `conclave.HoldUpgradeRequest` */
export type HoldUpgradeRequest = object;
export const HoldUpgradeRequest: Codec<HoldUpgradeRequest> = /* @__PURE__ */ tableCodec('conclave.HoldUpgradeRequest', '');

/** `conclave.HoldUpgradeResponse` */
export interface HoldUpgradeResponse {
  header: ResponseHeader | null;
  feature: number;
}
export const HoldUpgradeResponse: Codec<HoldUpgradeResponse> = /* @__PURE__ */ tableCodec('conclave.HoldUpgradeResponse', 'header:m1 feature:N2', () => [ResponseHeader]);

/** `conclave.UpgradeReport` */
export interface UpgradeReport {
  memberID: bigint;
  feature: number;
  held: boolean;
  runMs: number;
  delayMs: number;
}
export const UpgradeReport: Codec<UpgradeReport> = /* @__PURE__ */ tableCodec('conclave.UpgradeReport', 'memberID:L1 feature:N2 held:o3 runMs:N4 delayMs:N5');

/** `conclave.UpgradeRow` */
export interface UpgradeRow {
  heldFeature: number;
  reports: UpgradeReport[];
}
export const UpgradeRow: Codec<UpgradeRow> = /* @__PURE__ */ tableCodec('conclave.UpgradeRow', 'heldFeature:N1 reports:m*2', () => [UpgradeReport]);

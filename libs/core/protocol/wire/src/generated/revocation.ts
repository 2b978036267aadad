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

/** `conclave.RevokedUser` */
export interface RevokedUser {
  name: string;
  untilMs: number;
}
export const RevokedUser: Codec<RevokedUser> = /* @__PURE__ */ tableCodec('conclave.RevokedUser', 'name:s1 untilMs:N2');

/** `conclave.Revocations` */
export interface Revocations {
  serials: string[];
  users: RevokedUser[];
}
export const Revocations: Codec<Revocations> = /* @__PURE__ */ tableCodec('conclave.Revocations', 'serials:s*1 users:m*2', () => [RevokedUser]);

/** `conclave.RevokeCertificatesRequest` */
export interface RevokeCertificatesRequest {
  serials: string[];
  users: string[];
  nowMs: number;
  force: boolean;
}
export const RevokeCertificatesRequest: Codec<RevokeCertificatesRequest> = /* @__PURE__ */ tableCodec('conclave.RevokeCertificatesRequest', 'serials:s*1 users:s*2 nowMs:N3 force:o4');

/** `conclave.RevokeCertificatesResponse` */
export interface RevokeCertificatesResponse {
  header: ResponseHeader | null;
  untilMs: number;
}
export const RevokeCertificatesResponse: Codec<RevokeCertificatesResponse> = /* @__PURE__ */ tableCodec('conclave.RevokeCertificatesResponse', 'header:m1 untilMs:N2', () => [ResponseHeader]);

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

export const RevokedUser: Codec<object> = /* @__PURE__ */ compact('name:s1 untilMs:N2');
export const Revocations: Codec<object> = /* @__PURE__ */ compact('serials:s*1 users:m*2', () => [RevokedUser]);
export const RevokeCertificatesRequest: Codec<object> = /* @__PURE__ */ compact('serials:s*1 users:s*2 nowMs:N3 force:o4');
export const RevokeCertificatesResponse: Codec<object> = /* @__PURE__ */ compact('header:m1 untilMs:N2', () => [ResponseHeader]);

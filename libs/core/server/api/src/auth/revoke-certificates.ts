/** The Certificates service (ADR 44). It does not check the quota, so it works in a full store. */
import { Feature } from '@conclave/statemachine';
import {
  RequestField,
  Revocations,
  RevokeCertificatesRequest,
  RevokeCertificatesResponse,
  areValidRevocations,
} from '@conclave/wire';
import type { UnaryCall } from '../call/unary-call.js';
import type { ApiContext } from '../context.js';
import { requireFeature } from '../maintenance/upgrade.js';

/** A time in the past would miss certificates, and one in the future would revoke their replacements. */
const SKEW_MS_MAX = 60_000;

export function revokeCertificates(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { serials, users, nowMs } = RevokeCertificatesRequest.decode(body);
  const ownMs = Math.floor(api.replica.clock.wallMs());
  const untilMs = Math.max(nowMs, ownMs);
  const added = { serials, users: users.map((name) => ({ name, untilMs })) };
  if (!areValidRevocations(added)) return call.fail('invalid-revocation');
  if (users.length > 0 && Math.abs(nowMs - ownMs) > SKEW_MS_MAX) return call.fail('clocks-differ');
  const reply = (): void =>
    api.reply(call, RevokeCertificatesResponse.encode({ header: null, untilMs }));
  requireFeature(api, call, Feature.REVOCATIONS, () =>
    api.write(call, RequestField.REVOKE_CERTIFICATES, Revocations.encode(added), reply),
  );
}

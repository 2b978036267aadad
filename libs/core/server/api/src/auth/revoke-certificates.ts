/** The Certificates service (ADR 44). It does not check the quota, so it works in a full store. */
import { Status, escapeText, hexId } from '@conclave/base';
import {
  CERTIFICATE_IN_USE,
  type MemberSurvey,
  RequestField,
  Revocations,
  RevokeCertificatesRequest,
  RevokeCertificatesResponse,
  areValidRevocations,
} from '@conclave/wire';
import type { UnaryCall } from '../call/unary-call.js';
import type { ApiContext } from '../context.js';
import { survey } from './survey.js';

/** A time in the past would miss certificates, and one in the future would revoke their replacements. */
const SKEW_MS_MAX = 60_000;

export function revokeCertificates(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const { serials, users, nowMs, force } = RevokeCertificatesRequest.decode(body);
  const ownMs = Math.floor(api.replica.clock.wallMs());
  const untilMs = Math.max(nowMs, ownMs);
  const added = { serials, users: users.map((name) => ({ name, untilMs })) };
  if (!areValidRevocations(added)) return call.fail('invalid-revocation');
  const reply = (): void =>
    api.reply(call, RevokeCertificatesResponse.encode({ header: null, untilMs }));
  survey(api, (reports) => {
    if (call.isFinished) return;
    const inUse = checkUnused(api, serials, reports, force);
    if (inUse !== null) return call.end(Status.FAILED_PRECONDITION, inUse);
    if (!isQuorum(api, reports)) return call.fail('revocation-unchecked');
    if (users.length > 0 && Math.abs(nowMs - ownMs) > SKEW_MS_MAX)
      return call.fail('clocks-differ');
    const skew = users.length > 0 ? checkClocks(api, reports) : null;
    if (skew !== null) return call.end(Status.FAILED_PRECONDITION, skew);
    api.write(call, RequestField.REVOKE_CERTIFICATES, Revocations.encode(added), reply);
  });
}

type Reports = readonly MemberSurvey[];

function isQuorum({ replica }: ApiContext, reports: Reports): boolean {
  const voters = replica.machine.members.filter(({ isLearner }) => !isLearner);
  return 2 * voters.filter(({ id }) => reports.some((one) => one.id === id)).length > voters.length;
}

/**
 * A stolen host must not prevent its revocation. `force` therefore ignores open connections, and a member
 * that presents the certificate itself can be removed.
 */
function checkUnused(
  api: ApiContext,
  serials: readonly string[],
  reports: Reports,
  force: boolean,
): string | null {
  const added = new Set(serials);
  for (const serial of api.replica.machine.revocations.serials) added.delete(serial);
  const refusal = (
    used: (report: MemberSurvey) => readonly string[],
    remedy: string,
  ): string | null => {
    for (const report of reports) {
      const serial = used(report).find((one) => added.has(one));
      if (serial === undefined) continue;
      return `${CERTIFICATE_IN_USE} with serial ${serial} (reported by ${nameOf(api, report)}); install new certificates, and restart the members and gateways one at a time; ${remedy}`;
    }
    return null;
  };
  const own = refusal((one) => one.ownSerials, 'if you no longer control that member, remove it');
  if (own !== null || force) return own;
  return refusal(
    (one) => one.serials,
    'to disconnect a host that you no longer control, run certs revoke with --force',
  );
}

/** The caller may share this member's clock. Certificates from a clock that is behind are still revoked. */
function checkClocks(api: ApiContext, reports: Reports): string | null {
  const agreeing = reports.filter(({ aheadMs }) => Math.abs(aheadMs) <= SKEW_MS_MAX);
  const isConfirmed = isQuorum(api, agreeing);
  const other = reports.find((one) => !agreeing.includes(one) && (one.aheadMs > 0 || !isConfirmed));
  if (other === undefined) return null;
  const names = [{ id: api.replica.memberId }, other].map((one) => nameOf(api, one)).join(' and ');
  return `conclave: the clocks of ${names} differ by ${Math.round(Math.abs(other.aheadMs) / 1_000)} s; correct the wrong clock, or revoke the certificate by its file`;
}

function nameOf({ replica }: ApiContext, { id }: { readonly id: bigint }): string {
  return escapeText(replica.machine.members.find((one) => one.id === id)?.name ?? '') || hexId(id);
}

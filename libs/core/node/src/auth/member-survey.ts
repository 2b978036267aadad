/** Collects the members' clocks and the certificates that they depend on, before a revocation (ADR 44). */
import { hexId } from '@conclave/base';
import { sendBody } from '@conclave/client-endpoints';
import type { Http1Handler } from '@conclave/sockets';
import type { MemberSurvey } from '@conclave/wire';
import type { NodeContext } from '../node-context.js';
import { requestPeer } from '../peers/peer-request.js';

const PATH = '/members/survey';
/** Shorter than the default timeout of `conclavectl`. */
const TIMEOUT_MS = 3_000;

function localReport({ opened, revocations }: NodeContext) {
  return {
    id: hexId(opened.memberId),
    nowMs: Date.now(),
    serials: revocations.serialsInUse(),
    ownSerials: revocations.ownSerials(),
  };
}

export function withSurveyRoute(context: NodeContext, next: Http1Handler): Http1Handler {
  return (request, response) => {
    if (request.method !== 'GET' || request.url !== PATH) return next(request, response);
    request.resume();
    sendBody(response, 200, 'application/json', JSON.stringify(localReport(context)));
  };
}

/** Never rejects. A member that does not respond, or runs a release before 0.6.0, is omitted. */
export async function surveyMembers(
  context: NodeContext,
  ids: readonly bigint[],
): Promise<MemberSurvey[]> {
  const { opened, addresses, peerTls: tls } = context;
  const query = async (id: bigint, url: string): Promise<MemberSurvey> => {
    const { body } = await requestPeer(url, { path: PATH, timeoutMs: TIMEOUT_MS, tls, addresses });
    const page = JSON.parse(body) as ReturnType<typeof localReport>;
    if (page.id !== hexId(id)) throw new Error(`${url} leads to another member`);
    const ownSerials = Array.isArray(page.ownSerials) ? page.ownSerials : undefined;
    return { id, aheadMs: page.nowMs - Date.now(), serials: [...page.serials], ownSerials };
  };
  const members = opened.machine.members.filter(({ id }) => ids.includes(id));
  const results = members.map(async ({ id, peerURLs }) =>
    id === opened.memberId
      ? { ...localReport(context), id, aheadMs: 0 }
      : Promise.any(peerURLs.map((url) => query(id, url))).catch(() => []),
  );
  return (await Promise.all(results)).flat();
}

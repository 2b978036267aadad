/**
 * Collects what the members depend on, before a change could cut it off: their clocks and certificates
 * before a revocation (ADR 44), and their gateways before authentication is enabled.
 */
import { escapeText, hexId } from '@conclave/base';
import { sendBody } from '@conclave/client-endpoints';
import type { KnownPeer } from '@conclave/recovery';
import type { Http1Handler } from '@conclave/sockets';
import { type MemberSurvey, SERVER_PROOF_REMEDY } from '@conclave/wire';
import type { NodeContext } from '../node-context.js';
import type { LinkNetwork } from '../peers/peer-network.js';
import { requestPeer } from '../peers/peer-request.js';

const PATH = '/members/survey';
/** Shorter than the default timeout of `conclavectl`. */
const TIMEOUT_MS = 3_000;
/** It delays a handshake if the member's URL is blocked. */
const RELEASE_TIMEOUT_MS = 1_000;

type Report = ReturnType<typeof localReport>;

type Context = NodeContext & { readonly network: LinkNetwork };

function localReport({ opened, revocations, network }: Context) {
  const gateways = network.unprovenGateways().map(escapeText);
  return {
    id: hexId(opened.memberId),
    nowMs: Date.now(),
    serials: revocations.serialsInUse(),
    ownSerials: revocations.ownSerials(),
    authObstacle:
      gateways.length === 0
        ? undefined
        : `authentication would cut off the gateway ${gateways.join(', ')}, which has not proved that it is a server: ${SERVER_PROOF_REMEDY}`,
  };
}

export function withSurveyRoute(context: Context, next: Http1Handler): Http1Handler {
  return (request, response) => {
    if (request.method !== 'GET' || request.url !== PATH) return next(request, response);
    request.resume();
    sendBody(response, 200, 'application/json', JSON.stringify(localReport(context)));
  };
}

/** Queries the URLs in parallel. Resolves to null if the member does not respond. */
function fetchReport(
  { addresses, peerTls: tls }: NodeContext,
  { id, peerURLs }: Pick<KnownPeer, 'id' | 'peerURLs'>,
  timeoutMs: number,
): Promise<Report | null> {
  const query = async (url: string): Promise<Report> => {
    const { body } = await requestPeer(url, { path: PATH, timeoutMs, tls, addresses });
    const report = JSON.parse(body) as Report;
    if (report.id !== hexId(id)) throw new Error(`${url} leads to another member`);
    return report;
  };
  return Promise.any(peerURLs.map(query)).catch(() => null);
}

/** Recognizes release 0.6.0, which has the handshake of 0.7.0, by the field that its report lacks. */
export async function runsUnsupportedRelease(context: NodeContext, id: bigint): Promise<boolean> {
  const { machine, known } = context.opened;
  const member = [...machine.members, ...known].find((one) => one.id === id);
  const report = member && (await fetchReport(context, member, RELEASE_TIMEOUT_MS));
  return report ? !('ownSerials' in report) : false;
}

/** Never rejects. A member that does not respond is omitted. */
export async function surveyMembers(
  context: Context,
  ids: readonly bigint[],
): Promise<MemberSurvey[]> {
  const { opened } = context;
  const members = opened.machine.members.filter(({ id }) => ids.includes(id));
  const results = members.map(async (member) => {
    const { id } = member;
    if (id === opened.memberId) return { ...localReport(context), id, aheadMs: 0 };
    const report = await fetchReport(context, member, TIMEOUT_MS);
    const isValid = Array.isArray(report?.serials) && Array.isArray(report.ownSerials);
    return isValid ? { ...report, id, aheadMs: report.nowMs - Date.now() } : [];
  });
  return (await Promise.all(results)).flat();
}

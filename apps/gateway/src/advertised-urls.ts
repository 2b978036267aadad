/**
 * `--advertise-client-urls`: replaces the members' client URLs in `MemberList`, so that a client that syncs
 * its endpoints with that list stays on the gateways.
 *
 * IDs, names and peer URLs remain true, so `etcdctl member` still works. Conclave's own clients receive the
 * true client URLs too, because they use them to reach a particular member.
 */
import { type CallHandler, type ClientOrigin, type ServerCall } from '@conclave/base';
import { ClusterService, MemberListResponse } from '@conclave/wire';

/** Stands for the URL that the client has connected to. */
export const AUTO = 'auto';

/** The user agent of the SDK and `conclavectl`. The WebSocket API reports no client. */
const OWN_AGENT = 'conclave';
/** An authority without a port is usually the name of a proxy's upstream group, which is not an address. */
const HOST_AND_PORT = /^https?:\/\/(\[[\da-f:.]+\]|[\w.-]+):\d{1,5}$/i;

export function withAdvertisedUrls(
  handler: CallHandler,
  advertised: readonly string[],
): CallHandler {
  if (advertised.length === 0) return handler;
  const { path } = ClusterService.memberList;
  return {
    unary: (headers) => (headers.method === path ? null : (handler.unary?.(headers) ?? null)),
    open(call) {
      const { method, client } = call.headers;
      const urls = method === path ? urlsFor(client, advertised) : [];
      return handler.open(urls.length === 0 ? call : withClientUrls(call, urls));
    },
  };
}

/** Returns no URLs if the client receives those of the members. */
function urlsFor(client: ClientOrigin | undefined, advertised: readonly string[]): string[] {
  if (client === undefined || client.userAgent === OWN_AGENT) return [];
  const listed = advertised.filter((url) => url !== AUTO);
  if (!advertised.includes(AUTO)) return listed;
  if (!HOST_AND_PORT.test(client.url)) return [];
  // The client may use another scheme, and reaches the listed addresses if it has used one of them.
  const scheme = client.url.slice(0, client.url.indexOf(':'));
  const siblings = listed.map((url) => url.replace(/^https?/, scheme));
  return siblings.includes(client.url) ? siblings : [client.url];
}

function withClientUrls(call: ServerCall, urls: string[]): ServerCall {
  return {
    headers: call.headers,
    send(message) {
      const response = MemberListResponse.decode(message);
      // A member without client URLs has not started yet.
      const members = response.members.map((member) =>
        member.clientURLs.length === 0 ? member : { ...member, clientURLs: urls },
      );
      return call.send(MemberListResponse.encode({ ...response, members }));
    },
    end: (code, message) => call.end(code, message),
    pauseInput: () => call.pauseInput(),
    resumeInput: () => call.resumeInput(),
  };
}

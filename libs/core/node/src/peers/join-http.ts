/** Carries the messages of bootstrap and automatic joining as JSON in `POST /join` on the peer port. */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { type PeerAddresses, isOlderVersion, negotiatedVersion } from '@conclave/peer-links';
import {
  type JoinHandler,
  type JoinReply,
  type JoinRequest,
  type JoinResponse,
  type JoinTransport,
  decodeJoinRequest,
  decodeJoinResponse,
  encodeJson,
} from '@conclave/recovery';
import {
  type Http1Handler,
  type Tls,
  identityOf,
  matchesHost,
  parseDialUrl,
  peerCertificate,
} from '@conclave/sockets';
import { sendBody } from '@conclave/client-endpoints';
import { hasTlsListener } from '../config/bootstrap-config.js';
import type { NodeConfig } from '../config/node-config.js';
import { readBody, requestPeer, unexpectedResponseText } from './peer-request.js';

const PATH = '/join';
const JSON_TYPE = 'application/json';
/** Lets members that cannot resolve each other's names meet through a third one. */
const ADDRESSES_HEADER = 'x-conclave-addresses';
const REQUEST_BYTES_MAX = 64 * 1024;

type JoinPolicy = Pick<NodeConfig, 'autoJoin' | 'listenPeerURLs' | 'peerSkipClientSan'>;

/** Serves `/join` with `handle` unless `checkProof` denies it, and passes other requests to `next`. */
export function joinHttp(
  policy: JoinPolicy,
  addresses: PeerAddresses,
  handle: JoinHandler,
  next: Http1Handler,
  checkProof: (socket: Socket, message: JoinRequest) => string | null = () => null,
): Http1Handler {
  return (request, response) => {
    if (request.url !== PATH) return next(request, response);
    const send = (status: number, message: JoinResponse): void =>
      sendBody(response, status, JSON_TYPE, encodeJson(message));
    readBody(request, REQUEST_BYTES_MAX, (body) => {
      // A web page cannot send this content type to another origin.
      const isJson = request.method === 'POST' && request.headers['content-type'] === JSON_TYPE;
      const message = isJson && body.length <= REQUEST_BYTES_MAX ? decodeJoinRequest(body) : null;
      if (message === null) return send(400, { type: 'wait', reason: 'the request is invalid' });
      const respond = (result: JoinResponse): void =>
        send(result.type === 'unsupported' ? 404 : 200, result);
      // No request can change the membership or an address then, and etcd's setups may have no peer CA.
      if (policy.autoJoin === null) return handle(message, respond);
      const denial = authorize(policy, request, message) ?? checkProof(request.socket, message);
      if (denial !== null) return send(403, { type: 'wait', reason: denial });
      addresses.requestedFrom(message.peerURLs, request.socket.remoteAddress ?? '');
      response.setHeader(
        ADDRESSES_HEADER,
        Buffer.from(addresses.encodeRequesters()).toString('base64'),
      );
      handle(message, respond);
    });
  };
}

/** Returns why the request is denied, or null. The listener has verified any certificate. */
function authorize(
  { listenPeerURLs, peerSkipClientSan }: JoinPolicy,
  { socket }: IncomingMessage,
  { type, peerURLs }: JoinRequest,
): string | null {
  if (!hasTlsListener(listenPeerURLs)) return null;
  const isVerified = identityOf(socket).certificate !== null;
  const certificate = isVerified ? peerCertificate(socket as TLSSocket) : null;
  if (certificate === null) return 'it requires a peer certificate; use an https peer URL';
  if (peerSkipClientSan || (type !== 'add' && type !== 'promote')) return null;
  const isCovered = peerURLs.some((url) => {
    const target = parseDialUrl(url);
    return target.ok && target.tlsHost !== null && matchesHost(certificate, target.tlsHost);
  });
  return isCovered ? null : `the peer certificate is not valid for ${peerURLs.join()}`;
}

export function joinTransport(tls: Tls | null, addresses: PeerAddresses): JoinTransport {
  return {
    send: (urls, request, timeoutMs, done) => {
      // The callback runs outside the promise, so that an exception in it is not swallowed.
      void sendToAny(urls, request, timeoutMs, { tls, addresses }).then((reply) =>
        process.nextTick(done, reply),
      );
    },
  };
}

async function sendToAny(
  urls: readonly string[],
  request: JoinRequest,
  timeoutMs: number,
  ports: { readonly tls: Tls | null; readonly addresses: PeerAddresses },
): Promise<JoinReply> {
  const message = { headers: { 'Content-Type': JSON_TYPE }, body: encodeJson(request) };
  const errors: string[] = [];
  for (const url of urls) {
    try {
      const init = { ...message, ...ports, method: 'POST', path: PATH, timeoutMs } as const;
      const { status, headers, body } = await requestPeer(url, init);
      ports.addresses.learn(
        Buffer.from(String(headers[ADDRESSES_HEADER] ?? ''), 'base64').toString(),
      );
      if (status === 404) return { type: 'unsupported' };
      const response = decodeJoinResponse(body);
      if (response?.type === 'member')
        return { ...response, isOlderRelease: isOlderVersion(negotiatedVersion(headers)) };
      if (response !== null) return response;
      errors.push(unexpectedResponseText({ status, headers, body }));
    } catch (error) {
      errors.push((error as Error).message);
    }
  }
  return { type: 'unreachable', error: errors.join('; ') };
}

import {
  type ClientRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  request,
} from 'node:http';
import { dial, parseDialUrl, type Tls } from '@conclave/sockets';

const BODY_BYTES_MAX = 1024 * 1024;

export interface PeerHttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** etcd's peer routes take a JSON body even with GET. */
export interface PeerHttpRequest {
  /** The default is GET. */
  readonly method?: 'GET' | 'POST';
  /** Appended to the path of the URL. */
  readonly path?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly timeoutMs: number;
  /** For `https` URLs. */
  readonly tls?: Tls | null;
}

/** Sends a request to a peer port. The timeout covers the entire response. */
export function requestPeer(url: string, init: PeerHttpRequest): Promise<PeerHttpResponse> {
  return new Promise((settle, fail) => {
    let outgoing: ClientRequest | null = null;
    const timer = setTimeout(
      () => outgoing?.destroy(new Error('request timed out')),
      init.timeoutMs,
    );
    const reject = (error: Error): void => {
      clearTimeout(timer);
      fail(error);
    };
    const onResponse = (response: IncomingMessage): void => {
      let body = '';
      response.setEncoding('utf8');
      response.on('data', (text: string) => {
        body += text;
        if (body.length > BODY_BYTES_MAX) outgoing?.destroy(new Error('the response is too large'));
      });
      response.on('error', reject);
      response.on('end', () => {
        clearTimeout(timer);
        settle({ status: response.statusCode ?? 0, headers: response.headers, body });
      });
    };
    try {
      const { method = 'GET', headers = {}, body = '', path = '', tls = null } = init;
      const to = parseDialUrl(url);
      if (!to.ok) throw new Error(to.text);
      const length = body === '' ? {} : { 'Content-Length': Buffer.byteLength(body) };
      const socket = dial(to, tls);
      const options = { method, headers: { ...headers, ...length }, createConnection: () => socket };
      const basePath = 'path' in to.at ? '' : new URL(url).pathname.replace(/\/$/, '');
      outgoing = request(`http://${to.authority}${basePath}${path}`, options, onResponse);
      outgoing.on('error', reject);
      outgoing.end(body);
    } catch (error) {
      // The URL is invalid, so no request was started.
      reject(error as Error);
    }
  });
}

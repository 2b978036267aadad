/** A closed loop of HTTP/1.1 requests on raw sockets, which takes little CPU time from the servers. */
import { connect } from 'node:net';

const CONTENT_LENGTH = /\r\ncontent-length: (\d+)/i;
const CHUNKED = /\r\ntransfer-encoding: chunked/i;
const LAST_CHUNK = /\r\n0\r\n(?:.+\r\n)*\r\n$/;

export function httpRequest(method: string, path: string, body = ''): Buffer {
  const headers = `Host: bench\r\nContent-Length: ${body.length}`;
  return Buffer.from(`${method} ${path} HTTP/1.1\r\n${headers}\r\n\r\n${body}`);
}

export interface HttpLoad {
  readonly url: string;
  /** The connections send these in turn. */
  readonly requests: readonly Buffer[];
  /** Text that every response must contain. */
  readonly expected: string;
}

/** Runs for at least `seconds` and `count` requests. Returns the rate, or rejects at the first failure. */
export async function runLoad(
  load: HttpLoad,
  clients: number,
  seconds: number,
  count = 0,
): Promise<number> {
  const { hostname, port } = new URL(load.url);
  const startMs = performance.now();
  let sent = 0;
  const client = (resolve: () => void, reject: (error: Error) => void): void => {
    let text = '';
    const next = (): void => {
      if (sent < count || performance.now() - startMs < 1_000 * seconds) {
        socket.write(load.requests[sent++ % load.requests.length]!);
      } else {
        socket.destroy();
        resolve();
      }
    };
    const socket = connect({ host: hostname, port: Number(port), noDelay: true }, next);
    socket.on('error', reject).on('end', () => reject(new Error('the server closed a connection')));
    socket.on('data', (chunk: Buffer) => {
      text += chunk.toString('latin1');
      if (!isComplete(text)) return;
      if (!text.startsWith('HTTP/1.1 2') || !text.includes(load.expected)) {
        return void socket.destroy(new Error(`unexpected response: ${text}`));
      }
      text = '';
      next();
    });
  };
  await Promise.all(Array.from({ length: clients }, () => new Promise<void>(client)));
  return (1_000 * sent) / (performance.now() - startMs);
}

function isComplete(response: string): boolean {
  const end = response.indexOf('\r\n\r\n');
  if (end < 0) return false;
  const headers = response.slice(0, end);
  if (CHUNKED.test(headers)) return LAST_CHUNK.test(response);
  return response.length >= end + 4 + Number(CONTENT_LENGTH.exec(headers)?.[1] ?? 0);
}

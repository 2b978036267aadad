/** Clients of the JSON gateway: single requests, line-delimited streams, and raw bytes. */
import { type Agent, type ClientRequest, type IncomingMessage, request } from 'node:http';
import { type Socket, connect } from 'node:net';

const WAIT_MS = 20_000;
const SILENCE_MS = 500;

export interface HttpRequestSpec {
  readonly path: string;
  readonly body?: string | Buffer;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Reuses connections. By default, each request opens its own. */
  readonly agent?: Agent;
}

export interface HttpResult {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly body: string;
}

/** Starts a request to `host:port`. The caller sends the body. */
export function startHttp(
  endpoint: string,
  spec: HttpRequestSpec,
  onResponse: (response: IncomingMessage) => void,
): ClientRequest {
  const [host, port] = endpoint.split(':');
  const { path, method = 'POST', headers = {}, agent = false } = spec;
  return request({ host, port, path, method, headers, agent, timeout: WAIT_MS }, onResponse);
}

/** Sends one request and reads the complete response. */
export function sendHttp(endpoint: string, request: HttpRequestSpec): Promise<HttpResult> {
  return new Promise((resolve, reject) => {
    const outgoing = startHttp(endpoint, request, (response) => {
      const parts: Buffer[] = [];
      response.on('data', (part: Buffer) => parts.push(part));
      response.on('error', reject);
      response.on('end', () => {
        const body = Buffer.concat(parts).toString();
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body });
      });
    });
    outgoing.on('timeout', () => outgoing.destroy(new Error(`${request.path}: timed out`)));
    outgoing.on('error', reject);
    outgoing.end(request.body ?? '');
  });
}

/** A streaming request whose response is read line by line. */
export class JsonStream {
  readonly lines: string[] = [];
  status = 0;
  headers: IncomingMessage['headers'] = {};
  /** True once the response has ended or the connection has closed. */
  isOver = false;
  readonly request: ClientRequest;
  #response: IncomingMessage | null = null;
  #rest = '';

  constructor(endpoint: string, request: HttpRequestSpec) {
    this.request = startHttp(endpoint, request, (response) => {
      this.#response = response;
      this.status = response.statusCode ?? 0;
      this.headers = response.headers;
      response.setEncoding('utf8').on('data', (part: string) => this.#receive(part));
      response.on('error', () => undefined);
      response.on('close', () => (this.isOver = true));
    });
    this.request.on('error', () => (this.isOver = true));
    if (request.body !== undefined) this.request.end(request.body);
    else this.request.flushHeaders();
  }

  #receive(text: string): void {
    const lines = (this.#rest + text).split('\n');
    this.#rest = lines.pop() ?? '';
    this.lines.push(...lines);
  }

  /** All received text, including an incomplete last line. */
  get text(): string {
    return [...this.lines, this.#rest].join('\n');
  }

  /** Stops reading the response. */
  pause(): void {
    this.#response?.pause();
  }

  resume(): void {
    this.#response?.resume();
  }

  close(): void {
    this.request.destroy();
  }
}

/**
 * Writes raw bytes, and collects the reply until the socket closes. If `isComplete` accepts the
 * reply, a short idle period also ends the wait.
 */
export function sendRawBytes(
  endpoint: string,
  parts: readonly (string | Buffer)[],
  options: { isComplete?: (text: string) => boolean; halfClose?: boolean } = {},
): Promise<{ text: string; isClosed: boolean }> {
  return new Promise((resolve) => {
    const [host, port] = endpoint.split(':');
    const socket: Socket = connect({ host, port: Number(port), allowHalfOpen: true });
    let text = '';
    let isClosed = false;
    const end = (): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve({ text, isClosed });
    };
    let timer = setTimeout(end, WAIT_MS);
    const restartTimer = (): void => {
      clearTimeout(timer);
      timer = setTimeout(end, options.isComplete?.(text) === true ? SILENCE_MS : WAIT_MS);
    };
    socket.on('data', (part: Buffer) => {
      text += part.toString('latin1');
      restartTimer();
    });
    const closed = (): void => {
      isClosed = true;
      end();
    };
    socket.on('end', closed);
    socket.on('error', closed);
    const rest = [...parts];
    const next = (): void => {
      const part = rest.shift();
      if (part !== undefined) socket.write(part, () => setImmediate(next));
      else {
        if (options.halfClose === true) socket.end();
        restartTimer();
      }
    };
    socket.on('connect', next);
  });
}

/** Removes the IDs and terms, which differ between clusters, from a response. */
export function comparable(body: string): string {
  return body
    .replace(/"(cluster_id|member_id|raft_term|leader|raftTerm)":"\d+",?/g, '')
    .replace(/,}/g, '}');
}

import { writeSync } from 'node:fs';
import { type IncomingMessage, type Server, type ServerResponse, createServer } from 'node:http';
import type { FailpointHooks } from '@conclave/node';
import { Failpoints, NO_FAILPOINT } from './failpoints.js';
import { failpointHooks } from './hooks.js';

/** The exit code of a Go process that panics. */
const PANIC_EXIT_CODE = 2;

/**
 * Reads GOFAIL_FAILPOINTS (`name=terms;...`) and listens on GOFAIL_HTTP (`host:port`), as gofail
 * does. Throws if either is invalid.
 */
export async function openFailpoints(environment: NodeJS.ProcessEnv): Promise<FailpointHooks> {
  const failpoints = new Failpoints({
    random: () => Math.random(),
    sleep: blockFor,
    panic,
    print: (line) => void writeSync(2, `${line}\n`),
  });
  const set = environment['GOFAIL_FAILPOINTS'] ?? '';
  if (!failpoints.enableAll(set)) throw new Error(`fail to parse failpoint: ${set}`);
  const address = environment['GOFAIL_HTTP'] ?? '';
  if (address !== '') await serveFailpoints(failpoints, address);
  return failpointHooks(failpoints);
}

/** Blocks the event loop, and therefore the whole member. */
function blockFor(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** Exits immediately, without flushing or notifying peers. */
function panic(message: string): never {
  try {
    writeSync(2, `panic: ${message}\n`);
  } finally {
    process.exit(PANIC_EXIT_CODE);
  }
}

const BODY_BYTES_MAX = 64 * 1024;

/**
 * Serves gofail's HTTP protocol, with its status codes and messages: `PUT /name`, `DELETE /name`,
 * `GET /name`, `GET /name/count`, `GET /`, and `PUT /failpoints` to set several at once.
 *
 * Listens on `host:port`. Rejects with the system error.
 */
export function serveFailpoints(failpoints: Failpoints, address: string): Promise<Server> {
  const at = address.lastIndexOf(':');
  const port = Number(address.slice(at + 1));
  if (at < 0 || !/^\d+$/.test(address.slice(at + 1)) || port > 65_535) {
    return Promise.reject(new Error(`listen tcp: address ${address}: expected host:port`));
  }
  const host = address.slice(0, at).replace(/^\[|\]$/g, '');
  const server = createServer((request, response) => {
    readBody(request, (body) => handleRequest(failpoints, request, response, body));
  });
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, host === '' ? undefined : host, () => {
      server.unref();
      resolve(server);
    });
  });
}

function readBody(request: IncomingMessage, done: (body: string) => void): void {
  const chunks: Buffer[] = [];
  let bytes = 0;
  request.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes > BODY_BYTES_MAX) request.destroy();
    else chunks.push(chunk);
  });
  request.on('end', () => done(Buffer.concat(chunks).toString()));
  request.on('error', () => undefined);
}

function handleRequest(
  failpoints: Failpoints,
  request: IncomingMessage,
  response: ServerResponse,
  body: string,
): void {
  const name = (request.url ?? '').replace(/^\//, '');
  const send = (status: number, text: string): void => {
    response.writeHead(status, { 'Content-Type': 'text/plain; charset=utf-8' });
    response.end(text);
  };
  switch (request.method) {
    case 'PUT': {
      const several = name.toLowerCase() === 'failpoints';
      const isSet = several ? failpoints.enableAll(body) : failpoints.enable(name, body);
      if (isSet) response.writeHead(204).end();
      else send(400, `failed to set failpoint ${name}\n`);
      return;
    }
    case 'DELETE': {
      const error = failpoints.disable(name);
      if (error === null) response.writeHead(204).end();
      else send(400, `failed to delete failpoint ${error}\n`);
      return;
    }
    case 'GET':
      return show(failpoints, name, send);
    default:
      response.setHeader('Allow', 'GET, PUT, DELETE');
      send(405, 'Method not allowed\n');
  }
}

function show(
  failpoints: Failpoints,
  name: string,
  send: (status: number, text: string) => void,
): void {
  if (name === '') return send(200, `${failpoints.list().join('\n')}\n`);
  const counted = name.endsWith('/count');
  const status = failpoints.status(counted ? name.slice(0, -'/count'.length) : name);
  if (typeof status !== 'string') {
    return send(200, counted ? String(status.count) : `${status.text}\n`);
  }
  const code = counted && status !== NO_FAILPOINT ? 500 : 404;
  send(code, `failed to GET: ${status}\n`);
}

/**
 * The access matrix for web pages: every route and protocol, crossed with the page and with the kind of root's
 * credential. The handler records the credentials that reach it.
 */
import type { Socket } from 'node:net';
import { type Duplex, duplexPair } from 'node:stream';
import { type CallHandler, NO_PROBE, Status, rejectCall } from '@conclave/base';
import { ClientEndpoints } from '@conclave/client-endpoints';
import { jsonEndpoint, plainEndpoint, socketEndpoint } from '@conclave/http-api';
import { identify } from '@conclave/sockets';
import { v2Endpoint } from '@conclave/v2-http';
import { AuthService, AuthStatusResponse, AuthenticateResponse, METHOD_ROWS } from '@conclave/wire';
import { WebSocket } from 'ws';
import { StubMember } from '../../../libs/core/transport/client-endpoints/src/testing/stub-member.js';
import { ROUTES } from '../../../libs/optional/http-api/src/plain/plain-api.js';
import {
  HttpConnections,
  type Request,
} from '../../../libs/optional/http-api/src/testing/contract/http-connection.js';
import { JSON_ROUTES } from './testing/client-port.js';
import {
  HTTP_ROUTES,
  PUBLIC_PATHS,
  bodyOf,
  conditionsOf,
  pathsInSource,
} from './testing/http-routes.js';

const LISTED = 'https://app.example';
const TRUSTED_PAGES = [
  {},
  { origin: 'http://localhost' },
  { origin: LISTED, 'sec-fetch-site': 'cross-site' },
];
const FOREIGN_PAGES = [
  { origin: 'https://other.example' },
  { origin: 'null' },
  { origin: 'http://localhost:8080', 'sec-fetch-site': 'same-site' },
];
const LINK = { 'sec-fetch-site': 'cross-site' };
const TOKEN = { authorization: 'root-token' };
const PASSWORD = { authorization: `Basic ${btoa('root:root')}` };

const RPCS = METHOD_ROWS.filter(
  ({ permission }) => !['open', 'optional', 'internal'].includes(permission),
);
const JSON_PATHS = RPCS.flatMap(({ path }) => JSON_ROUTES.get(path) ?? []);
const REQUESTS: Request[] = [
  ...HTTP_ROUTES.map(([method, path]) => ({
    method,
    path,
    headers: conditionsOf(method, path)[0] ?? {},
    body: bodyOf(path) ?? '',
  })),
  ...[...JSON_PATHS, '/v3beta/kv/put'].map((path) => ({ method: 'POST', path, body: '{}' })),
];
const GRPC = RPCS.map(({ path }) => ({
  method: 'POST',
  path,
  headers: { 'content-type': 'application/grpc' },
}));

class Port implements CallHandler {
  /** Set if a call was made as root. Without authentication, every call has root's permissions. */
  #isRoot = false;
  readonly #options: { hasCertificate: boolean; isAuthEnabled: boolean };
  readonly endpoints = new ClientEndpoints(
    { cors: ['*', LISTED], certificateIsUser: true },
    { handler: this, view: new StubMember(), probe: NO_PROBE, exposition: () => '' },
    [socketEndpoint, jsonEndpoint, plainEndpoint(), v2Endpoint],
  );

  constructor(hasCertificate: boolean, isAuthEnabled: boolean) {
    this.#options = { hasCertificate, isAuthEnabled };
  }

  readonly open: CallHandler['open'] = (call) => {
    const { method, metadata, peer } = call.headers;
    const { isAuthEnabled: enabled } = this.#options;
    if (method === AuthService.authStatus.path)
      call.send(AuthStatusResponse.encode(AuthStatusResponse.create({ enabled })));
    else if (method === AuthService.authenticate.path)
      call.send(AuthenticateResponse.encode({ header: null, token: TOKEN.authorization }));
    else {
      const token = metadata.get('authorization');
      this.#isRoot ||=
        !enabled ||
        (token === undefined ? peer.certificate !== null : token === TOKEN.authorization);
      return rejectCall(call, Status.ABORTED, 'recorded');
    }
    return rejectCall(call, Status.OK, '');
  };

  connect(_server: number, isHttp2: boolean): Duplex {
    const [client, accepted] = duplexPair();
    const certificate = this.#options.hasCertificate ? { commonName: 'root', hostnames: [] } : null;
    identify(accepted as Socket, { address: 'browser', certificate });
    client.on('close', () => accepted.destroy());
    this.endpoints.accept(accepted as Socket, isHttp2);
    return client;
  }

  /** Returns the requests that were made as root. */
  async served(
    requests: readonly Request[],
    headers: object,
    isHttp2: boolean,
  ): Promise<Request[]> {
    const connections = new HttpConnections(this, isHttp2);
    const host = { [isHttp2 ? ':authority' : 'host']: 'localhost' };
    const served: Request[] = [];
    for (const request of requests) {
      this.#isRoot = false;
      await connections.send(0, {
        ...request,
        headers: { ...host, ...request.headers, ...headers },
      });
      if (this.#isRoot as boolean) served.push(request);
    }
    connections.close();
    return served;
  }

  acceptsWebSocket(path: string, page: object): Promise<boolean> {
    const options = {
      headers: { ...page, cookie: 'token=root-token' },
      createConnection: () => this.connect(0, false) as Socket,
    };
    const socket = new WebSocket(`ws://localhost${path}`, options);
    return new Promise<boolean>((resolve) => {
      socket.on('open', () => resolve(true)).on('error', () => resolve(false));
    }).finally(() => socket.terminate());
  }
}

let port: Port;
afterEach(() => new Promise<void>((done) => port.endpoints.shutdown(0, done)));

test.each([
  ['a certificate', true, true, {}],
  ['a certificate, without authentication', true, false, {}],
  ['a certificate and a token, without authentication', true, false, TOKEN],
  ['a certificate and a token', true, true, TOKEN],
  ['a token', false, true, TOKEN],
  ['a password', false, true, PASSWORD],
  ['no credentials, without authentication', false, false, {}],
])('HTTP requests with %s', async (_what, hasCertificate, isAuthEnabled, credentials) => {
  port = new Port(hasCertificate, isAuthEnabled);
  for (const isHttp2 of [false, true]) {
    for (const page of [...TRUSTED_PAGES, ...FOREIGN_PAGES, LINK]) {
      const expected = (TRUSTED_PAGES as object[]).includes(page) ? REQUESTS : [];
      expect([page, await port.served(REQUESTS, { ...page, ...credentials }, isHttp2)]).toEqual([
        page,
        expected,
      ]);
    }
  }
});

test('gRPC and WebSockets with a certificate and a cookie', async () => {
  port = new Port(true, true);
  for (const page of [...TRUSTED_PAGES, ...FOREIGN_PAGES]) {
    const isTrusted = (TRUSTED_PAGES as object[]).includes(page);
    expect([page, await port.served(GRPC, page, true)]).toEqual([page, isTrusted ? GRPC : []]);
    for (const path of ['/conclave/calls', ...JSON_PATHS]) {
      expect([page, path, await port.acceptsWebSocket(path, page)]).toEqual([
        page,
        path,
        isTrusted,
      ]);
    }
  }
});

test('another site can link only to the console, the health checks, the metrics and the version', async () => {
  port = new Port(true, true);
  for (const path of [...PUBLIC_PATHS, '/a-later-route']) {
    const { status } = await new HttpConnections(port, false).send(0, {
      method: 'GET',
      path,
      headers: LINK,
    });
    expect([path, status === 403]).toEqual([
      path,
      !/^\/(console|health|livez|readyz|metrics|version)/.test(path),
    ]);
  }
});

test('every route in the source of the endpoints has a row', () => {
  port = new Port(false, false);
  const rows = [
    ...REQUESTS.map(({ method, path }) => `${method} ${path}`),
    ...PUBLIC_PATHS.map((path) => `GET ${path}`),
  ];
  const operations = ROUTES.flatMap(({ path, methods }) =>
    Object.keys(methods).map((method) => `${method} ${path}`),
  );
  const literals = pathsInSource();
  expect(literals).toContain('/metrics');
  const routes = [...operations, ...literals.map((path) => ` ${path}`)];
  expect(routes.filter((route) => !rows.some((row) => row.includes(route)))).toEqual([]);
});

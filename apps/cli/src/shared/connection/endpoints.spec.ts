import { type ServerHttp2Stream, createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { NO_TLS_FILES, Status } from '@conclave/base';
import { Tls } from '@conclave/sockets';
import {
  AuthService,
  AuthenticateRequest,
  AuthenticateResponse,
  ClusterService,
  MaintenanceService,
  Member,
} from '@conclave/wire';
import { fetchStatuses } from '../../commands/cluster/learner.js';
import { LoginError } from '../subcommand/errors.js';
import { Endpoints } from './endpoints.js';

const OLD_AUTH_REVISION = 'etcdserver: revision of auth store is old';
const USER_EMPTY = 'etcdserver: user name is empty';

/** A fake member that accepts only the most recent token. */
class TokenMember {
  readonly #server = createServer();
  readonly received: string[] = [];
  tokens = 0;
  /** The status for any other token. */
  rejection: readonly [code: number, text: string] = [Status.UNAUTHENTICATED, 'invalid auth token'];
  loginError = '';
  password = 'secret';

  async start(password = 'secret'): Promise<Endpoints> {
    this.#server.on('stream', (stream, head) => {
      const method = String(head[':path']);
      this.received.push(method.slice(method.lastIndexOf('/') + 1));
      stream.resume();
      if (method === AuthService.authenticate.path) {
        return void stream.once('data', (frame: Buffer) => this.#login(stream, frame.subarray(5)));
      }
      if (head['token'] !== `token-${this.tokens}`) return respond(stream, ...this.rejection);
      return respond(stream, Status.OK, '');
    });
    await new Promise<void>((done) => this.#server.listen(0, '127.0.0.1', done));
    return new Endpoints({
      endpoints: [this.url],
      commandTimeoutMs: 30_000,
      dialTimeoutMs: 30_000,
      tls: null,
      login: { name: 'ann', password },
    });
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  #login(stream: ServerHttp2Stream, request: Uint8Array): void {
    if (AuthenticateRequest.decode(request).password !== this.password) {
      return respond(stream, Status.INVALID_ARGUMENT, 'etcdserver: authentication failed');
    }
    if (this.loginError !== '') return respond(stream, Status.INVALID_ARGUMENT, this.loginError);
    const token = `token-${++this.tokens}`;
    respond(stream, Status.OK, '', AuthenticateResponse.encode({ header: null, token }));
  }

  close(): void {
    this.#server.close();
  }
}

function respond(
  stream: ServerHttp2Stream,
  code: number,
  text: string,
  body: Uint8Array = new Uint8Array(0),
): void {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(body.length, 1);
  stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () =>
    stream.sendTrailers({ 'grpc-status': code, 'grpc-message': text }),
  );
  stream.end(code === Status.OK ? Buffer.concat([head, Buffer.from(body)]) : undefined);
}

describe('authentication', () => {
  let member: TokenMember;
  let endpoints: Endpoints;

  beforeEach(async () => {
    member = new TokenMember();
    endpoints = await member.start();
  });
  afterEach(() => {
    endpoints.close();
    member.close();
  });

  const list = (): Promise<unknown> => endpoints.request(ClusterService.memberList, {});

  test('with TLS settings, an http URL from the member list receives no credentials', async () => {
    const secure = new Endpoints({
      ...endpoints.connection,
      endpoints: ['https://127.0.0.1:0'],
      tls: new Tls(NO_TLS_FILES),
    });
    secure.use([member.url]);
    await expect(secure.client().finally(() => secure.close())).rejects.toThrow(LoginError);
    expect(member.received).toEqual([]);
  });

  test('logs in once for many requests', async () => {
    await Promise.all([list(), list()]);
    await list();
    expect(member.received.toSorted()).toEqual([
      'Authenticate',
      'MemberList',
      'MemberList',
      'MemberList',
    ]);
  });

  test.each([
    ['an unknown token', [Status.UNAUTHENTICATED, 'etcdserver: invalid auth token'] as const],
    ['a change to users', [Status.INVALID_ARGUMENT, OLD_AUTH_REVISION] as const],
    ['authentication was enabled', [Status.INVALID_ARGUMENT, USER_EMPTY] as const],
  ])(
    'logs in again after %s, even for a request that is not idempotent',
    async (_why, rejection) => {
      await list();
      member.rejection = rejection;
      member.tokens++;
      await endpoints.request(ClusterService.memberRemove, { ID: 1n });
      expect(member.received.slice(2)).toEqual(['MemberRemove', 'Authenticate', 'MemberRemove']);
    },
  );

  test('reports a failed login and sends no request', async () => {
    member.loginError = 'etcdserver: authentication failed, invalid user ID or password';
    await expect(list()).rejects.toThrow(new LoginError(member.loginError));
    expect(member.received).toEqual(['Authenticate']);
  });

  test('does not connect again for a stream that was waiting for its token at close', async () => {
    await list();
    const opening = endpoints.openStream(member.url, ClusterService.memberList.path);
    endpoints.close();
    await expect((await opening).next()).rejects.toThrow('the channel is closed');
  });

  test('does not report a member that denies permission as unreachable', async () => {
    member.rejection = [Status.PERMISSION_DENIED, 'etcdserver: permission denied'];
    await endpoints.request(MaintenanceService.status, {});
    member.tokens++;
    const known = Member.create({ ID: 1n, clientURLs: [member.url] });
    await expect(fetchStatuses(endpoints, [known])).rejects.toThrow('permission denied');
  });
});

test.each(['secret', '\ufeffsecret\r\n'])(
  'a password with a byte order mark and a line break logs in if the stored one is %j',
  async (stored) => {
    const own = Object.assign(new TokenMember(), { password: stored });
    const connected = await own.start('\ufeffsecret\r\n');
    try {
      await connected.request(MaintenanceService.status, {});
      expect(own.received).toEqual(['Authenticate', 'Authenticate', 'Status']);
    } finally {
      connected.close();
      own.close();
    }
  },
);

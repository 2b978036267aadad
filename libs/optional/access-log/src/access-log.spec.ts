import {
  type CallHandler,
  NO_PROBE,
  type Probe,
  type RequestHeaders,
  type ServerCall,
  Status,
  type StatusCode,
  type UnaryResponder,
  collectUnary,
  encodeUtf8 as utf8,
  peerAt,
} from '@conclave/base';
import type { SinkFile } from '@conclave/telemetry';
import {
  AuthService,
  Compare,
  EtcdError,
  InsightService,
  KvService,
  LeaseService,
  METHOD_ROWS,
  METHOD_ROWS_BY_PATH,
  type MethodDescriptor,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
  V2Service,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  WatchService,
} from '@conclave/wire';
import { AccessLog } from './access-log.js';
import { REQUEST_READERS } from './request-summary.js';
import { GatewayTokenUsers } from './token-users.js';

interface Line {
  readonly user: string | null;
  readonly result: string;
  readonly keys?: readonly { op: string; key: string; rangeEnd?: string; count?: number }[];
}

/** A call that the handler has received. */
interface Pending {
  readonly headers: RequestHeaders;
  reply(response: object): void;
  fail(code: StatusCode, text: string): void;
}

const logs: AccessLog[] = [];
afterEach(() => Promise.all(logs.splice(0).map((log) => log.close())));

/** A gateway's access log around a handler that responds only when the test does. */
class Rig {
  text = '';
  isStalled = false;
  dropped = 0;
  readonly warnings: unknown[] = [];
  readonly calls: Pending[] = [];
  readonly log: AccessLog;
  readonly #handler: CallHandler;
  #stream: ServerCall | null = null;
  /** Runs while the handler processes a message of a stream. */
  onMessage = (): void => {};

  constructor(...prefixes: string[]) {
    const file: SinkFile = {
      write: (bytes, done) => {
        if (this.isStalled) return;
        this.text += Buffer.from(bytes).toString();
        done(null, bytes.length);
      },
      writeSync: () => 0,
      close() {},
    };
    const probe: Probe = {
      ...NO_PROBE,
      count: (_name, lines = 1) => void (this.dropped += lines),
      log: (_level, _text, fields) => void this.warnings.push(fields),
    };
    const inner: CallHandler = {
      open: (call) => {
        const unary = inner.unary?.(call.headers);
        if (unary) return collectUnary(unary, call);
        this.#stream = call;
        return { message: () => this.onMessage(), halfClosed() {}, cancelled() {}, drained() {} };
      },
      unary: (headers) => {
        const { response, rule } = METHOD_ROWS_BY_PATH.get(headers.method)!;
        const handle = (responder: UnaryResponder, callId: number) => {
          const call = { callId, requestBytes: 0, isFinished: false, cancel() {} };
          this.calls.push({
            headers,
            reply: (fields) => responder.onResponse(call, response.encode(response.create(fields))),
            fail: (code, text) => responder.onError(call, code, text),
          });
          return call;
        };
        return rule.shape === 'unary' ? { handle, flush() {} } : null;
      },
    };
    this.log = new AccessLog(file, prefixes, probe);
    logs.push(this.log);
    this.#handler = this.log.observe(inner, new GatewayTokenUsers(inner));
  }

  get lines(): Line[] {
    return this.text
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Line);
  }

  /** The calls with which the gateway looks up tokens. */
  get lookups(): Pending[] {
    return this.calls.filter(({ headers }) => headers.method === InsightService.report.path);
  }

  open(method: string, metadata: Record<string, string> = {}, peer = '10.0.0.1:5') {
    const headers = { method, metadata: new Map(Object.entries(metadata)), peer: peerAt(peer) };
    const ignored = { send: () => true, end() {}, pauseInput() {}, resumeInput() {} };
    return this.#handler.open({ ...ignored, headers: { ...headers, timeoutMs: null } });
  }

  send<T>(
    { path, request }: MethodDescriptor<T>,
    fields: Partial<T> | Uint8Array,
    metadata: Record<string, string> = {},
    peer?: string,
  ): Pending {
    const bytes = fields instanceof Uint8Array ? fields : request.encode(request.create(fields));
    this.open(path, metadata, peer).message(bytes);
    return this.calls.at(-1)!;
  }

  respondToWatch(fields: Partial<WatchResponse>): void {
    this.#stream?.send(WatchResponse.encode(WatchResponse.create(fields)));
  }
}

const get = (key: string): RequestOp => ({
  request: { $case: 'requestRange', requestRange: RangeRequest.create({ key: utf8(key) }) },
});
const nested = (fields: Partial<TxnRequest>): RequestOp => ({
  request: { $case: 'requestTxn', requestTxn: TxnRequest.create(fields) },
});

describe('keys', () => {
  test.each([
    ['s/', '', true],
    ['s/a', '', true],
    ['s', '', false],
    ['s0', '', false],
    ['a', 's/', false],
    ['a', 's/\0', true],
    ['a', '\0', true],
    ['s/z', 'z', true],
    ['s0', '\0', false],
  ])('the range from %j to %j overlaps s/: %j', (key, end, isLogged) => {
    const rig = new Rig('s/');
    rig.send(KvService.range, { key: utf8(key), rangeEnd: utf8(end) }).reply({});
    expect(rig.lines.length > 0).toBe(isLogged);
  });

  test('lists the matching compares and both branches of nested transactions, without values', () => {
    const rig = new Rig('s/');
    const targetUnion = { $case: 'value', value: utf8('hidden') } as const;
    const compare = (key: string) => [Compare.create({ key: utf8(key), targetUnion })];
    const requestPut = PutRequest.create({ key: utf8('s/3'), value: utf8('hidden'), prevKv: true });
    const put: RequestOp = { request: { $case: 'requestPut', requestPut } };
    const failure = [nested({ compare: compare('s/2'), success: [nested({ failure: [put] })] })];
    rig.send(KvService.txn, { compare: compare('s/1'), success: [get('x')], failure }).reply({});
    expect(rig.lines).toMatchObject([{ succeeded: false }]);
    expect(rig.lines[0]?.keys).toEqual([
      { op: 'compare', key: 's/1' },
      { op: 'compare', key: 's/2', branch: 'failure' },
      { op: 'put', key: 's/3', prevKv: true, branch: 'failure' },
    ]);
    expect(rig.text).not.toContain('hidden');
  });

  test('other keys cannot push a matching key out of a line', () => {
    const rig = new Rig('s/');
    const padding = Array.from({ length: 20_000 }, (_, i) => get(`x/${i}`));
    rig.send(KvService.txn, { success: [...padding, get('s/real')] }).reply({});
    expect(rig.lines[0]?.keys).toEqual([{ op: 'get', key: 's/real', branch: 'success' }]);
  });

  test('merges the operations beyond the size limit into a range that contains them', () => {
    const rig = new Rig('s/', 't/');
    const padding = Array.from({ length: 100 }, () => get(`s/m${'\x01'.repeat(5_000)}`));
    rig
      .send(KvService.txn, { success: [...padding, get('t/real'), get('s/a'), get('x')] })
      .reply({});
    const { keys = [] } = rig.lines[0]!;
    const count = 102 - (keys.length - 1);
    expect(keys.at(-1)).toEqual({ op: 'omitted', key: 's/a', rangeEnd: 't/real\0', count });
    expect(rig.lines).toMatchObject([{ truncated: true }]);
    expect(Buffer.byteLength(rig.text)).toBeLessThan(48 * 1024);
  });

  test('truncates a long key after it was matched', () => {
    const key = 'k'.repeat(2_000);
    const rig = new Rig(key);
    for (const one of [key.slice(1), key]) rig.send(KvService.put, { key: utf8(one) }).reply({});
    expect(rig.lines).toMatchObject([{ keys: [{ key: key.slice(0, 1_024) }], truncated: true }]);
  });

  test('preserves text exactly, escapes control characters, and encodes binary keys', () => {
    const rig = new Rig();
    const key = 'é"\\\n\x1b\x9b\u202e';
    rig.send(KvService.range, { key: utf8(key), rangeEnd: Uint8Array.of(0x61, 0xff) }).reply({});
    expect(rig.lines[0]?.keys).toEqual([
      { op: 'get', key, rangeEnd: 'a\\xff', rangeEndBase64: 'Yf8=' },
    ]);
    expect(rig.text).toMatch(/^[ -~é]*\n$/);
  });

  test.each([
    ['/x/../s//a/', '/s/a'],
    ['/s', '/s/'],
    ['/', '/'],
  ])('the v2 path %s matches /s/', (path, key) => {
    const rig = new Rig('/s/');
    rig.send(V2Service.do, { method: 'GET', path }).reply({});
    expect(rig.lines[0]?.keys?.[0]).toMatchObject({ op: 'get', key });
  });

  test('lists the keys of every method whose permission depends on keys', () => {
    const unread = METHOD_ROWS.filter(
      ({ path, permission }) => permission === 'keys' && !REQUEST_READERS.has(path),
    );
    expect(unread.map(({ name }) => name)).toEqual(['Watch', 'LeaseKeepAlive', 'LeaseLeases']);
  });
});

describe('calls', () => {
  test('with prefixes, omits a routine call unless it is denied', () => {
    const rig = new Rig('s/');
    rig.send(LeaseService.leaseGrant, {}).reply({});
    rig.send(LeaseService.leaseTimeToLive, { keys: true }).reply({ keys: [utf8('x')] });
    expect(rig.lines).toEqual([]);
    rig.send(LeaseService.leaseGrant, {}).fail(Status.INVALID_ARGUMENT, EtcdError.USER_EMPTY);
    rig.send(LeaseService.leaseRevoke, { ID: 255n }).reply({});
    rig.send(InsightService.locks, {}).reply({});
    expect(rig.lines).toMatchObject([{ denied: true }, { lease: 'ff' }, { result: 'OK' }]);
  });

  test('logs a malformed request, but no error text that could quote it', () => {
    const rig = new Rig('s/');
    rig.send(KvService.txn, Uint8Array.of(18, 9)).fail(Status.INTERNAL, 'near "hidden"');
    expect(rig.lines).toMatchObject([{ result: 'Internal' }]);
    expect(rig.text).not.toContain('hidden');
  });

  test("omits forwarded calls and a process's own, which are not those of a client", () => {
    const rig = new Rig();
    rig.send(KvService.range, {}, {}, 'member 1a 10.0.0.2:7').reply({});
    rig.send(KvService.range, {}, {}, 'edge').reply({});
    rig.send(KvService.range, {}, { 'conclave-address': 'edge' }, 'gateway g 10.0.0.3:7').reply({});
    expect(rig.lines).toEqual([]);
  });

  test('matches the responses of a watch stream with its requests', () => {
    const rig = new Rig('s/');
    const stream = rig.open(WatchService.watch.path);
    const create = (key: string): void => {
      const createRequest = WatchCreateRequest.create({ key: utf8(key) });
      stream.message(
        WatchRequest.encode({ requestUnion: { $case: 'createRequest', createRequest } }),
      );
    };
    const rejection = (cancelReason: string) => ({ created: true, canceled: true, cancelReason });
    for (const key of ['x', 's/denied', 's/ok', 's/unanswered']) create(key);
    rig.onMessage = () => rig.respondToWatch(rejection(EtcdError.TOO_MANY_REQUESTS));
    create('s/excess');
    rig.respondToWatch({ created: true });
    rig.respondToWatch({ watchId: 0, canceled: true });
    const denied = `rpc error: code = PermissionDenied desc = ${EtcdError.PERMISSION_DENIED}`;
    rig.respondToWatch(rejection(denied));
    rig.respondToWatch({ created: true });
    stream.cancelled();
    expect(rig.lines.map(({ keys, result }) => [keys?.[0]?.key, result])).toEqual([
      ['s/excess', 'Unknown'],
      ['s/denied', 'PermissionDenied'],
      ['s/ok', 'OK'],
      ['s/unanswered', 'Canceled'],
    ]);
  });
});

describe('users at a gateway', () => {
  const read = (rig: Rig, token: string) =>
    rig.send(KvService.range, { key: utf8('k') }, { token });

  test('learns a token from its login', () => {
    const rig = new Rig();
    rig
      .send(AuthService.authenticate, { name: 'ann', password: 'hidden' })
      .reply({ token: 'hidden' });
    read(rig, 'hidden').reply({});
    expect(rig.lines).toMatchObject([{ user: 'ann' }, { user: 'ann' }]);
    expect(rig.lookups).toEqual([]);
    expect(rig.text).not.toContain('hidden');
  });

  test('holds lines for one lookup, which it repeats at another member', () => {
    const rig = new Rig();
    for (let i = 0; i < 2; i++) read(rig, 't').reply({});
    rig.lookups[0]?.reply({ caller: '' });
    expect(rig.lines).toEqual([]);
    rig.lookups[1]?.reply({ caller: 'ann' });
    read(rig, 't').reply({});
    expect(rig.lines.map(({ user }) => user)).toEqual(['ann', 'ann', 'ann']);
    expect(rig.lookups).toHaveLength(2);
  });

  test('invalid tokens do not prevent the lookup of a valid one', () => {
    const rig = new Rig();
    for (let i = 0; i < 2_000; i++) {
      read(rig, `bad-${i}`).fail(Status.UNAUTHENTICATED, EtcdError.BAD_TOKEN);
    }
    read(rig, 'good').reply({});
    expect(rig.lookups).toHaveLength(65);
    for (const lookup of rig.lookups) lookup.reply({ caller: 'ann' });
    expect(rig.lines.map(({ user }) => user)).toEqual([...Array<null>(2_000).fill(null), 'ann']);
  });

  test('writes a line without a user if the lookup is still running at shutdown', async () => {
    const rig = new Rig();
    read(rig, 't').reply({});
    await rig.log.close();
    rig.lookups[0]?.reply({ caller: 'late' });
    expect([rig.lines, rig.dropped]).toMatchObject([[{ user: null, result: 'OK' }], 0]);
  });
});

test('counts and reports every line that a stalled output does not accept', async () => {
  const rig = new Rig();
  rig.isStalled = true;
  const request = { key: new Uint8Array(1_000), rangeEnd: new Uint8Array(1_000) };
  for (let i = 0; i < 1_000; i++) rig.send(KvService.range, request).reply({});
  expect(rig.dropped).toBeGreaterThan(1);
  expect(rig.warnings).toEqual([{ count: 1 }]);
  await logs.pop()?.close();
  expect([rig.dropped, rig.warnings]).toEqual([1_000, [{ count: 1 }, { count: 999 }]]);
});

// Tests invalid input on the peer port. The connection closes, and the server keeps serving.
import { connect } from 'node:net';
import { NO_PROBE, type ServerCallEvents, Status } from '@conclave/base';
import { validateHello } from '@conclave/member';
import { until } from '@conclave/testkit/until';
import { type Hello, LINK_FORMAT, type LinkFrame, encodeLinkFrames } from '@conclave/wire';
import type { FrameSocketEvents } from './frame-socket.js';
import { LinkHost } from './link-host.js';
import { LinkServer } from './link-server.js';
import { PeerLinks } from './peer-links.js';
import { Loopback, TEST_OPTIONS, identity, testPorts } from './testing/loopback.js';
import { type RawLink, openRawLink } from './testing/raw-link.js';

const SELF = identity(2n);
const MASKED = 0x80;

class TestServer {
  readonly options = { ...TEST_OPTIONS, handshakeMs: 300, connectionsMax: 20 };
  readonly host: LinkHost;
  readonly peers: PeerLinks;
  readonly server: LinkServer;
  readonly loopback: Loopback;
  /** The level, message and fields of each log entry. */
  readonly lines: unknown[][] = [];

  constructor() {
    const ports = {
      ...testPorts(),
      probe: { ...NO_PROBE, log: (...line: unknown[]) => void this.lines.push(line) },
      identity: () => SELF,
      slotOf: (id: bigint) => Number(id),
      validateHelloResponse: () => null,
    };
    this.host = new LinkHost(this.options, {
      ...ports,
      handler: {
        open: (call): ServerCallEvents => ({
          message() {},
          halfClosed: () => call.end(Status.OK, ''),
          cancelled() {},
          drained() {},
        }),
      },
      members: () => ({
        type: 'members',
        term: 1,
        leaderId: 2n,
        appliedTerm: 1,
        appliedIndex: 1,
        members: [],
      }),
    });
    this.peers = new PeerLinks(this.options, ports, {
      messages() {},
      receiving() {},
      releaseSeen() {},
      unreachable() {},
      closed() {},
      connected() {},
      refused() {},
    });
    this.server = new LinkServer(this.options, {
      ...ports,
      admit: (hello, path, done) =>
        done(validateHello(hello, SELF, path, () => ({ state: 'member', incarnation: null }))),
      accepted: (socket, hello, path, peer): FrameSocketEvents =>
        path === '/link'
          ? this.host.accepted(socket, hello, peer)
          : this.peers.accepted(socket, hello),
    });
    this.loopback = new Loopback(() => this.server);
  }
}

let target: TestServer;
beforeEach(async () => {
  target = new TestServer();
  await target.loopback.listen();
});
afterEach(async () => {
  // A valid gateway can still connect.
  const honest = await dial('/link');
  honest.ws.terminate();
  target.host.close('over');
  target.peers.close('over');
  target.server.close('over');
  await target.loopback.close();
});

const UPGRADE = (path: string, extra = ''): string =>
  `GET ${path} HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
  `Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n${extra}\r\n`;

/** Sends raw bytes after the upgrade. Resolves with all received data when the socket closes. */
function raw(path: string, frames: readonly Uint8Array[], extra = ''): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect(target.loopback.port, '127.0.0.1');
    let got = '';
    socket.on('error', () => {});
    socket.on('data', (bytes) => {
      if (got === '') for (const frame of frames) socket.write(frame);
      got += bytes.toString('latin1');
    });
    socket.on('close', () => resolve(got));
    socket.write(UPGRADE(path, extra));
  });
}

/** Builds a masked client frame with an arbitrary first byte and declared length. */
function frame(first: number, payload: Uint8Array, announced = payload.length): Uint8Array {
  const header =
    announced < 126
      ? [first, MASKED | announced]
      : [first, MASKED | 127, 0, 0, 0, ...[24, 16, 8, 0].map((s) => (announced >> s) & 255)];
  if (announced >= 126) header.splice(2, 0, 0);
  return Uint8Array.from([...header, 0, 0, 0, 0, ...payload]);
}

function dial(path: string): Promise<RawLink> {
  const isGateway = path === '/link';
  const hello: Hello = {
    type: 'hello',
    role: isGateway ? 'gateway' : 'member',
    clusterId: 7n,
    from: isGateway ? 0n : 1n,
    to: 0n,
    incarnation: isGateway ? 0n : 100n,
    session: 0n,
    feature: 1,
    name: 'x',
    peerURLs: [],
  };
  return openRawLink(target.loopback.url + path, hello);
}

test('closes a connection that sends no hello within the timeout', async () => {
  expect(await raw('/link', [])).toMatch(/101 Switching/);
  await until(() => target.server.connections === 0);
});

test.each([
  ['an unmasked frame', Uint8Array.of(0x82, 1, 1)],
  ['reserved bits', frame(0xf2, Uint8Array.of(1))],
  ['a compressed frame', frame(0xc2, Uint8Array.of(1))],
  ['a text message', frame(0x81, Uint8Array.of(97))],
  ['an unknown opcode', frame(0x83, Uint8Array.of(1))],
  ['a stray continuation', frame(0x80, Uint8Array.of(1))],
  ['a huge length without data', frame(0x82, new Uint8Array(0), 0x7fffffff)],
  ['a bad close code', frame(0x88, Uint8Array.of(0, 1))],
  ['garbage for a hello', frame(0x82, Uint8Array.of(LINK_FORMAT, 99, 1, 2, 3))],
  ['another format', frame(0x82, Uint8Array.of(200))],
  ['an empty message', frame(0x82, new Uint8Array(0))],
])('closes the connection on %s before the hello', async (_what, bytes) => {
  for (const path of ['/link', '/raft', '/raft/snapshot']) {
    expect(await raw(path, [bytes])).toMatch(/101 Switching/);
  }
});

test('logs a protocol violation once, with the peer and the reason', async () => {
  for (let i = 0; i < 3; i++) await raw('/raft', [frame(0x81, Uint8Array.of(97))]);
  await raw('/link', [frame(0xf2, Uint8Array.of(1))]);
  expect(target.lines).toEqual([
    [
      'warn',
      'closed connection after a protocol violation',
      {
        'remote-peer': expect.stringMatching(/^127\.0\.0\.1:\d+$/),
        path: '/raft',
        error: 'unexpected text message; frames must be binary',
      },
    ],
    ['warn', expect.anything(), expect.objectContaining({ path: '/link' })],
  ]);
});

test('does not log a timeout or an orderly close as a violation', async () => {
  await raw('/link', []);
  const honest = await dial('/raft');
  honest.ws.close(1000);
  await honest.closed;
  expect(target.lines).toEqual([]);
});

test('limits the number of fragments', async () => {
  const many = Array.from({ length: 40 }, (_, i) => frame(i === 0 ? 0x02 : 0x00, Uint8Array.of(1)));
  await raw('/link', many);
});

test('rejects an upgrade with an Origin header or an unknown path', async () => {
  expect(await raw('/link', [], 'Origin: http://evil.example\r\n')).toMatch(/403 Forbidden/);
  expect(await raw('/other', [])).toBe('');
});

test('rejects a 100 KiB subprotocol header', async () => {
  const response = await raw('/link', [], `Sec-WebSocket-Protocol: ${'x'.repeat(100_000)}\r\n`);
  expect(response).not.toMatch(/101 Switching/);
});

test('rejects connections above the limit', async () => {
  const idle = await Promise.all(Array.from({ length: 19 }, () => dial('/link')));
  const more = await Promise.all([1, 2, 3].map(() => raw('/link', [])));
  expect(more.filter((text) => /503/.test(text)).length).toBeGreaterThanOrEqual(2);
  for (const { ws } of idle) ws.terminate();
  await until(() => target.server.connections === 0);
});

const BAD_CALLS: [string, LinkFrame[]][] = [
  [
    'a members frame from the client',
    [{ type: 'members', term: 1, leaderId: 1n, appliedTerm: 1, appliedIndex: 1, members: [] }],
  ],
  [
    'a call id that is open',
    [1, 2].map(() => ({
      type: 'open' as const,
      callId: 1,
      method: '/x',
      metadata: new Map(),
      timeoutMs: null,
    })),
  ],
  [
    'data beyond the credit',
    [
      { type: 'open', callId: 1, method: '/x', metadata: new Map(), timeoutMs: null },
      ...Array.from({ length: 12 }, () => ({
        type: 'data' as const,
        callId: 1,
        fragment: new Uint8Array(60_000),
        last: false,
      })),
      { type: 'half-close', callId: 1 },
    ],
  ],
  ['an end frame from the client', [{ type: 'end', callId: 1, status: 0, message: '' }]],
];

test.each(BAD_CALLS)('closes the link on %s', async (_what, frames) => {
  const { send, closed } = await dial('/link');
  send(encodeLinkFrames(frames));
  await closed;
});

test('ignores frames for unknown calls', async () => {
  const { ws, send } = await dial('/link');
  send(
    encodeLinkFrames([
      { type: 'cancel', callId: 4 },
      { type: 'credit', callId: 5, bytes: 9 },
      { type: 'data', callId: 6, fragment: new Uint8Array(3), last: true },
      { type: 'half-close', callId: 7 },
    ]),
  );
  const pong = new Promise((done) => ws.once('pong', done));
  ws.ping();
  await pong;
  ws.terminate();
});

test('stays responsive after many opened and cancelled calls', async () => {
  const { ws, send } = await dial('/link');
  for (let i = 0; i < 20; i++) {
    const frames: LinkFrame[] = [];
    for (let callId = 1; callId <= 1_000; callId++) {
      frames.push({ type: 'open', callId, method: '/x', metadata: new Map(), timeoutMs: null });
      frames.push({ type: 'cancel', callId });
    }
    send(encodeLinkFrames(frames));
  }
  const pong = new Promise((done) => ws.once('pong', done));
  ws.ping();
  await pong;
  ws.terminate();
});

test.each([
  ['random bytes', Uint8Array.from({ length: 300 }, (_, i) => (i * 37) & 255)],
  ['a frame cut short', Uint8Array.of(1, 0, 0, 0)],
  ['a link frame', encodeLinkFrames([{ type: 'ping', token: 1 }])],
])('closes a /raft link on %s', async (_what, bytes) => {
  const { send, closed } = await dial('/raft');
  send(bytes);
  await closed;
});

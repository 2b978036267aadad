import type { AddressInfo } from 'node:net';
import { until } from '@conclave/testkit/until';
import {
  type Hello,
  type LinkFrame,
  decodeLinkFrames,
  encodeLinkFrames,
  memberHello,
} from '@conclave/wire';
import { WebSocket, WebSocketServer } from 'ws';
import { Dialer } from './dialer.js';
import { LinkServer } from './link-server.js';
import { LINK_VERSION_HEADER, RELEASE_HEADER } from './link-version.js';
import { CHECKSUM_BYTES, MessageChecksums } from './message-checksums.js';
import { Loopback, TEST_OPTIONS, identity, testPorts } from './testing/loopback.js';

const IGNORED = { message() {}, drained() {}, closed() {} };
const MEMBER = memberHello(identity(2n), 1n);
const GATEWAY: Hello = { ...MEMBER, role: 'gateway', from: 0n };

/** `header` is what the other end sends. */
const SUPPORTED = [
  { header: '10', version: 10, isOlder: true },
  { header: '11', version: 11, isOlder: false },
  { header: '99', version: 11, isOlder: false },
];
const UNSUPPORTED = [{ header: undefined }, { header: '9' }, { header: 'x' }];

const withChecksum = (frame: LinkFrame): Uint8Array =>
  new MessageChecksums().append(encodeLinkFrames([frame]));

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** Returns the listener's version header and first frame, and what it reported of the dialer's release. */
async function connect(
  hello: Hello,
  given: { header: string | undefined; release?: string; isRecognized?: boolean },
) {
  const seen: unknown[] = [];
  const server = new LinkServer(TEST_OPTIONS, {
    ...testPorts(),
    identity: () => identity(1n),
    admit: (_hello, _path, done) => done(null),
    releaseSeen: (id, isOlder) => seen.push({ id, isOlder }),
    runsUnsupportedRelease: () => Promise.resolve(given.isRecognized === true),
    accepted: () => IGNORED,
  });
  const loopback = new Loopback(() => server);
  cleanups.push(
    () => loopback.close(),
    () => server.close('test finished'),
  );
  await loopback.listen();
  const headers = {
    ...(given.header && { [LINK_VERSION_HEADER]: given.header }),
    ...(given.release && { [RELEASE_HEADER]: given.release }),
  };
  const path = hello.role === 'member' ? '/raft' : '/link';
  const ws = new WebSocket(`ws://127.0.0.1:${loopback.port}${path}`, { headers });
  let version: unknown;
  ws.on('error', () => {});
  ws.on('upgrade', (response) => (version = response.headers[LINK_VERSION_HEADER]));
  ws.on('open', () => ws.send(version ? withChecksum(hello) : encodeLinkFrames([hello])));
  const bytes = await new Promise<Buffer>((resolve) => ws.once('message', resolve));
  const [frame] = decodeLinkFrames(version ? bytes.subarray(0, -CHECKSUM_BYTES) : bytes);
  return { version, frame, seen };
}

/** An unsupported release logs this code and dials again. Some other codes would make it exit. */
const refusal = (steps: string) => ({
  type: 'refusal',
  code: 'unknown-format',
  text: expect.stringContaining(steps),
});

describe('a listener', () => {
  test.each(SUPPORTED)('accepts version $header', async ({ header, version, isOlder }) => {
    expect(await connect(MEMBER, { header })).toMatchObject({
      version: String(version),
      frame: { type: 'hello-answer' },
      seen: [{ id: 2n, isOlder }],
    });
  });

  test.each(UNSUPPORTED)('refuses version $header with the steps', async (given) => {
    expect(await connect(MEMBER, given)).toEqual({
      version: undefined,
      frame: refusal('save a backup, stop all servers'),
      seen: [{ id: 2n, isOlder: true }],
    });
    const gateway = await connect(GATEWAY, given);
    expect(gateway).toMatchObject({ frame: refusal('upgrade the gateway'), seen: [] });
  });

  test('does not report an older member of another cluster', async () => {
    const { seen } = await connect({ ...MEMBER, clusterId: 8n }, { header: '9' });
    expect(seen).toEqual([]);
  });

  test('distinguishes the two releases that have version 10', async () => {
    const frameFor = async (hello: Hello, given: object) =>
      (await connect(hello, { header: '10', ...given })).frame;
    expect(await frameFor(GATEWAY, { release: '0.6.0' })).toEqual(refusal('upgrade the gateway'));
    expect(await frameFor(GATEWAY, { release: '0.7.0' })).toMatchObject({ type: 'hello-answer' });
    expect(await frameFor(MEMBER, { isRecognized: true })).toEqual(refusal('stop all servers'));
  });
});

describe('a dialer', () => {
  async function dial(header: string | undefined) {
    const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
    cleanups.push(() => server.close());
    const result = { offered: '', version: 0, failure: '', isUnsupported: false, hellos: 0 };
    server.on('headers', (headers, request) => {
      result.offered = String(request.headers[LINK_VERSION_HEADER]);
      if (header !== undefined) headers.push(`${LINK_VERSION_HEADER}: ${header}`);
    });
    server.on('connection', (ws) =>
      ws.once('message', () => {
        result.hellos++;
        ws.send(withChecksum({ type: 'hello-answer', ...identity(1n) }));
      }),
    );
    await new Promise((resolve) => server.once('listening', resolve));
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const target = { label: 'm1', path: '/link', payloadBytesMax: 1_000, hello: () => MEMBER };
    const dialer = new Dialer(TEST_OPTIONS, testPorts(), target, [url], {
      up(socket) {
        result.version = socket.linkVersion ?? 0;
        return IGNORED;
      },
      refused() {},
      failed: (text) => (result.failure = text),
      unsupported: () => (result.isUnsupported = true),
    });
    cleanups.push(() => dialer.close('test finished'));
    await until(() => result.version > 0 || result.failure !== '');
    return result;
  }

  test.each(SUPPORTED)('accepts version $header', async ({ header, version }) => {
    expect(await dial(header)).toMatchObject({ offered: '11', version, isUnsupported: false });
  });

  test.each(UNSUPPORTED)('sends nothing to version $header', async ({ header }) => {
    expect(await dial(header)).toMatchObject({
      failure: expect.stringContaining('save a backup, stop all servers'),
      isUnsupported: true,
      hellos: 0,
    });
  });
});

import type { AddressInfo } from 'node:net';
import { Status, rejectCall } from '@conclave/base';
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
import { LinkHost } from './link-host.js';
import { LinkServer } from './link-server.js';
import { LINK_VERSION_HEADER, withTimelineIfSupported } from './link-version.js';
import { MessageChecksums } from './message-checksums.js';
import { Loopback, TEST_OPTIONS, identity, testPorts } from './testing/loopback.js';

const IGNORED = { message() {}, drained() {}, closed() {} };

/** `header` and `feature` are what the other end sends. */
const CASES = [
  { other: 'release e6a71f5', header: undefined, feature: 2, version: 1 },
  { other: 'release 8a0dfd4', header: undefined, feature: 6, version: 2 },
  { other: 'version 1 with a high feature number', header: '1', feature: 7, version: 1 },
  { other: 'version 2 with a low feature number', header: '2', feature: 1, version: 2 },
  { other: 'release 0.5.0', header: '9', feature: 7, version: 9 },
  { other: 'a future version', header: '99', feature: 7, version: 10 },
  { other: 'an invalid header', header: 'x', feature: 2, version: 1 },
];

function firstMessage(frame: LinkFrame, version: number): Uint8Array {
  const bytes = encodeLinkFrames([frame]);
  return version < 10 ? bytes : new MessageChecksums().append(bytes);
}

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

test.each(CASES)('a listener uses version $version with $other', async (expected) => {
  const { header, feature, version } = expected;
  const versions: number[] = [];
  const server = new LinkServer(TEST_OPTIONS, {
    ...testPorts(),
    identity: () => identity(1n),
    admit: (_hello, _path, done) => done(null),
    accepted(socket) {
      versions.push(socket.linkVersion);
      return IGNORED;
    },
  });
  const loopback = new Loopback(() => server);
  cleanups.push(
    () => loopback.close(),
    () => server.close('test finished'),
  );
  await loopback.listen();
  const headers = header === undefined ? {} : { [LINK_VERSION_HEADER]: header };
  const ws = new WebSocket(`ws://127.0.0.1:${loopback.port}/link`, { headers });
  let responded: unknown;
  ws.on('error', () => {});
  ws.on('upgrade', (response) => (responded = response.headers[LINK_VERSION_HEADER]));
  ws.on('open', () =>
    ws.send(firstMessage(memberHello({ ...identity(2n), feature }, 1n), version)),
  );
  await until(() => versions.length > 0);
  expect(versions).toEqual([version]);
  expect(responded).toBe(Number(header) > 0 ? String(version) : undefined);
});

test.each(CASES)('a dialer uses version $version with $other', async (expected) => {
  const { header, feature, version } = expected;
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  cleanups.push(() => server.close());
  let offered: unknown;
  server.on('headers', (headers, request) => {
    offered = request.headers[LINK_VERSION_HEADER];
    if (header !== undefined) headers.push(`${LINK_VERSION_HEADER}: ${header}`);
  });
  const response = firstMessage({ type: 'hello-answer', ...identity(1n), feature }, version);
  server.on('connection', (ws) => ws.once('message', () => ws.send(response)));
  await new Promise((resolve) => server.once('listening', resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const hello = (): Hello => memberHello(identity(2n), 1n);
  const target = { label: 'm1', path: '/link', payloadBytesMax: 1_000, hello };
  const versions: number[] = [];
  const dialer = new Dialer(TEST_OPTIONS, testPorts(), target, [url], {
    up(socket) {
      versions.push(socket.linkVersion);
      return IGNORED;
    },
    refused() {},
    failed() {},
  });
  cleanups.push(() => dialer.close('test finished'));
  await until(() => versions.length > 0);
  expect([offered, versions]).toEqual(['10', [version]]);
});

test.each([
  { header: '2', commitDelayMs: undefined },
  { header: '3', commitDelayMs: 200 },
])(
  'version $header receives the disk latency $commitDelayMs',
  async ({ header, commitDelayMs }) => {
    const state = { term: 1, leaderId: 1n, appliedTerm: 1, appliedIndex: 1, members: [] };
    const host = new LinkHost(TEST_OPTIONS, {
      ...testPorts(),
      handler: { open: (call) => rejectCall(call, Status.UNIMPLEMENTED, '') },
      members: () => ({ type: 'members', ...state, commitDelayMs: 200 }),
    });
    const server = new LinkServer(TEST_OPTIONS, {
      ...testPorts(),
      identity: () => identity(1n),
      admit: (_hello, _path, done) => done(null),
      accepted: (socket, hello, _path, peer) => host.accepted(socket, hello, peer),
    });
    const loopback = new Loopback(() => server);
    cleanups.push(
      () => loopback.close(),
      () => server.close('test finished'),
      () => host.close('test finished'),
    );
    await loopback.listen();
    const headers = { [LINK_VERSION_HEADER]: header };
    const ws = new WebSocket(`ws://127.0.0.1:${loopback.port}/link`, { headers });
    const reports: LinkFrame[] = [];
    ws.on('error', () => {});
    ws.on('message', (bytes: Buffer) => {
      reports.push(...decodeLinkFrames(bytes).filter(({ type }) => type === 'members'));
    });
    ws.on('open', () => ws.send(encodeLinkFrames([memberHello(identity(2n), 1n)])));
    // The first report is sent on connect, and the second as a heartbeat.
    await until(() => reports.length >= 2);
    for (const report of reports)
      expect(report).toEqual({ type: 'members', ...state, commitDelayMs });
  },
);

test('a provisional ID is sent as 0 on a link of version 6, which would report it as a fork', () => {
  const stampOf = (id: number) => ({
    committed: { index: 3, term: 1, id },
    matchId: id,
    isForked: false,
  });
  const sent = (id: number, version: number) =>
    withTimelineIfSupported({ timeline: stampOf(id) }, version).timeline;
  expect([sent(2 ** 52, 7), sent(2 ** 52, 6), sent(5, 6), sent(5, 5)]).toEqual([
    stampOf(2 ** 52),
    stampOf(0),
    stampOf(5),
    undefined,
  ]);
});

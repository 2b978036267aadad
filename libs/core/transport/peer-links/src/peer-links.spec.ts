// Tests the peer and snapshot links of two members over loopback sockets.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_PROBE, type Probe } from '@conclave/base';
import { type KnownMember, validateHello, validateHelloResponse } from '@conclave/member';
import { until } from '@conclave/testkit/until';
import {
  type Hello,
  type HelloResponse,
  type LinkIdentity,
  MessageType,
  type RaftMessage,
  type RefusalCode,
} from '@conclave/wire';
import { WebSocket } from 'ws';
import type { FrameSocketEvents } from './frame-socket.js';
import { LinkServer } from './link-server.js';
import type { LinkOptions } from './options.js';
import { PeerLinks } from './peer-links.js';
import { SnapshotLinks, type SnapshotReceiverEvents } from './snapshot-links.js';
import { Loopback, TEST_OPTIONS, identity, testPorts } from './testing/loopback.js';
import { type RawLink, openRawLink } from './testing/raw-link.js';
import { append, heartbeat } from './testing/messages.js';

class Member {
  readonly self: LinkIdentity;
  readonly peers: PeerLinks;
  readonly snapshots: SnapshotLinks;
  readonly server: LinkServer;
  readonly loopback: Loopback;
  readonly got: RaftMessage[] = [];
  readonly unreachable: bigint[] = [];
  readonly closed: bigint[] = [];
  readonly refusals: RefusalCode[] = [];
  readonly known = new Map<bigint, KnownMember>();
  receiver: SnapshotReceiverEvents | null = null;

  constructor(self: LinkIdentity, options: LinkOptions = TEST_OPTIONS, probe: Probe = NO_PROBE) {
    this.self = self;
    const lookup = (id: bigint): KnownMember =>
      this.known.get(id) ?? { state: 'member', incarnation: null };
    const ports = {
      ...testPorts(),
      probe,
      identity: () => self,
      slotOf: (id: bigint) => Number(id),
      validateHelloResponse: (response: HelloResponse, id: bigint) =>
        validateHelloResponse(response, id, self, lookup(id)),
    };
    this.peers = new PeerLinks(options, ports, {
      receiving() {},
      releaseSeen() {},
      messages: (_from, messages) => this.got.push(...messages),
      unreachable: (to) => this.unreachable.push(to),
      closed: (from) => this.closed.push(from),
      connected() {},
      refused: (_to, code) => this.refusals.push(code),
    });
    this.snapshots = new SnapshotLinks(options, ports, () => this.receiver ?? NO_RECEIVER);
    this.server = new LinkServer(options, {
      ...testPorts(),
      identity: () => self,
      admit: (hello, path, done) => done(validateHello(hello, self, path, lookup)),
      accepted: (socket, hello, path): FrameSocketEvents =>
        path === '/raft'
          ? this.peers.accepted(socket, hello)
          : this.snapshots.accepted(socket, hello),
    });
    this.loopback = new Loopback(() => this.server);
    cleanups.push(async () => {
      this.peers.close('test is over');
      this.snapshots.close('test is over');
      this.server.close('test is over');
      await this.loopback.close();
    });
  }
}

const NO_RECEIVER: SnapshotReceiverEvents = { begin() {}, chunk() {}, end() {}, closed() {} };

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const clean of cleanups.splice(0).reverse()) await clean();
});

async function pair(): Promise<[Member, Member]> {
  const a = new Member(identity(1n));
  const b = new Member(identity(2n));
  const url = await b.loopback.listen();
  a.peers.setPeer(2n, 'b', [url]);
  await until(() => a.peers.isConnected(2n));
  return [a, b];
}

test("delivers messages once and in order, with the receiver's slots", async () => {
  const [a, b] = await pair();
  for (let i = 1; i <= 300; i++) {
    a.peers.send(2n, [heartbeat(i)]);
    if (i % 50 === 0) await new Promise((done) => setImmediate(done));
  }
  await until(() => b.got.length === 300);
  expect(b.got.map((m) => m.commit)).toEqual(Array.from({ length: 300 }, (_, i) => i + 1));
  expect(b.got[0]).toMatchObject({ from: 1, to: 2, term: 5 });
});

test('delivers an entry of 30 MiB, after a heartbeat that was sent later', async () => {
  const [a, b] = await pair();
  a.peers.send(2n, [append(9, 30 * 1024 * 1024)]);
  await Promise.resolve();
  a.peers.send(2n, [heartbeat(1)]);
  await until(() => b.got.length + a.unreachable.length === 2);
  expect(b.got.map((m) => m.type)).toEqual([MessageType.HEARTBEAT, MessageType.APPEND]);
  const data = b.got[1]?.entries[0]?.data as Uint8Array;
  expect([data.length, data[0], data.at(-1)]).toEqual([30 * 1024 * 1024, 9, 9]);
});

test('sends frames with a zero mask, which costs no pass over their bytes', async () => {
  const a = new Member(identity(1n));
  const b = new Member(identity(2n));
  const chunks: Buffer[] = [];
  const handleUpgrade = b.server.handleUpgrade.bind(b.server);
  b.server.handleUpgrade = (request, socket, head) => {
    socket.on('data', (chunk: Buffer) => chunks.push(Buffer.from(chunk)));
    return handleUpgrade(request, socket, head);
  };
  a.peers.setPeer(2n, 'b', [await b.loopback.listen()]);
  await until(() => a.peers.isConnected(2n));
  a.peers.send(2n, [append(9, 64)]);
  await until(() => b.got.length === 1);
  expect(Buffer.concat(chunks).includes(Buffer.alloc(64, 9))).toBe(true);
});

test('drops messages to a disconnected peer and reports it unreachable', async () => {
  const a = new Member(identity(1n));
  a.peers.setPeer(2n, 'b', ['http://127.0.0.1:1']);
  a.peers.send(2n, [heartbeat(1), heartbeat(2)]);
  a.peers.send(2n, [heartbeat(3)]);
  await until(() => a.unreachable.length > 0);
  expect(a.unreachable).toEqual([2n]);
});

test('skips invalid URLs', async () => {
  const a = new Member(identity(1n));
  const b = new Member(identity(2n));
  const url = await b.loopback.listen();
  a.peers.setPeer(2n, 'b', ['unix://a#b', 'unix://?x', 'unix://%', 'http://%', '', url]);
  await until(() => a.peers.isConnected(2n));
});

test('drops frames while the peer does not read', async () => {
  const a = new Member(identity(1n), { ...TEST_OPTIONS, peerBufferedBytesMax: 1024 * 1024 });
  const b = new Member(identity(2n));
  const url = await b.loopback.listen();
  a.peers.setPeer(2n, 'b', [url]);
  await until(() => a.peers.isConnected(2n));
  // Microtasks do not yield to the event loop, so the peer cannot read.
  for (let i = 0; i < 20; i++) {
    a.peers.send(2n, [append(i + 1, 500_000)]);
    await Promise.resolve();
    await Promise.resolve();
  }
  expect(a.unreachable.length).toBeGreaterThan(0);
  await until(() => b.got.length === 20 - a.unreachable.length);
});

test('reconnects after the peer restarts', async () => {
  const [a, b] = await pair();
  const { port } = b.loopback;
  await b.loopback.close();
  await until(() => !a.peers.isConnected(2n));
  const again = new Member(identity(2n));
  await again.loopback.listen(port);
  await until(() => a.peers.isConnected(2n));
  a.peers.send(2n, [heartbeat(7)]);
  await until(() => again.got.length === 1);
});

/** Records log entries as `message to`. */
function logging(): { lines: string[]; probe: Probe } {
  const lines: string[] = [];
  const log: Probe['log'] = (_level, message, fields) => lines.push(`${message} ${fields?.['to']}`);
  return { lines, probe: { ...NO_PROBE, log } };
}

test('logs an orderly disconnect as info and a lost connection as a warning', async () => {
  const lines: string[] = [];
  const log: Probe['log'] = (level, message) => void lines.push(`${level} ${message}`);
  const a = new Member(identity(1n), TEST_OPTIONS, { ...NO_PROBE, log });
  const b = new Member(identity(2n));
  a.peers.setPeer(2n, 'b', [await b.loopback.listen()]);
  await until(() => a.peers.isConnected(2n));
  b.server.close('the member is stopping');
  await until(() => lines.includes('info peer became inactive (message send to peer failed)'));
  const c = new Member(identity(3n));
  a.peers.setPeer(3n, 'c', [await c.loopback.listen()]);
  await until(() => a.peers.isConnected(3n));
  await c.loopback.close();
  await until(() => lines.includes('warn peer became inactive (message send to peer failed)'));
});

test('does not log a brief connection failure', async () => {
  const { lines, probe } = logging();
  const options = { ...TEST_OPTIONS, failingMs: 60_000 };
  const a = new Member(identity(1n), options, probe);
  const failed = new Member(identity(2n));
  const url = await failed.loopback.listen();
  const { port } = failed.loopback;
  await failed.loopback.close();
  a.peers.setPeer(2n, 'b', [url]);
  for (let i = 0; i < 3; i++) {
    a.peers.send(2n, [heartbeat(i)]);
    await until(() => a.unreachable.length > i);
  }
  const b = new Member(identity(2n));
  await b.loopback.listen(port);
  await until(() => a.peers.isConnected(2n));
  expect(lines.filter((line) => line.startsWith('failed to connect'))).toEqual([]);
});

test('logs an unreachable peer once, by ID if it has no name', async () => {
  const { lines, probe } = logging();
  const a = new Member(identity(1n), { ...TEST_OPTIONS, failingMs: 50 }, probe);
  let attempts = 0;
  const server = createServer((socket) => {
    attempts++;
    socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  a.peers.setPeer(2n, '', [`http://127.0.0.1:${(server.address() as AddressInfo).port}`]);
  await until(() => lines.length > 0);
  const attemptsAtFirstLine = attempts;
  await until(() => attempts >= attemptsAtFirstLine + 5);
  server.close();
  expect(lines).toEqual(['failed to connect to member 2']);
});

/** Connects to `/raft` without a dialer, and resolves with the handshake response. */
function dial(url: string, hello: Partial<Hello>): Promise<RawLink> {
  const { clusterId, memberId, incarnation, feature, name } = identity(1n);
  const fullHello: Hello = {
    type: 'hello',
    role: 'member',
    clusterId,
    from: memberId,
    to: 2n,
    incarnation,
    session: 0n,
    feature,
    name,
    peerURLs: [],
    ...hello,
  };
  return openRawLink(`${url}/raft`, fullHello);
}

test.each([
  ['other-cluster', { clusterId: 8n }, /cluster ID mismatch/],
  ['other-member', { to: 3n }, /member ID mismatch/],
  ['unknown-member', { from: 9n }, /is not a member/],
  ['removed', { from: 4n }, /was removed/],
  ['other-incarnation', { from: 5n }, /wiped data directory, or one from another timeline/],
  [
    'bad-hello',
    { role: 'gateway' as const, from: 0n, incarnation: 0n },
    /gateways are not allowed/,
  ],
  ['bad-hello', { from: 2n }, /invalid member ID 2 in the handshake/],
])('refuses a hello with %s: %o', async (code, hello, text) => {
  const b = new Member(identity(2n));
  b.known.set(9n, { state: 'unknown', incarnation: null });
  b.known.set(4n, { state: 'removed', incarnation: null });
  b.known.set(5n, { state: 'member', incarnation: 1n });
  const url = await b.loopback.listen();
  const { closed, response } = await dial(url, hello);
  expect(response).toMatchObject({ type: 'refusal', code });
  expect((response as { text: string }).text).toMatch(text);
  await closed;
});

test('reports a refusal to the dialer, which keeps retrying', async () => {
  const a = new Member({ ...identity(1n), clusterId: 8n });
  const b = new Member(identity(2n));
  a.peers.setPeer(2n, 'b', [await b.loopback.listen()]);
  await until(() => a.refusals.length >= 2);
  expect(a.refusals[0]).toBe('other-cluster');
  expect(a.peers.isConnected(2n)).toBe(false);
});

test('a second connection from a peer replaces the first', async () => {
  const b = new Member(identity(2n));
  const url = await b.loopback.listen();
  const first = await dial(url, {});
  const second = await dial(url, {});
  await first.closed;
  expect(second.response.type).toBe('hello-answer');
  expect(second.ws.readyState).toBe(WebSocket.OPEN);
  expect(b.closed).toEqual([]);
  second.ws.terminate();
  await until(() => b.closed.length > 0);
  expect(b.closed).toEqual([1n]);
});

test('a snapshot stream delivers its begin, chunk and end frames', async () => {
  const [a, b] = await pair();
  const seen: string[] = [];
  b.receiver = {
    begin: (f) => seen.push(`begin ${f.meta.index}`),
    chunk: (f) => seen.push(`chunk ${f.number} ${f.data.length}`),
    end: (f) => seen.push(`end ${f.chunks}`),
    closed: () => seen.push('closed'),
  };
  const { crc32c } = await import('@conclave/base');
  const data = new Uint8Array(1024 * 1024).fill(3);
  let sent = 0;
  const stream = a.snapshots.open(2n, [b.loopback.url], {
    opened: () => {
      const confState = {
        voters: [1n, 2n],
        learners: [],
        votersOutgoing: [],
        learnersNext: [],
        autoLeave: false,
      };
      stream.send({
        type: 'snapshot-begin',
        snapshotId: 5n,
        format: 1,
        clusterId: 7n,
        feature: 0,
        meta: { index: 10, term: 2, confState },
      });
      for (let number = 0; number < 3; number++) {
        stream.send({ type: 'snapshot-chunk', snapshotId: 5n, number, crc: crc32c(data), data });
        sent++;
      }
      const bytes = 3 * data.length;
      stream.send({ type: 'snapshot-end', snapshotId: 5n, chunks: 3, rows: 1, bytes, crc: 0 });
    },
    ack() {},
    drained() {},
    closed() {},
  });
  await until(() => seen.at(-1) === 'end 3');
  expect(sent).toBe(3);
  const chunks = [0, 1, 2].map((n) => `chunk ${n} ${data.length}`);
  expect(seen).toEqual(['begin 10', ...chunks, 'end 3']);
  stream.close('done');
  await until(() => seen.at(-1) === 'closed');
});

test('a snapshot stream tries the next URL if one fails', async () => {
  const [a, b] = await pair();
  const events: string[] = [];
  a.snapshots.open(2n, ['not a URL', b.loopback.url], {
    opened: () => events.push('opened'),
    ack() {},
    drained() {},
    closed: (reason) => events.push(reason),
  });
  await until(() => events.length > 0);
  expect(events).toEqual(['opened']);
});

test('a snapshot stream reports a connection failure', async () => {
  const a = new Member(identity(1n));
  const ends: string[] = [];
  a.snapshots.open(2n, ['http://127.0.0.1:1'], {
    opened() {},
    ack() {},
    drained() {},
    closed: (reason) => ends.push(reason),
  });
  await until(() => ends.length === 1);
  expect(ends[0]).toMatch(/ECONNREFUSED/);
});

test('connects over Unix sockets whose names look like host:port', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'peers-'));
  cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
  const [a, b] = [new Member(identity(1n)), new Member(identity(2n))];
  a.peers.setPeer(2n, 'b', [await b.loopback.listenAt(join(directory, 'localhost:2'))]);
  b.peers.setPeer(1n, 'a', [await a.loopback.listenAt(join(directory, 'localhost:1'))]);
  await until(() => a.peers.isConnected(2n) && b.peers.isConnected(1n));
  a.peers.send(2n, [heartbeat(4)]);
  await until(() => b.got.length > 0);
  expect(b.got[0]?.commit).toBe(4);
});

test('counts the local member as a known peer, as etcd does', () => {
  const known: unknown[] = [];
  const gauge: Probe['gauge'] = (name, value, labels) => void known.push([name, value, labels]);
  const a = new Member(identity(1n), TEST_OPTIONS, { ...NO_PROBE, gauge });
  expect(known).toEqual([['etcd_network_known_peers', 1, { Local: '1', Remote: '1' }]]);
  a.peers.setPeer(2n, 'b', []);
  expect(known[1]).toEqual(['etcd_network_known_peers', 1, { Local: '1', Remote: '2' }]);
});

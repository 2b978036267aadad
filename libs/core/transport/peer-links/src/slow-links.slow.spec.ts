// Tests that a message may take longer to arrive than the keepalive timeout, on every kind of link.
import { type Channel, EMPTY_METADATA, NO_PROBE, Status, crc32c } from '@conclave/base';
import { until } from '@conclave/testkit/until';
import type { MembersFrame } from '@conclave/wire';
import { gatewayDial } from '../../../../../apps/gateway/src/gateway-dial.js';
import { LinkHost } from './link-host.js';
import { LinkServer } from './link-server.js';
import { type PeerEvents, PeerLinks } from './peer-links.js';
import { SnapshotLinks } from './snapshot-links.js';
import { Loopback, TEST_OPTIONS, identity, testPorts } from './testing/loopback.js';
import { append } from './testing/messages.js';
import { TcpRelay } from './testing/tcp-relay.js';

const OPTIONS = { ...TEST_OPTIONS, handshakeMs: 60_000, livenessMs: 1_000 };
/** The message takes at least two seconds. */
const DATA = new Uint8Array(60_000);
const BYTES_PER_SECOND = 30_000;
const REPORT: MembersFrame = {
  type: 'members',
  term: 3,
  leaderId: 2n,
  appliedTerm: 3,
  appliedIndex: 9,
  members: [],
};

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const clean of cleanups.splice(0).reverse()) await clean();
});

/** Starts a member that records its events, and returns its URL on a slow link. */
async function start(id: bigint) {
  const events: string[] = [];
  const roundTrips: number[] = [];
  const ports = {
    ...testPorts(),
    probe: { ...NO_PROBE, observe: (_name: string, seconds: number) => roundTrips.push(seconds) },
    identity: () => identity(id),
    slotOf: Number,
    validateHelloResponse: () => null,
  };
  const peerEvents: PeerEvents = {
    receiving: () => events.push('receiving'),
    releaseSeen() {},
    messages: () => events.push('messages'),
    connected: (_to, isUp) => events.push(isUp ? 'up' : 'down'),
    unreachable() {},
    closed() {},
    refused() {},
  };
  const peers = new PeerLinks(OPTIONS, ports, peerEvents);
  const snapshots = new SnapshotLinks(OPTIONS, ports, (_from, stream) => {
    const ack = { snapshotId: 5n, state: 'receiving', next: 0, credit: 1, text: '' } as const;
    stream.ack({ type: 'snapshot-ack', ...ack });
    return { begin() {}, chunk: () => events.push('chunk'), end() {}, closed() {} };
  });
  const host = new LinkHost(OPTIONS, {
    ...ports,
    members: () => REPORT,
    handler: {
      open(call) {
        call.send(DATA);
        call.end(Status.OK, '');
        return { message() {}, halfClosed() {}, cancelled() {}, drained() {} };
      },
    },
  });
  const server = new LinkServer(OPTIONS, {
    ...ports,
    admit: (_hello, _path, done) => done(null),
    accepted: (socket, hello, path, peer) =>
      ({ '/raft': peers, '/raft/snapshot': snapshots, '/link': host })[path].accepted(
        socket,
        hello,
        peer,
      ),
  });
  const [loopback, relay] = [new Loopback(() => server), new TcpRelay()];
  relay.bytesPerSecond = BYTES_PER_SECOND;
  const url = await relay.listen(await loopback.listen());
  cleanups.push(() => {
    for (const part of [peers, snapshots, host, server, relay]) part.close('the test is over');
    return loopback.close();
  });
  return { url, events, roundTrips, peers, snapshots };
}

test('a Raft link stays up, and reports the progress of a message but not pings', async () => {
  const [a, b] = [await start(1n), await start(2n)];
  a.peers.setPeer(2n, 'b', [b.url]);
  await until(() => a.roundTrips.length >= 5);
  expect(b.events).toEqual([]);
  a.peers.send(2n, [append(9, DATA.length)]);
  await until(() => b.events.includes('messages') || a.events.includes('down'));
  expect(a.events).toEqual(['up']);
  expect(b.events.filter((event) => event === 'receiving').length).toBeGreaterThan(5);
});

test("a snapshot's receiver repeats its acknowledgement while a chunk arrives", async () => {
  const [a, b] = [await start(1n), await start(2n)];
  const chunk = { snapshotId: 5n, number: 0, crc: crc32c(DATA), data: DATA };
  let acks = 0;
  const stream = a.snapshots.open(2n, [b.url], {
    opened: () => stream.send({ type: 'snapshot-chunk', ...chunk }),
    ack: () => acks++,
    drained() {},
    closed: (reason) => b.events.push(reason),
  });
  await until(() => b.events.length > 0);
  expect(b.events).toEqual(['chunk']);
  expect(acks).toBeGreaterThan(5);
});

test("a gateway repeats the member's report while a response arrives", async () => {
  const member = await start(2n);
  const events: (string | number)[] = [];
  const call = (channel: Channel): unknown =>
    channel.open('/large', EMPTY_METADATA, null, {
      message: (bytes) => events.push(bytes.length),
      ended() {},
      drained() {},
    });
  const dialing = gatewayDial(
    OPTIONS,
    testPorts(),
    'g',
  )(member.url, {
    clusterId: () => 0n,
    connected: () => ({
      up: call,
      members: () => events.push('report') > 0,
      closed: (reason) => events.push(reason),
    }),
    refused() {},
  });
  cleanups.push(() => dialing.close('the test is over'));
  await until(() => events.some((event) => event !== 'report'));
  expect(events.find((event) => event !== 'report')).toBe(DATA.length);
  expect(events.indexOf(DATA.length)).toBeGreaterThan(5);
});

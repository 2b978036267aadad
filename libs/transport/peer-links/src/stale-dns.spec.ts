// Tests that links reach a member whose DNS record is wrong, over real sockets with a fake resolver.
// Connections on the loopback interface come from 127.0.0.1, so other hosts are at 127.0.0.2.
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type LookupFunction, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { NO_PROBE, NO_TLS_FILES, type Probe } from '@conclave/base';
import { createCa, createCertificate } from '@conclave/certs';
import { validateHello, validateHelloResponse } from '@conclave/member';
import { Http1Server, PortListener, Tls } from '@conclave/sockets';
import { freePorts } from '@conclave/testkit/ports';
import type { HelloResponse, RefusalCode } from '@conclave/wire';
import { gatewayDial } from './gateway-dial.js';
import { LinkServer } from './link-server.js';
import { MemberLinks } from './member-links.js';
import { PeerAddresses } from './peer-addresses.js';
import { PeerLinks } from './peer-links.js';
import { SnapshotLinks } from './snapshot-links.js';
import { TEST_OPTIONS, identity, testPorts, until } from './testing/loopback.js';

const SOURCE = '127.0.0.1';
const ELSEWHERE = '127.0.0.2';
/** No timeout expires during a test, so a test fails if a link waits for one. */
const NEVER_MS = 600_000;
const OPTIONS = {
  ...TEST_OPTIONS,
  ...{ handshakeMs: NEVER_MS, connectMs: NEVER_MS, livenessMs: NEVER_MS },
  ...{ fallbackMs: 10, failingMs: 0 },
};
const IGNORED = { message() {}, drained() {}, closed() {} };

/** A name without a record does not resolve, and the lookup of `'no response'` never ends. */
const records = new Map<string, string>();
const lookup: LookupFunction = (host, _options, done) => {
  const address = records.get(host);
  if (address === undefined) setImmediate(() => done(new Error(`ENOTFOUND ${host}`), []));
  else if (address !== 'no response') setImmediate(() => done(null, [{ address, family: 4 }]));
};

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const clean of cleanups.splice(0).reverse()) await clean();
  records.clear();
});

interface Placement {
  readonly host?: string;
  readonly address?: string;
  readonly port?: number;
  readonly tls?: Tls;
  readonly options?: Partial<typeof OPTIONS>;
}

/** Starts a member whose DNS record is correct. */
async function startMember(id: bigint, placement: Placement = {}) {
  const { host = `m${id}.test`, address = SOURCE, tls = null } = placement;
  const port = placement.port ?? ((await freePorts(1))[0] as number);
  const scheme = tls === null ? 'http' : 'https';
  const url = `${scheme}://${host}:${port}`;
  const self = { ...identity(id), peerURLs: [url] };
  const options = { ...OPTIONS, ...placement.options };
  const known = { state: 'member', incarnation: null } as const;
  const [refusals, errors] = [[] as RefusalCode[], [] as string[]];
  const probe: Probe = {
    ...NO_PROBE,
    log: (_level, _text, fields) => void errors.push(String(fields?.['error'])),
  };
  const ports = {
    ...{ ...testPorts(), probe, tls, lookup, addresses: new PeerAddresses(testPorts().clock) },
    identity: () => self,
    slotOf: Number,
    validateHelloResponse: (response: HelloResponse, to: bigint) =>
      validateHelloResponse(response, to, self, known),
  };
  const peers = new PeerLinks(options, ports, {
    ...{ messages() {}, unreachable() {}, connected() {} },
    refused: (_to, code) => refusals.push(code),
  });
  const calls = new MemberLinks(options, ports);
  const snapshots = new SnapshotLinks(options, ports, () => {
    throw new Error('snapshot streams are accepted and ignored');
  });
  const server = new LinkServer(options, {
    ...ports,
    admit: (hello, path, done) => done(validateHello(hello, self, path, () => known)),
    accepted: (socket, hello, path) => (path === '/raft' ? peers.accepted(socket, hello) : IGNORED),
  });
  const http = new Http1Server({
    handler: (_request, response) => void response.end(),
    upgrade: (request, socket, head) => server.handleUpgrade(request, socket, head),
  });
  const protocols = { http1: http.accept.bind(http), http2: null };
  const listener = new PortListener({ protocols, tls });
  await listener.listen(`${scheme}://${address}:${port}`);
  records.set(host, address);
  cleanups.push(() => {
    for (const part of [peers, calls, snapshots, server]) part.close('the test is over');
    listener.close();
    http.shutdown(0, () => undefined);
  });
  return { id, url, host, port, peers, calls, snapshots, refusals, errors, ...ports };
}
type Member = Awaited<ReturnType<typeof startMember>>;

function link(from: Member, to: Member): Promise<void> {
  from.peers.setPeer(to.id, '', [to.url]);
  return until(() => from.peers.isConnected(to.id));
}

/** Waits until the Raft, call and snapshot links are all established. */
async function reaches(from: Member, to: Member): Promise<void> {
  await link(from, to);
  from.calls.setMember(to.id, [to.url]);
  await until(() => from.calls.channel(to.id) !== null);
  await openSnapshot(from, to);
}

function openSnapshot(from: Member, to: Member): Promise<unknown> {
  return new Promise((opened, closed) => {
    from.snapshots.open(to.id, [to.url], { opened, closed, ack() {}, drained() {} });
  });
}

/** Returns a function that creates the mutual TLS settings for a host. */
async function newAuthority(): Promise<(host: string) => Promise<Tls>> {
  const directory = mkdtempSync(join(tmpdir(), 'stale-dns-'));
  cleanups.push(() => rmSync(directory, { recursive: true }));
  const write = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const subject = { commonName: 'ca', organization: 'test' };
  const ca = await createCa(subject, 2);
  const trustedCaFile = write('ca.crt', ca.certificate);
  return async (host) => {
    const spec = { hosts: [host], isServer: true, isClient: true, days: 1 };
    const pair = await createCertificate(
      { ...spec, subject: { ...subject, commonName: host } },
      ca,
    );
    const certFile = write(`${host}.crt`, pair.certificate);
    const keyFile = write(`${host}.key`, pair.key);
    return new Tls({ ...NO_TLS_FILES, certFile, keyFile, trustedCaFile });
  };
}

/** Listens without accepting, and fills the backlog, so that Linux drops further SYN packets. */
async function dropPackets(port: number): Promise<void> {
  const gate = new Int32Array(new SharedArrayBuffer(4));
  const source = `
    const { parentPort, workerData: { gate, at } } = require('node:worker_threads');
    require('node:net').createServer().listen({ ...at, backlog: 1 }, () => {
      parentPort.postMessage('listening');
      Atomics.wait(gate, 0, 0);
    });`;
  const at = { host: ELSEWHERE, port };
  const worker = new Worker(source, { eval: true, workerData: { gate, at } });
  cleanups.push(() => worker.terminate());
  await once(worker, 'message');
  for (let i = 0; i < 2; i++) {
    const socket = connect(at).on('error', () => undefined);
    cleanups.push(() => socket.destroy());
    await once(socket, 'connect');
  }
}

const FAULTS: Readonly<Record<string, (member: Member) => unknown>> = {
  'does not resolve': ({ host }) => records.delete(host),
  'gets no response from the resolver': ({ host }) => records.set(host, 'no response'),
  'resolves to a closed port': ({ host }) => records.set(host, ELSEWHERE),
  'resolves to an address that drops packets': ({ host, port }) => {
    records.set(host, ELSEWHERE);
    return dropPackets(port);
  },
  'resolves to another member': ({ host, port }) =>
    startMember(9n, { host, port, address: ELSEWHERE }),
};

// Other systems route only 127.0.0.1 to the loopback interface.
(process.platform === 'linux' ? describe : describe.skip)('with a wrong DNS record', () => {
  test.each(Object.keys(FAULTS))('reaches a connected peer whose name %s', async (fault) => {
    const [a, b] = [await startMember(1n), await startMember(2n)];
    await FAULTS[fault]?.(b);
    // The attempt is already in progress when the peer connects.
    a.peers.setPeer(b.id, '', [b.url]);
    await link(b, a);
    await reaches(a, b);
  });

  test('reaches a replacement member that has a new ID and the same URL', async () => {
    const [a, replacement] = [await startMember(1n), await startMember(3n, { host: 'm2.test' })];
    records.set('m2.test', ELSEWHERE);
    a.peers.setPeer(2n, '', [replacement.url]);
    await link(replacement, a);
    await reaches(a, replacement);
    expect([a.peers.isConnected(2n), a.refusals]).toEqual([false, []]);
  });

  test('connects all members and a gateway if only one record is correct', async () => {
    const [a, b, c] = [await startMember(1n), await startMember(2n), await startMember(3n)];
    for (const { host } of [b, c]) records.set(host, 'no response');
    const linked = new Set<bigint>();
    const dial = gatewayDial(OPTIONS, { ...testPorts(), lookup }, 'gateway');
    for (const { url } of [a, b, c]) {
      const handle = dial(url, {
        clusterId: () => 0n,
        refused() {},
        connected: ({ memberId }) => ({
          up: () => linked.add(memberId),
          members() {},
          closed() {},
        }),
      });
      cleanups.push(() => handle.close('the test is over'));
    }
    await until(() => linked.has(a.id));
    const pairs = [a, b, c].flatMap((x) => [a, b, c].filter((y) => y !== x).map((y) => link(x, y)));
    await Promise.all(pairs);
    await until(() => linked.size === 3);
  });

  test('resolves the name again while its old address drops packets', async () => {
    const a = await startMember(1n, { options: { connectMs: 200 } });
    const b = await startMember(2n);
    await FAULTS['resolves to an address that drops packets']?.(b);
    a.peers.setPeer(b.id, '', [b.url]);
    await until(() => a.errors.includes(`${b.url}: connection to ${ELSEWHERE} timed out`));
    records.set(b.host, SOURCE);
    await link(a, b);
  });

  test('drops the connection to an address that the peer has left', async () => {
    const [a, old] = [await startMember(1n), await startMember(2n, { address: ELSEWHERE })];
    await link(a, old);
    a.addresses.connectedFrom([old.url], ELSEWHERE);
    const moved = await startMember(2n, { port: old.port });
    records.delete(old.host);
    await link(moved, a);
    expect(a.errors).toContain('the peer has moved to another address');
  });

  test('reaches a peer behind NAT by its name, even if the NAT address leads elsewhere', async () => {
    const [a, b] = [await startMember(1n), await startMember(2n, { address: ELSEWHERE })];
    const other = await startMember(9n, { port: b.port });
    records.delete(b.host);
    await link(b, a);
    a.peers.setPeer(b.id, '', [b.url]);
    await until(() => other.errors.some((error) => error.includes('member ID mismatch')));
    records.set(b.host, ELSEWHERE);
    await reaches(a, b);
    expect(a.refusals).toEqual([]);
  });

  test("verifies a peer's certificate against the host name of its URL", async () => {
    const tlsFor = await newAuthority();
    const a = await startMember(1n, { tls: await tlsFor('m1.test') });
    const b = await startMember(2n, { tls: await tlsFor('m2.test') });
    const c = await startMember(3n, { tls: await tlsFor(SOURCE) });
    for (const peer of [b, c]) {
      records.delete(peer.host);
      await link(peer, a);
    }
    await reaches(a, b);
    // The address is known, but a certificate for the address does not cover the name.
    await expect(openSnapshot(a, c)).rejects.toBe(`${c.url}: ENOTFOUND m3.test`);
  });
});

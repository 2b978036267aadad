// Tests that links reach a member whose DNS record is wrong, over real sockets with a fake resolver.
// Connections on the loopback interface come from 127.0.0.1, so other hosts are at 127.0.0.2.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { Worker } from 'node:worker_threads';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { until } from '@conclave/testkit/until';
import { gatewayDial } from '../../../../../apps/gateway/src/gateway-dial.js';
import {
  type Member,
  OPTIONS,
  SOURCE,
  cleanUp,
  cleanups,
  link,
  lookup,
  newAuthority,
  openSnapshot,
  reaches,
  records,
  startMember,
} from './testing/linked-member.js';
import { testPorts } from './testing/loopback.js';

const ELSEWHERE = '127.0.0.2';
const BALANCER = 'peers.test';

afterEach(cleanUp);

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

/** Forwards connections to `port` to the targets in rotation. Returns the targets that were chosen. */
async function startBalancer(port: number, targets: readonly Member[]): Promise<Member[]> {
  const chosen: Member[] = [];
  const server = createServer((client) => {
    const target = targets[chosen.length % targets.length] as Member;
    chosen.push(target);
    const upstream = connect(target.port, SOURCE);
    for (const socket of [client, upstream]) socket.on('error', () => undefined);
    client.pipe(upstream).pipe(client);
    cleanups.push(() => [client.destroy(), upstream.destroy()]);
  });
  cleanups.push(() => server.close());
  await once(server.listen(port, ELSEWHERE), 'listening');
  records.set(BALANCER, ELSEWHERE);
  return chosen;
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
linuxOnly(describe)('with a wrong DNS record', () => {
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
          members: () => true,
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

  test('reaches a peer through the fallback host, which first leads to other members', async () => {
    const a = await startMember(1n, { fallbackHost: BALANCER });
    const [b, c] = [await startMember(2n), await startMember(3n)];
    for (const { host } of [a, b]) records.set(host, 'no response');
    const chosen = await startBalancer(b.port, [a, c, b]);
    await link(a, b);
    expect([chosen.map(({ id }) => id), a.refusals]).toEqual([[1n, 3n, 2n], []]);
    await reaches(b, a);
  });

  test('does not dial the fallback host while a majority is connected', async () => {
    const a = await startMember(1n, { fallbackHost: BALANCER });
    const [b, c] = [await startMember(2n), await startMember(3n)];
    await link(a, b);
    records.delete(c.host);
    const chosen = await startBalancer(c.port, [b]);
    a.peers.setPeer(c.id, '', [c.url]);
    await until(() => a.errors.includes(`${c.url}: ENOTFOUND ${c.host}`));
    expect(chosen.length).toBe(0);
  });

  test('verifies a peer behind the fallback host against the host name of its URL', async () => {
    const tlsFor = await newAuthority();
    const a = await startMember(1n, { tls: await tlsFor('m1.test'), fallbackHost: BALANCER });
    const b = await startMember(2n, { tls: await tlsFor('m2.test') });
    const impostor = await startMember(2n, { tls: await tlsFor(BALANCER) });
    records.delete(b.host);
    const chosen = await startBalancer(b.port, [impostor, b]);
    await link(a, b);
    expect(chosen.map(({ port }) => port)).toEqual([impostor.port, b.port]);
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

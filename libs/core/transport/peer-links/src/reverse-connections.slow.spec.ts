// Tests that links reach a member whose peer URL leads to a proxy that rejects every connection.
import { once } from 'node:events';
import { request } from 'node:http';
import type { Socket } from 'node:net';
import type { Tls } from '@conclave/sockets';
import { until } from '@conclave/testkit/until';
import {
  type Member,
  cleanUp,
  cleanups,
  link,
  newAuthority,
  openSnapshot,
  reaches,
  startMember,
} from './testing/linked-member.js';
import { TcpRelay } from './testing/tcp-relay.js';

afterEach(cleanUp);

/** Returns the member as its peers see it, and the reverse connections that it has opened. */
async function startBlocked(tls?: Tls): Promise<Member & { reversed: Socket[]; proxy: TcpRelay }> {
  const member = await startMember(2n, { ...(tls && { tls }) });
  const proxy = new TcpRelay();
  proxy.mode = 'reject';
  cleanups.push(() => proxy.close());
  const reversed: Socket[] = [];
  member.peers.onReverseConnection = (socket) => {
    reversed.push(socket);
    member.listener.adopt(socket);
  };
  const url = await proxy.listen(member.url);
  member.peerURLs[0] = url;
  return { ...member, url, reversed, proxy };
}

test.each(['http', 'https'])('opens all links over %s, and reopens them', async (scheme) => {
  const tlsFor = scheme === 'https' ? await newAuthority() : null;
  const a = await startMember(1n, tlsFor ? { tls: await tlsFor('m1.test') } : {});
  const b = await startBlocked(await tlsFor?.('m2.test'));
  a.peers.setPeer(b.id, '', [b.url]);
  await link(b, a);
  await reaches(a, b);
  for (const socket of b.reversed.splice(0)) socket.destroy();
  await until(() => b.reversed.length >= 2);
  await reaches(a, b);
});

test('uses the peer URL if it works', async () => {
  const a = await startMember(1n, { options: { fallbackMs: 600_000 } });
  const b = await startBlocked();
  await link(b, a);
  await reaches(a, { ...b, url: `http://${b.host}:${b.port}` });
  expect(b.reversed).toEqual([]);
});

test('returns to the peer URL once it works', async () => {
  const a = await startMember(1n, { options: { recheckMs: 10 } });
  const b = await startBlocked();
  await link(b, a);
  await link(a, b);
  const { accepted } = b.proxy;
  await until(() => b.proxy.accepted > accepted + 1);
  expect(b.reversed.map(({ destroyed }) => destroyed)).toEqual([false]);
  b.proxy.mode = 'forward';
  await until(() => b.reversed.every(({ destroyed }) => destroyed) && a.peers.isConnected(b.id));
  expect(b.reversed).toHaveLength(1);
});

test('dials the peer URL again if a proxy holds a connection from before the member started', async () => {
  const a = await startMember(1n, { options: { fallbackMs: 500 } });
  const b = await startBlocked();
  b.proxy.mode = 'hold';
  a.peers.setPeer(b.id, '', [b.url]);
  await until(() => b.proxy.accepted > 0);
  b.proxy.mode = 'forward';
  await link(b, a);
  await until(() => a.peers.isConnected(b.id));
  expect(b.reversed).toEqual([]);
});

test('does not use a process with the same ID for a URL that it does not advertise', async () => {
  const a = await startMember(1n);
  const copy = await startBlocked();
  const original = 'http://original.test:2380';
  a.peers.setPeer(copy.id, '', [original, copy.url]);
  await link(copy, a);
  await until(() => a.addresses.tunnels(copy.url).length > 0);
  expect(a.addresses.tunnels(original)).toEqual([]);
});

describe('authenticates like a direct connection', () => {
  async function expectRejected(a: Member, b: Member & { reversed: Socket[] }): Promise<void> {
    await link(b, a);
    a.peers.setPeer(b.id, '', [b.url]);
    await until(() => b.reversed.length > 0);
    await expect(openSnapshot(a, b)).rejects.toContain(b.url);
    expect(a.peers.isConnected(b.id)).toBe(false);
  }

  test("rejects a certificate that is not valid for the peer URL's host", async () => {
    const tlsFor = await newAuthority();
    const a = await startMember(1n, { tls: await tlsFor('m1.test') });
    await expectRejected(a, await startBlocked(await tlsFor('other.test')));
  });

  test('serves no plaintext if the member listens with TLS', async () => {
    const tlsFor = await newAuthority();
    const a = await startMember(1n, { tls: await tlsFor('m1.test') });
    const b = await startBlocked(await tlsFor('m2.test'));
    await b.listener.listen('http://127.0.0.1:0');
    const url = b.url.replace('https:', 'http:');
    b.peerURLs.push(url);
    await expectRejected(a, { ...b, url });
  });
});

test('rejects a connection that was not requested', async () => {
  const { port } = await startMember(1n);
  const headers = { connection: 'Upgrade', upgrade: 'conclave-reverse', 'conclave-token': '00' };
  const upgrade = request({ host: '127.0.0.1', port, path: '/raft/reverse', headers }).end();
  const [response] = await once(upgrade, 'response');
  upgrade.destroy();
  expect(response.statusCode).toBe(403);
});

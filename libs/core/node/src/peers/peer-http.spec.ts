import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Machine } from '@conclave/statemachine';
import { useOwnFakeTimers } from '@conclave/testkit/fake-timers';
import { fetchCluster, peerHttp } from './peer-http.js';

afterEach(() => jest.useRealTimers());

test('an unusable URL fails immediately and leaves no timer', async () => {
  useOwnFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] });
  const urls = ['unix://localhost:m1', 'https://127.0.0.1:1', 'http://a b:1', '', 'http://[::1'];
  const error = await fetchCluster(urls).then(String, String);
  expect(error).toContain('cannot fetch cluster info from peer urls: unix://localhost:m1');
  expect(jest.getTimerCount()).toBe(0);
  // A leftover timer would crash the process.
  jest.advanceTimersByTime(60_000);
});

test('tries the next URL if one fails', async () => {
  const server = createServer((_request, response) => {
    response.setHeader('X-Etcd-Cluster-ID', 'ff');
    response.setHeader('X-Conclave-Feature', '3');
    response.end('[{"id":18446744073709551615,"peerURLs":["http://h:1"],"name":"m"}]');
  });
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  try {
    const { port } = server.address() as AddressInfo;
    expect(await fetchCluster(['unix://x', `http://127.0.0.1:${port}`])).toEqual({
      clusterId: 0xffn,
      feature: 3,
      hasLeader: false,
      isOlderRelease: true,
      members: [{ id: 0xffff_ffff_ffff_ffffn, name: 'm', peerURLs: ['http://h:1'] }],
    });
  } finally {
    server.close();
  }
});

test('reports the reason for which a peer rejects the request', async () => {
  const server = createServer((_request, response) => {
    response.writeHead(403).end('the certificate does not match\n');
  });
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  const { port } = server.address() as AddressInfo;
  const error = await fetchCluster([`http://127.0.0.1:${port}`]).then(String, String);
  server.close();
  expect(error).toMatch(/\(HTTP status 403\): the certificate does not match$/);
});

test('serves the member list, the version and the downgrade status', async () => {
  const machine = { members: [], feature: 1 } as unknown as Machine;
  const handler = peerHttp(
    () => 0xffn,
    () => machine,
    () => '{"etcdserver":"3.6.9"}',
  );
  const server = createServer(handler);
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  const send = async (path: string, method = 'GET'): Promise<string> => {
    const { port } = server.address() as AddressInfo;
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method });
    return `${response.status} ${await response.text()}`;
  };
  try {
    expect(await send('/members')).toBe('200 []\n');
    expect(await send('/version')).toBe('200 {"etcdserver":"3.6.9"}');
    expect(await send('/downgrade/enabled')).toBe('200 false');
    expect(await send('/downgrade/enabled', 'POST')).toBe('405 Method Not Allowed\n');
    expect(await send('/nothing', 'POST')).toBe('404 404 page not found\n');
  } finally {
    server.closeAllConnections();
    server.close();
  }
});

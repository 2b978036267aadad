import { type IncomingMessage, type Server, createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { NO_PROBE } from '@conclave/base';
import { DiscoveryError, DiscoveryUnavailable, joinCluster } from './join.js';
import { MemberFinder } from './member-finder.js';
import { TestDiscoveryServer } from '../testing/test-server.js';
import { DEFAULT_V2_CLIENT, V2TokenClient } from './v2-client.js';

const T = '/0123456789abcdef';
const PORTS = { probe: NO_PROBE, sleep: () => new Promise<void>((done) => setImmediate(done)) };

function client(url: string, proxy: string | null = null): V2TokenClient {
  return new V2TokenClient({ ...DEFAULT_V2_CLIENT, url, proxy });
}

async function listening(server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe('the v2 client', () => {
  let service: TestDiscoveryServer;

  beforeEach(async () => {
    service = await TestDiscoveryServer.start();
    await service.request('PUT', `${T}/_config/size`, 'value=3');
  });

  afterEach(() => service.stop());

  test('of release 0.7.0 reads that every token is limited to its size', async () => {
    const key = `${T}/_config/fixed`;
    for (const method of ['PUT', 'DELETE'])
      expect((await service.request(method, key, 'value=false')).status).toBe(400);
    expect(JSON.parse((await service.request('GET', key)).body).node.value).toBe('true');
    expect((await service.request('GET', `${T}0/_config/fixed`)).status).toBe(404);
  });

  test('three members that join concurrently agree on the cluster', async () => {
    const joined = await Promise.all(
      ['1', '2', '3'].map((id) => {
        const self = { id, value: `n${id}=http://h${id}:1` };
        return joinCluster(client(`${service.url}${T}`), self, PORTS);
      }),
    );
    expect(joined).toEqual([joined[0], joined[0], joined[0]]);
    expect(joined[0]?.map(({ value }) => value).sort()).toEqual([
      'n1=http://h1:1',
      'n2=http://h2:1',
      'n3=http://h3:1',
    ]);
  });

  test('sends all requests through a proxy in absolute form', async () => {
    const seen: string[] = [];
    const proxy = createServer((incoming: IncomingMessage, response) => {
      seen.push(incoming.url ?? '');
      const { method, headers } = incoming;
      const on = request(
        incoming.url ?? '',
        { method: method ?? 'GET', headers, agent: false },
        (upstream) => {
          response.writeHead(upstream.statusCode ?? 500, upstream.headers);
          upstream.pipe(response);
        },
      );
      incoming.pipe(on);
    });
    const proxyUrl = await listening(proxy);
    const [, size] = await Promise.all([
      client(`${service.url}${T}`, proxyUrl).register('1', 'n=http://h:1'),
      client(`${service.url}${T}`, proxyUrl).read(),
    ]);
    expect(size.size).toBe(3);
    expect(seen.every((url) => url.startsWith(`${service.url}${T}`))).toBe(true);
    proxy.closeAllConnections();
    proxy.close();
  });

  test.each([
    ['an unknown token', `${T}x`, 'discovery: size key not found'],
    ['a URL that is not a discovery endpoint', '/version/', 'discovery: bad discovery endpoint'],
  ])('fails permanently for %s', async (_name, path, text) => {
    const pending = client(`${service.url}${path}`).read();
    await expect(pending).rejects.toThrow(DiscoveryError);
    await expect(pending).rejects.toThrow(text);
  });

  test('treats connection and server errors as transient', async () => {
    const busy = createServer((_incoming, response) => {
      response.writeHead(503);
      response.end('busy');
    });
    const url = await listening(busy);
    await expect(client(`${url}${T}`).read()).rejects.toThrow(DiscoveryUnavailable);
    await new Promise((resolve) => busy.close(resolve));
    await expect(client(`${url}${T}`).read()).rejects.toThrow(DiscoveryUnavailable);
  });

  test('MemberFinder reports members as they register, and stops waiting when all have', async () => {
    const reported: string[] = [];
    let complete: () => void = () => {};
    const isComplete = new Promise<void>((resolve) => (complete = resolve));
    const finder = new MemberFinder(client(`${service.url}${T}`), {
      probe: NO_PROBE,
      isLinked: () => true,
      found: (urls) => {
        reported.push(urls.join());
        if (urls.length === 3) complete();
      },
    });
    for (const id of ['1', '2', '3']) {
      await service.request('PUT', `${T}/${id}`, `value=n${id}=http://h${id}:1`);
    }
    await isComplete;
    expect(reported.at(-1)).toBe('http://h1:1,http://h2:1,http://h3:1');
    expect(service.http.waitingCount).toBe(0);
    finder.close();
  });
});

/** Tests the error messages of failed connection attempts. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { NO_PROBE } from '@conclave/base';
import { Dialer } from './dialer.js';
import { TEST_OPTIONS } from './testing/loopback.js';

/** Returns the dialer's error for a server that always sends this response. */
async function dialError(status: number, body: string, headers = {}): Promise<string> {
  const server = createServer((_request, response) =>
    response.writeHead(status, headers).end(body),
  );
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const ports = {
    clock: { monotonicMs: () => performance.now(), wallMs: () => 0 },
    random: { fraction: () => 0.5 },
    probe: NO_PROBE,
  };
  const target = {
    label: 'x',
    path: '/raft',
    payloadBytesMax: 1_000,
    hello: () => {
      throw new Error('unexpected handshake');
    },
  };
  const text = await new Promise<string>((failed) => {
    const up = (): string => 'none';
    const dialer = new Dialer(TEST_OPTIONS, ports, target, [url], {
      up,
      refused: () => undefined,
      failed: (error) => {
        dialer.close('over');
        failed(error);
      },
    });
  });
  server.close();
  return text.replace(url, 'URL');
}

const PROXY =
  'a proxy in front of the member must forward WebSocket upgrades (the Upgrade and Connection headers), or TCP';
const ADVICE = `check that the URL is the peer URL of a member (usually port 2380); ${PROXY}`;

test.each([
  [400, 'this port speaks TLS\n', 'URL: this port speaks TLS'],
  [404, '404 page not found', `URL: unexpected HTTP status 404; ${ADVICE}`],
  [403, '<html>Upgrades are forbidden</html>', `URL: unexpected HTTP status 403; ${ADVICE}`],
  [501, '', `URL: unexpected HTTP status 501; ${ADVICE}`],
  [503, '', 'URL: unexpected HTTP status 503'],
])('reports the HTTP response %d %j', async (status, body, text) => {
  expect(await dialError(status, body)).toBe(text);
});

test('blames the proxy if a member has received the request without its upgrade', async () => {
  expect(await dialError(404, '404 page not found', { 'X-Conclave-Feature': '0' })).toMatch(
    /^URL: a proxy removed the WebSocket upgrade from the request; configure it/,
  );
});

test('mentions proxies if the response has lost the headers of the WebSocket handshake', async () => {
  const headers = { Connection: 'Upgrade', Upgrade: 'websocket' };
  expect(await dialError(101, '', headers)).toContain(PROXY);
});

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { requestPeerHedged } from './peer-request.js';

test('a hedged request gets a response although its first connection is held', async () => {
  let requests = 0;
  const server = createServer((_request, response) => {
    if (++requests > 1) response.end('reached');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  try {
    expect((await requestPeerHedged(url, { timeoutMs: 60_000 })).body).toBe('reached');
  } finally {
    server.close();
    server.closeAllConnections();
  }
});

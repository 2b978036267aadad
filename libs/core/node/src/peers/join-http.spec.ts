import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { PeerAddresses } from '@conclave/peer-links';
import { SYSTEM_CLOCK } from '@conclave/process';
import { joinHttp, joinTransport } from './join-http.js';
import { requestPeer } from './peer-request.js';

test('a member reaches a peer that it cannot resolve once both have contacted a third', async () => {
  const policy = {
    autoJoin: { rejoinsAfterRemoval: false, replaceDeadMs: 0, growTo: 0 },
    listenPeerURLs: [],
    peerSkipClientSan: false,
  };
  const handler = joinHttp(
    policy,
    new PeerAddresses(SYSTEM_CLOCK),
    (_request, respond) => respond({ type: 'ok' }),
    (_request, response) => void response.end('reached'),
  );
  const server = createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const announce = (url: string, addresses: PeerAddresses): Promise<unknown> =>
    new Promise((done) => {
      const request = { type: 'announce', token: '', peerURLs: [url] } as const;
      joinTransport(null, addresses).send([`http://127.0.0.1:${port}`], request, 60_000, done);
    });
  try {
    // The same server plays the unresolvable peer.
    const url = `http://peer.test:${port}`;
    const addresses = new PeerAddresses(SYSTEM_CLOCK);
    const init = { addresses, timeoutMs: 60_000, lookup() {} };
    await announce(url, new PeerAddresses(SYSTEM_CLOCK));
    await announce('http://self.test:1', addresses);
    expect((await requestPeer(url, init)).body).toBe('reached');
  } finally {
    server.close();
  }
});

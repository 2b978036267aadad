import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import type { Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { type CallHandler, NO_PROBE, Status, rejectCall } from '@conclave/base';
import { identify } from '@conclave/sockets';
import { AuthStatusResponse, EtcdError } from '@conclave/wire';
import { ClientEndpoints } from '../client-endpoints.js';
import { StubMember } from '../testing/stub-member.js';

test.each([
  ['enabled', 200],
  ['disabled', 403],
  ['unknown', 403],
])(
  'if authentication is %s, another site with a certificate and a token gets %d',
  async (state, status) => {
    const handler: CallHandler = {
      open(call) {
        if (state === 'unknown') return rejectCall(call, Status.UNAVAILABLE, EtcdError.TIMEOUT);
        call.send(
          AuthStatusResponse.encode(AuthStatusResponse.create({ enabled: state === 'enabled' })),
        );
        return rejectCall(call, Status.OK, '');
      },
    };
    const endpoints = new ClientEndpoints(
      {},
      { handler, view: new StubMember(), probe: NO_PROBE, exposition: () => '' },
      [() => ({ handle: (_request, response) => response.end().writableEnded })],
    );
    const [client, accepted] = duplexPair() as [Socket, Socket];
    identify(accepted, { address: 'browser', certificate: { commonName: 'root', hostnames: [] } });
    endpoints.accept(accepted, false);
    const headers = { origin: 'https://other.example', authorization: 'token' };
    const put = request({
      method: 'POST',
      path: '/v3/kv/put',
      headers,
      createConnection: () => client,
    });
    const [response] = (await once(put.end(), 'response')) as [IncomingMessage];
    accepted.destroy();
    await new Promise<void>((done) => endpoints.shutdown(0, done));
    expect(response.statusCode).toBe(status);
  },
);

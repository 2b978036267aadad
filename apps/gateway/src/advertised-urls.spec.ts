/** Lists the members through the production client endpoints, as clients of each kind. */
import { type CallHandler, NO_PROBE, Status } from '@conclave/base';
import { ClientEndpoints } from '@conclave/client-endpoints';
import { jsonEndpoint, socketEndpoint } from '@conclave/http-api';
import { Client } from '@conclave/sdk';
import { v2Endpoint } from '@conclave/v2-http';
import { ClusterService, Member, MemberListResponse } from '@conclave/wire';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { StubMember } from '../../../libs/core/transport/client-endpoints/src/testing/stub-member.js';
import { withAdvertisedUrls } from './advertised-urls.js';

const MEMBERS = [
  Member.create({ ID: 1n, name: 'm1', peerURLs: ['http://m1:2380'], clientURLs: ['http://m1:1'] }),
  Member.create({ ID: 2n, peerURLs: ['http://m2:2380'] }),
];
const CLUSTER: CallHandler = {
  open: (call) => ({
    message() {
      call.send(MemberListResponse.encode(MemberListResponse.create({ members: MEMBERS })));
      call.end(Status.OK, '');
    },
    halfClosed() {},
    cancelled() {},
    drained() {},
  }),
};

let endpoints: ClientEndpoints;
afterEach(() => new Promise<void>((done) => endpoints.shutdown(0, done)));

async function start(advertised: string): Promise<string> {
  const handler = withAdvertisedUrls(CLUSTER, advertised === '' ? [] : advertised.split(','));
  const ports = { handler, view: new StubMember(), probe: NO_PROBE, exposition: () => '' };
  endpoints = new ClientEndpoints({}, ports, [socketEndpoint, jsonEndpoint, v2Endpoint]);
  return (await endpoints.listen('http://127.0.0.1:0')).url;
}

/** Sends a request over HTTP/2 as if the client had connected to `dialed`. */
async function post(url: string, dialed: string, headers: object, body: Buffer): Promise<Buffer> {
  const [scheme, authority] = dialed.split('://');
  const session = connect(url);
  const fields = { ':method': 'POST', ':scheme': scheme, ':authority': authority, ...headers };
  const response = await buffer(session.request(fields).end(body));
  session.close();
  await once(session, 'close');
  return response;
}

test.each([
  ['', 'http://g1:1', 'http://m1:1'],
  ['http://g1:1,http://g2:1', 'http://other:1', 'http://g1:1,http://g2:1'],
  ['auto', 'https://[::1]:9', 'https://[::1]:9'],
  ['auto', 'http://upstream', 'http://m1:1'],
  ['auto,http://g1:1,http://g2:1', 'http://other:1', 'http://other:1'],
  ['auto,http://g1:1,http://g2:1', 'https://g2:1', 'https://g1:1,https://g2:1'],
])('with "%s", a client of %s receives %s', async (advertised, dialed, expected) => {
  const url = await start(advertised);
  const clientURLs = expected.split(',');
  const grpc = { ':path': ClusterService.memberList.path, 'content-type': 'application/grpc' };
  const framed = await post(url, dialed, grpc, Buffer.alloc(5));
  const { members } = MemberListResponse.decode(framed.subarray(5));
  expect(members).toEqual([{ ...MEMBERS[0], clientURLs }, MEMBERS[1]]);
  const json = await post(url, dialed, { ':path': '/v3/cluster/member/list' }, Buffer.from('{}'));
  expect(JSON.parse(String(json))).toMatchObject({ members: [{ clientURLs }, {}] });
});

test('a client of the v2 API receives the advertised URLs', async () => {
  const url = await start('auto');
  expect(await (await fetch(`${url}/v2/machines`)).text()).toBe(url);
});

test.each(['http', 'ws'])("Conclave's client receives the true URLs over %s", async (scheme) => {
  const client = new Client((await start('http://g1:1')).replace('http', scheme));
  const members = await client.cluster.members().finally(() => client.close());
  expect(members.map(({ clientUrls }) => clientUrls)).toEqual([['http://m1:1'], []]);
});

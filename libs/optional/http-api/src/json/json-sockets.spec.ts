/** Tests the JSON gateway's WebSockets on the production client endpoints, with a fake handler. */
import { once } from 'node:events';
import { NO_PROBE, type ServerCall, Status } from '@conclave/base';
import { ClientEndpoints } from '@conclave/client-endpoints';
import { until } from '@conclave/testkit/until';
import { Event, KeyValue, RangeResponse, WatchResponse } from '@conclave/wire';
import { type ClientOptions, WebSocket } from 'ws';
import { StubMember } from '../../../../core/transport/client-endpoints/src/testing/stub-member.js';
import { jsonEndpoint } from '../endpoints.js';

const CREATE = '{"create_request":{"key":"YQ=="}}';

let endpoints: ClientEndpoints;
let address: string;
let calls: ServerCall[];
let events: string[];

beforeEach(async () => {
  [calls, events] = [[], []];
  const open = (call: ServerCall) => {
    calls.push(call);
    const record = (name: string) => () => void events.push(name);
    const [message, cancelled, drained] = [record('message'), record('cancel'), record('drained')];
    return { message, cancelled, drained, halfClosed() {} };
  };
  const ports = { handler: { open }, view: new StubMember(), probe: NO_PROBE };
  const options = { cors: ['*', 'http://listed'] };
  endpoints = new ClientEndpoints(options, { ...ports, exposition: () => '' }, [jsonEndpoint]);
  address = `127.0.0.1:${(await endpoints.listen('http://127.0.0.1:0')).port}`;
});
const shutDown = (): Promise<void> => new Promise((done) => endpoints.shutdown(0, done));
afterEach(shutDown);

async function call(
  path: string,
  request = CREATE,
  options: ClientOptions = {},
  offer: string[] = [],
) {
  const socket = new WebSocket(`ws://${address}${path}`, offer, options);
  const received: string[] = [];
  socket.on('message', (data: Buffer, isBinary) => received.push(isBinary ? '' : String(data)));
  await once(socket, 'open');
  socket.send(request);
  await until(() => calls.length > 0);
  return { socket, received, served: calls[0] as ServerCall };
}

const kv = (bytes: number) => KeyValue.create({ value: new Uint8Array(bytes) });
const change = (bytes: number): Uint8Array =>
  WatchResponse.encode(WatchResponse.create({ events: [Event.create({ kv: kv(bytes) })] }));

test('sends each response of a stream as one text message, and closes after an error', async () => {
  const { socket, received, served } = await call('/v3/watch');
  socket.send('{"progress_request":{}}', { binary: true });
  await until(() => events.length === 2);
  for (const bytes of [3, 150_000, 6]) served.send(change(bytes));
  served.end(Status.UNAVAILABLE, 'gone');
  await once(socket, 'close');
  const result = (chars: number) =>
    `{"result":{"events":[{"kv":{"value":"${'A'.repeat(chars)}"}}]}}`;
  expect(received).toEqual([
    ...[4, 200_000, 8].map(result),
    expect.stringMatching(/^{"error":.*gone.*}$/),
  ]);
});

test('sends a large unary response as one message', async () => {
  const { socket, received, served } = await call('/v3beta/kv/range', '{"key":"YQ=="}');
  served.send(RangeResponse.encode(RangeResponse.create({ kvs: [kv(300_000)] })));
  served.end(Status.OK, '');
  await once(socket, 'close');
  expect(received).toEqual([`{"kvs":[{"value":"${'A'.repeat(400_000)}"}]}`]);
});

test('applies backpressure for a client that does not read', async () => {
  const { socket, received, served } = await call('/v3/watch');
  socket.pause();
  let sent = 1;
  while (served.send(change(30_000))) sent++;
  expect(sent).toBeLessThan(10);
  socket.resume();
  await until(() => events.includes('drained') && received.length === sent);
});

test.each([
  ['closes', (socket: WebSocket) => socket.close()],
  ['disconnects', (socket: WebSocket) => socket.terminate()],
  ['exceeds the message limit', (socket: WebSocket) => socket.send(' '.repeat(600_000))],
])('cancels the call of a client that %s', async (_name, act) => {
  act((await call('/v3/watch')).socket);
  await until(() => events.includes('cancel'));
  expect([endpoints.callCount, endpoints.connectionCount]).toEqual([0, 0]);
});

test.each([
  [{ Authorization: 'a.1', Cookie: 'token=other' }, []],
  [{ Cookie: 'x=y; token=a.1' }, []],
  [{}, ['Bearer', 'a.1']],
])('takes the token from %j or %j', async (headers, offer) => {
  const { served } = await call('/v3/watch', CREATE, { headers }, offer);
  expect(served.headers.metadata.get('authorization')).toBe('a.1');
});

test('accepts only listed origins, and known paths', async () => {
  await expect(call('/v3/watch', CREATE, { origin: 'http://other' })).rejects.toThrow('403');
  await expect(call('/v3/none')).rejects.toThrow('404');
  await call('/v3/watch', CREATE, { origin: 'http://listed' });
});

test('a shutdown ends the call with an error', async () => {
  const { socket, received } = await call('/v3/watch');
  await Promise.all([once(socket, 'close'), shutDown()]);
  expect(received).toEqual([expect.stringContaining('server stopped')]);
});

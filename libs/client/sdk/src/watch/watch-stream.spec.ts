import {
  CLIENT_MEMORY_FULL,
  type Channel,
  type ClientCallEvents,
  encodeUtf8,
  NO_CALL,
  Status,
} from '@conclave/base';
import { until } from '@conclave/testkit/until';
import { EtcdError, Event, KeyValue, WatchRequest, WatchResponse } from '@conclave/wire';
import { Channels } from '../calls/channels.js';
import { ScriptedEndpoints } from '../testing/scripted-channel.js';
import { Client, type Watch } from '../index.js';

/** A Watch stream whose responses the test writes. */
class ManualServer implements Channel {
  readonly requests: string[] = [];
  #events: ClientCallEvents | null = null;

  open: Channel['open'] = (_method, _metadata, _timeoutMs, events) => {
    this.#events = events;
    const send = (bytes: Uint8Array): boolean => {
      const request = WatchRequest.decode(bytes).requestUnion;
      if (request?.$case === 'createRequest') {
        this.requests.push(`create ${Buffer.from(request.createRequest.key)}`);
      } else if (request?.$case === 'cancelRequest') {
        this.requests.push(`cancel ${request.cancelRequest.watchId}`);
      }
      return true;
    };
    return { ...NO_CALL, send, cancel() {} };
  };

  respond(response: Partial<WatchResponse>): void {
    this.#events?.message(WatchResponse.encode(WatchResponse.create(response)));
  }

  sendPut(watchId: number, key: string): void {
    const kv = KeyValue.create({ key: encodeUtf8(key), modRevision: 5 });
    this.respond({ watchId, events: [Event.create({ kv })] });
  }
}

let server: ManualServer;
let client: Client;

beforeEach(() => {
  server = new ManualServer();
  client = new Client({ channel: server });
});
afterEach(() => client.close());

const nextKey = async (watch: Watch): Promise<string | undefined> =>
  (await watch[Symbol.asyncIterator]().next()).value?.entry.key;

test('events and cancel requests use the ids that the server assigned', async () => {
  const [a, b] = [client.watch('a'), client.watch('b')];
  server.respond({ created: true, watchId: 0 });
  server.respond({ created: true, watchId: 1 });
  server.sendPut(1, 'b');
  server.sendPut(0, 'a');
  expect([await nextKey(a), await nextKey(b)]).toEqual(['a', 'b']);
  a.close();
  expect(server.requests.at(-1)).toBe('cancel 0');
});

test('a server that assigns its own ids receives one create request at a time', () => {
  for (const key of ['a', 'b', 'c']) client.watch(key);
  expect(server.requests).toEqual(['create a']);
  server.respond({ created: true, watchId: 0 });
  expect(server.requests).toEqual(['create a', 'create b']);
});

test('create requests are pipelined once the server has returned a requested id', () => {
  for (const key of ['a', 'b', 'c']) client.watch(key);
  server.respond({ created: true, watchId: 1 });
  expect(server.requests).toEqual(['create a', 'create b', 'create c']);
});

test('a watch that is closed before it is created is canceled by its assigned id, or never sent', () => {
  const [a, b] = [client.watch('a'), client.watch('b'), client.watch('c')];
  a.close();
  b.close();
  server.respond({ created: true, watchId: 0 });
  expect(server.requests).toEqual(['create a', 'cancel 0', 'create c']);
});

test('a rejected watch does not block the next one', async () => {
  const [a, b] = [client.watch('a'), client.watch('b')];
  server.respond({ created: true, canceled: true, watchId: -1, cancelReason: 'denied' });
  await expect(a.started).rejects.toThrow('denied');
  server.respond({ created: true, watchId: 0 });
  server.sendPut(0, 'b');
  expect(await nextKey(b)).toBe('b');
});

test('a server without memory fails a new watch, but one that has started waits for it', async () => {
  const started = client.watch('a');
  server.respond({ created: true, watchId: 0 });
  const refusal = { created: true, canceled: true, watchId: -1, cancelReason: CLIENT_MEMORY_FULL };
  const refused = client.watch('b');
  server.respond(refusal);
  await expect(refused.started).rejects.toMatchObject({ code: 'resource-exhausted' });
  server.respond({ canceled: true, watchId: 0 });
  for (const response of [refusal, { created: true, watchId: 7 }]) {
    server.requests.length = 0;
    await until('the watch resumes', () => server.requests.includes('create a'));
    server.respond(response);
  }
  server.sendPut(7, 'a');
  expect(await nextKey(started)).toBe('a');
});

test('a watch moves from a learner to the next endpoint', async () => {
  const endpoints = new ScriptedEndpoints();
  const rejection = { end: Status.FAILED_PRECONDITION, text: EtcdError.NOT_FOR_LEARNER };
  endpoints.reply = () => (endpoints.calls.length === 1 ? rejection : 'silence');
  const dial = jest.spyOn(Channels.prototype, 'get').mockImplementation(endpoints.dial);
  client = new Client({ endpoints: ['127.0.0.1:1', '127.0.0.1:2'] });
  client.watch('a');
  const watched = () =>
    endpoints.calls.filter(({ method }) => method.endsWith('/Watch')).map(({ url }) => url);
  await until('a second stream', () => watched().length === 2);
  dial.mockRestore();
  expect(new Set(watched()).size).toBe(2);
});

import { type ClientCallEvents, NO_CALL, Status, type StatusCode } from '@conclave/base';
import { Event, KeyValue, ResponseHeader, WatchRequest, WatchResponse } from '@conclave/wire';
import { Client } from '../index.js';

/** A response to send, or a status that ends the stream. */
type Step = Partial<WatchResponse> | StatusCode;

const header = ResponseHeader.create({ revision: 5_000 });
const CREATED = { header, created: true };

function put(modRevision: number): Event {
  return Event.create({ kv: KeyValue.create({ modRevision }) });
}

/** Returns a client whose two endpoints play the next script for each request that they receive. */
function scripted(...scripts: Step[][]): { client: Client; requests: (number | 'progress')[] } {
  const requests: (number | 'progress')[] = [];
  const play = (bytes: Uint8Array, events: ClientCallEvents): void => {
    const request = WatchRequest.decode(bytes).requestUnion;
    if (request?.$case === 'cancelRequest') return;
    const isCreate = request?.$case === 'createRequest';
    requests.push(isCreate ? request.createRequest.startRevision : 'progress');
    for (const step of scripts.shift() ?? []) {
      if (typeof step === 'number') events.ended(step, 'scripted failure');
      else events.message(WatchResponse.encode(WatchResponse.create(step)));
    }
  };
  const client = new Client({
    endpoints: ['a', 'b'],
    maxAttemptsPerEndpoint: 1,
    dial: () => ({
      open: (_method, _metadata, _timeoutMs, events) => ({
        ...NO_CALL,
        send(bytes) {
          queueMicrotask(() => play(bytes, events));
          return true;
        },
      }),
      close() {},
    }),
  });
  return { client, requests };
}

async function collect(watch: AsyncIterable<WatchResponse>): Promise<(string | number[])[]> {
  const seen: (string | number[])[] = [];
  for await (const { canceled, events } of watch) {
    seen.push(canceled ? 'canceled' : events.map(({ kv }) => kv?.modRevision ?? 0));
  }
  return seen;
}

test('resumes after the last complete response, merges fragments, and ends when canceled', async () => {
  const fragment = { header, events: [put(11)], fragment: true };
  const { client, requests } = scripted(
    [CREATED, { header, events: [put(10)] }, fragment, Status.UNAVAILABLE],
    [Status.UNAVAILABLE],
    [Status.UNAVAILABLE],
    [CREATED, fragment, { header, events: [put(11)] }, { canceled: true }],
  );
  const watch = client.requestWatch({ startRevision: 2 });
  expect(await collect(watch)).toEqual([[10], [11, 11], 'canceled']);
  expect(requests).toEqual([2, 11, 11, 11]);
});

test('fails if no endpoint accepts the watch', async () => {
  const { client, requests } = scripted([Status.UNAVAILABLE], [Status.UNAVAILABLE]);
  await expect(collect(client.requestWatch({}))).rejects.toMatchObject({ code: 'unavailable' });
  expect(requests).toEqual([0, 0]);
});

test('does not resume after a response that exceeds the size limit', async () => {
  const { client } = scripted([CREATED, Status.RESOURCE_EXHAUSTED]);
  await expect(collect(client.requestWatch({}))).rejects.toMatchObject({
    code: 'resource-exhausted',
  });
});

test('yields the response to a progress request', async () => {
  const { client, requests } = scripted([CREATED], [{ header, watchId: -1 }, { canceled: true }]);
  const watch = client.requestWatch({});
  watch.requestProgress();
  expect(await collect(watch)).toEqual([[], 'canceled']);
  expect(requests).toEqual([0, 'progress']);
});

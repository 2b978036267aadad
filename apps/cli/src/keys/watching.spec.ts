import { EMPTY_BYTES, Status } from '@conclave/base';
import { GrpcCallError } from '@conclave/grpc';
import { Event, KeyValue, ResponseHeader, WatchRequest, WatchResponse } from '@conclave/wire';
import type { Endpoints } from '../endpoints.js';
import { Watching } from './watching.js';

test('a watch that disconnects while it catches up resumes after its last event', async () => {
  const startRevisions: number[] = [];
  const openStream = () => ({
    send(bytes: Uint8Array): void {
      const request = WatchRequest.decode(bytes).requestUnion;
      if (request?.$case === 'createRequest') {
        startRevisions.push(request.createRequest.startRevision);
      }
    },
    *[Symbol.iterator]() {
      const header = ResponseHeader.create({ revision: 5_000 });
      const events = [Event.create({ kv: KeyValue.create({ modRevision: 10 }) })];
      yield WatchResponse.encode(WatchResponse.create({ header, events }));
      throw new GrpcCallError(Status.UNAVAILABLE, 'connection lost', 'lost');
    },
  });
  const endpoints = { urls: ['http://member'], stream: openStream } as unknown as Endpoints;
  const keys = { key: Uint8Array.of(1), rangeEnd: EMPTY_BYTES, glob: null };
  const options = { keys, revision: 2, prevKv: false, progressNotify: false };
  await new Watching(endpoints, options).run(() => Promise.resolve(startRevisions.length < 2));
  expect(startRevisions).toEqual([2, 11]);
});

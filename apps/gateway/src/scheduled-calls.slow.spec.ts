/** Which calls a member and a gateway schedule, and for how long those count as in progress. */
import {
  type CallHandler,
  EMPTY_METADATA,
  Status,
  type StreamedMessage,
  encodeUtf8,
  peerAt,
} from '@conclave/base';
import { RequestScheduler } from '@conclave/overload';
import {
  AuthService,
  EtcdError,
  KvService,
  LockService,
  QuotaPriority,
  QuotaService,
  RangeRequest,
} from '@conclave/wire';
import { ApiCluster, startCall } from '../../../libs/core/server/api/src/testing/api-cluster.js';
import { MemoryLinks } from './testing/memory-links.js';

const KEY = encodeUtf8('a');

describe.each(['member', 'gateway'])('at a %s', (server) => {
  let cluster: ApiCluster;
  let links: MemoryLinks;
  let handler: CallHandler;
  beforeEach(() => {
    cluster = new ApiCluster().settle();
    links = new MemoryLinks(
      cluster,
      cluster.members.map(({ peerUrl }) => peerUrl),
    );
    for (const member of cluster.members) links.link(member);
    links.allowStreaming();
    links.advance(200);
    handler =
      server === 'gateway' ? links.gateway.router : cluster.clientPort(cluster.currentLeader);
  });
  afterEach(() => jest.restoreAllMocks());

  test('a streamed response is not in progress while it waits for its reader', () => {
    cluster.ok(KvService.put, { key: KEY, value: new Uint8Array(1_000_000) });
    const submit = jest.spyOn(RequestScheduler.prototype, 'submit');
    const responses: StreamedMessage[] = [];
    const events = handler.open({
      headers: {
        method: KvService.range.path,
        metadata: EMPTY_METADATA,
        timeoutMs: null,
        peer: peerAt('client:1'),
      },
      send: () => true,
      end() {},
      endWithStreamed: (message) => void responses.push(message),
      pauseInput() {},
      resumeInput() {},
    });
    events.message(RangeRequest.encode(RangeRequest.create({ key: KEY, limit: 1 })));
    links.advance(400);
    const requests = submit.mock.calls.map(([request]) => request);
    expect(responses).toHaveLength(1);
    expect(new Set(requests.map(({ ticket }) => ticket))).toEqual(new Set([null]));
  });

  test('a write has the current priority of its key, and is not applied if it is rejected', () => {
    jest
      .spyOn(RequestScheduler.prototype, 'submit')
      .mockImplementation((request, runner, _timeoutMs, nowMs, priority) =>
        priority === 'normal' ? runner.reject(request) : runner.start(request, nowMs),
      );
    const put = (): unknown[] => {
      const call = startCall(handler, KvService.put, { key: KEY });
      const onArrival = call.ended?.message;
      links.advance(400);
      return [onArrival, cluster.ok(KvService.range, { key: KEY }).count];
    };
    expect(put()).toEqual([EtcdError.TOO_MANY_REQUESTS, 0]);
    cluster.ok(QuotaService.set, { prefix: KEY, priority: QuotaPriority.HIGH });
    links.advance(400);
    expect(put()).toEqual([undefined, 1]);
  });

  test('the transport is notified of a write of high priority', () => {
    cluster.ok(QuotaService.set, { prefix: KEY, priority: QuotaPriority.HIGH });
    links.advance(400);
    const { path: method, request } = KvService.put;
    const unary = handler.unary?.({
      method,
      metadata: EMPTY_METADATA,
      timeoutMs: null,
      peer: peerAt('client:1'),
    });
    const notifications = [encodeUtf8('b'), KEY].map((key) => {
      const responder = { onResponse() {}, onError() {}, onHighPriority: jest.fn() };
      unary?.handle(responder, 1, request.encode(request.create({ key })), null, null);
      return responder.onHighPriority.mock.calls.length;
    });
    expect(notifications).toEqual([0, 1]);
  });

  test('the transport is notified of a client that exceeds its share', () => {
    jest
      .spyOn(RequestScheduler.prototype, 'submit')
      .mockImplementation((request, runner) => runner.exceedsShare?.(request));
    const notifications = [KvService.put, KvService.range].map(({ path: method }) => {
      const onShareExceeded = jest.fn();
      const headers = { method, metadata: EMPTY_METADATA, timeoutMs: null, peer: peerAt('c:1') };
      const call = { headers, send: () => true, end() {}, pauseInput() {}, resumeInput() {} };
      // A put has its key in the same field.
      const request = RangeRequest.encode(RangeRequest.create({ key: KEY }));
      handler.open({ ...call, onShareExceeded }).message(request);
      links.advance(400);
      return onShareExceeded.mock.calls.length;
    });
    expect(notifications).toEqual([1, 1]);
  });

  test('a login is rejected with a status that clients retry', () => {
    jest
      .spyOn(RequestScheduler.prototype, 'submit')
      .mockImplementation((request, runner) => runner.reject(request));
    const call = startCall(handler, AuthService.authenticate, { name: 'a' });
    expect(call.ended).toEqual({
      code: Status.UNAVAILABLE,
      message: EtcdError.TOO_MANY_REQUESTS,
    });
  });

  test('a waiter acquires its lock while all queues reject', () => {
    const [holder, waiter] = [0, 1].map(() => {
      const call = startCall(handler, LockService.lock, { name: KEY });
      links.advance(400);
      return call;
    });
    jest
      .spyOn(RequestScheduler.prototype, 'submit')
      .mockImplementation((request, runner) => runner.reject(request));
    cluster.ok(LockService.unlock, { key: holder?.responses[0]?.key ?? KEY });
    links.advance(400);
    expect(waiter?.ended).toEqual({ code: Status.OK, message: '' });
  });
});

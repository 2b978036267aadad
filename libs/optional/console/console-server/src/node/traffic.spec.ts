import {
  type CallHandler,
  type ServerCall,
  type UnaryHandler,
  encodeUtf8,
  peerAt,
} from '@conclave/base';
import { KvService, PutRequest, TxnRequest } from '@conclave/wire';
import { TrafficCounter } from './traffic.js';

const PERIOD_MS = 5_000;
let nowMs = 0;
const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
/** Responds to each request with ten bytes. */
const handler: CallHandler = {
  open: (call) => ({
    message: () => void call.send(new Uint8Array(10)),
    halfClosed() {},
    cancelled() {},
    drained() {},
  }),
};

function sendCall(
  traffic: TrafficCounter,
  address: string,
  method: string,
  request: Uint8Array,
): void {
  const headers = { method, metadata: new Map(), timeoutMs: null, peer: peerAt(address) };
  const call = { headers, send: () => true, end() {}, pauseInput() {}, resumeInput() {} };
  traffic
    .counted(handler)
    .open(call as ServerCall)
    .message(request);
}

const put = (key: string): PutRequest => PutRequest.create({ key: encodeUtf8(key) });
const putBytes = (key: string): Uint8Array => PutRequest.encode(put(key));

beforeEach(() => {
  nowMs = 1_000;
});

test('reports rates per second by host, gateway and prefix', () => {
  const traffic = new TrafficCounter(clock, 2, true);
  for (let i = 0; i < 10; i++) {
    // Each connection from the host has a different port.
    sendCall(traffic, `10.0.0.1:${40_000 + i}`, KvService.put.path, putBytes(`app/a/${i}`));
  }
  const requestPut = put('app/b/x');
  const txn = TxnRequest.create({ success: [{ request: { $case: 'requestPut', requestPut } }] });
  sendCall(traffic, 'gateway g1 10.0.0.2:1', KvService.txn.path, TxnRequest.encode(txn));
  sendCall(traffic, 'member 8e 10.0.0.3:1', KvService.put.path, putBytes('app/a/1'));
  sendCall(traffic, 'edge', KvService.put.path, putBytes('app/a/1'));
  nowMs += PERIOD_MS;
  expect(traffic.clients(5)).toEqual([
    { client: '10.0.0.1', calls: 2, requestBytes: 18, answerBytes: 20 },
    { client: 'gateway g1', calls: 0.2, requestBytes: expect.any(Number), answerBytes: 2 },
  ]);
  expect(traffic.prefixes(5)).toEqual([
    { prefix: 'app/a/', reads: 0, writes: 2 },
    { prefix: 'app/b/', reads: 0, writes: 0.2 },
  ]);
  expect(traffic.clients(1)).toHaveLength(1);
  nowMs += 2 * PERIOD_MS;
  expect([traffic.clients(5), traffic.prefixes(5)]).toEqual([[], []]);
});

test('counts a transaction with 20,000 operations without decoding it', () => {
  const traffic = new TrafficCounter(clock, 2, true);
  const success = Array(20_000).fill({ request: { $case: 'requestPut', requestPut: put('a/b') } });
  const body = TxnRequest.encode(TxnRequest.create({ success }));
  sendCall(traffic, '10.0.0.1:1', KvService.txn.path, body);
  nowMs += PERIOD_MS;
  expect([traffic.clients(5).length, traffic.prefixes(5)]).toEqual([1, []]);
});

test('includes the current period, with the same weight as the last one', () => {
  const traffic = new TrafficCounter(clock, 2, true);
  for (let i = 0; i < 10; i++)
    sendCall(traffic, '10.0.0.1:1', KvService.put.path, putBytes('app/a/1'));
  nowMs += PERIOD_MS;
  for (let i = 0; i < 20; i++)
    sendCall(traffic, '10.0.0.1:1', KvService.put.path, putBytes('app/a/1'));
  nowMs += 1_000;
  expect(traffic.clients(5)).toEqual([expect.objectContaining({ client: '10.0.0.1', calls: 5 })]);
  expect(traffic.prefixes(5)).toEqual([{ prefix: 'app/a/', reads: 0, writes: 5 }]);
});

test('passes on malformed requests, and sums the names over the limit', () => {
  const traffic = new TrafficCounter(clock, 2, true);
  sendCall(traffic, '10.0.0.1:1', KvService.put.path, Uint8Array.of(0xff));
  expect(traffic.clients(5)).toHaveLength(1);
  for (let i = 0; i < 3_000; i++) {
    sendCall(traffic, `host-${i}:1`, KvService.put.path, putBytes(`app/${i}/x`));
  }
  expect(traffic.clients(10_000)).toHaveLength(1_001);
  expect(traffic.clients(1)).toEqual([expect.objectContaining({ client: '(others)' })]);
  expect(traffic.prefixes(10_000)).toHaveLength(1_001);
});

test('without the flag, counts from the first read until a minute after the last', () => {
  const traffic = new TrafficCounter(clock, 2, false);
  const isCounted = (): boolean => {
    sendCall(traffic, '10.0.0.1:1', KvService.put.path, putBytes('app/a/1'));
    nowMs += PERIOD_MS;
    return traffic.clients(5).length === 1;
  };
  expect(isCounted()).toBe(false);
  expect(traffic.markRead()).toBe(0);
  expect(isCounted()).toBe(true);
  nowMs += 45_000;
  expect(traffic.markRead()).toBe(50_000);
  nowMs += 50_000;
  expect(isCounted()).toBe(true);
  nowMs += 10_000;
  // The first call after that minute stops the counting.
  isCounted();
  expect(isCounted()).toBe(false);
  expect(traffic.markRead()).toBe(0);
});

test('counts unary calls on the unary interface, but only while the statistics are read', () => {
  const traffic = new TrafficCounter(clock, 1, false);
  const inner: UnaryHandler = {
    handle(responder, callId, message) {
      const call = { callId, requestBytes: message.length, isFinished: true, cancel() {} };
      responder.onResponse(call, new Uint8Array(10));
      return call;
    },
    flush() {},
  };
  const headers = { method: KvService.put.path, metadata: new Map(), timeoutMs: null };
  const counted = traffic.counted({ ...handler, unary: () => inner });
  const unary = counted.unary?.({ ...headers, peer: peerAt('10.0.0.1:5') });
  const send = (request: Uint8Array): void => {
    unary?.handle({ onResponse() {}, onError() {} }, 1, request, null, null);
    unary?.flush();
  };
  const requests = [putBytes('app/a'), putBytes(`app/${'long'.repeat(50)}`)];
  send(putBytes('before/a'));
  traffic.markRead();
  requests.forEach(send);
  const requestBytes = requests.reduce((sum, { length }) => sum + length, 0);
  expect(traffic.clients(9)).toEqual([
    { client: '10.0.0.1', calls: 2, requestBytes, answerBytes: 20 },
  ]);
  expect(traffic.prefixes(9)).toEqual([{ prefix: 'app/', reads: 0, writes: 2 }]);
});

test('does not retain a very long path segment', () => {
  const traffic = new TrafficCounter(clock, 2, true);
  sendCall(traffic, '10.0.0.1:1', KvService.put.path, putBytes(`app/${'x'.repeat(9_999)}/1`));
  expect(traffic.prefixes(5).map(({ prefix }) => prefix)).toEqual(['app/']);
});

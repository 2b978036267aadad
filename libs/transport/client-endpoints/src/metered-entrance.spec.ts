/** Calls that come whole: counted, logged and stripped of our own names as those that are opened. */
import {
  type UnaryServerCall,
  type UnaryResponder,
  type CallHandler,
  type RequestHeaders,
  NO_PROBE,
  peerAt,
  type ServerCall,
  SessionMetadata,
  Status,
  type Tracer,
} from '@conclave/base';
import { KvService } from '@conclave/wire';
import { etcdServices } from './etcd-services.js';

const [OK, FAILS, HANGS] = [Uint8Array.of(1), Uint8Array.of(2), Uint8Array.of(3)];

/** Answers alike whichever way it is asked. */
class Both implements CallHandler {
  head: RequestHeaders | null = null;
  cancelled = 0;

  open(call: ServerCall) {
    return {
      message: (bytes: Uint8Array) => {
        if (bytes === OK) call.send(bytes);
        if (bytes === OK) call.end(Status.OK, '');
        if (bytes === FAILS) call.end(Status.NOT_FOUND, 'no');
      },
      halfClosed: () => undefined,
      cancelled: () => void this.cancelled++,
      drained: () => undefined,
    };
  }

  unary(head: RequestHeaders) {
    this.head = head;
    return {
      handle: (asker: UnaryResponder, callId: number, bytes: Uint8Array): UnaryServerCall => {
        const cancel = (): void => void this.cancelled++;
        const asked = { callId, requestBytes: bytes.length, isFinished: false, cancel };
        if (bytes === OK) asker.onResponse(asked, bytes);
        if (bytes === FAILS) asker.onError(asked, Status.NOT_FOUND, 'no');
        return asked;
      },
      flush: () => undefined,
    };
  }
}

function headWith(...metadata: [string, string][]): RequestHeaders {
  const { path: method } = KvService.put;
  return { method, metadata: new Map(metadata), timeoutMs: null, peer: peerAt('10.0.0.1:5') };
}

function doorTo(handler: CallHandler, lines: string[] = [], tracer: Tracer | null = null) {
  let nowMs = 0;
  const say = (...words: unknown[]): void => void lines.push(JSON.stringify(words));
  const meter = {
    probe: { ...NO_PROBE, count: say, observe: say, log: say },
    extensive: true,
    slowMs: 5,
    nowMs: () => (nowMs += 10),
  };
  const door = etcdServices(handler, handler, meter, tracer).get(KvService.put.service);
  lines.length = 0;
  return door as CallHandler;
}

test.each([
  ['is answered', OK],
  ['fails', FAILS],
  ['is given up', HANGS],
])('one that %s leaves the same figures and lines both ways', (_what, bytes) => {
  const head = headWith(['client-api-version', '3.8.0']);
  const [opened, whole]: [string[], string[]] = [[], []];
  const handler = new Both();
  const idle = { send: () => true, pauseInput: () => undefined, resumeInput: () => undefined };
  const events = doorTo(handler, opened).open({ headers: head, ...idle, end: () => undefined });
  events.message(bytes);
  if (bytes === HANGS) events.cancelled();
  const told: string[] = [];
  const asker: UnaryResponder = {
    onResponse: ({ callId: callId }, answer) => void told.push(`${callId} ${answer.join()}`),
    onError: ({ callId: callId }, code, text) => void told.push(`${callId} ${code} ${text}`),
  };
  const asked = doorTo(handler, whole).unary?.(head)?.handle(asker, 7, bytes, null, null);
  if (bytes === HANGS) asked?.cancel();
  expect(whole.toSorted()).toEqual(opened.toSorted());
  expect(whole.length).toBeGreaterThan(5);
  expect(told).toEqual(bytes === HANGS ? [] : [bytes === OK ? '7 1' : '7 5 no']);
  expect([handler.cancelled, asked?.isFinished]).toEqual([bytes === HANGS ? 2 : 0, true]);
});

test('a client cannot speak in the session of another, and where calls are traced they are opened', () => {
  const handler = new Both();
  doorTo(handler).unary?.(headWith([SessionMetadata.SESSION, '0123456789abcdef'], ['a', 'b']));
  expect([...(handler.head?.metadata ?? [])]).toEqual([['a', 'b']]);
  const tracer = { call: () => null, resume: () => null };
  expect(doorTo(handler, [], tracer).unary?.(headWith())).toBeNull();
});

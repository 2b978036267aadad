import { Status, StreamedMessage, type UnaryHandler } from '@conclave/base';
import { Frame } from '../http2/frames.js';
import { HELLO, Wire, call, frame, requestTo, uint32 } from '../testing/wire.js';

function setUp(length: number) {
  const source = { consumed: jest.fn(), cancel: jest.fn() };
  const message = new StreamedMessage(length, source);
  const handler: UnaryHandler = {
    handle(responder, callId) {
      const started = { callId, requestBytes: 0, isFinished: true, cancel() {} };
      responder.onResponse(started, message);
      return started;
    },
    flush() {},
  };
  const wire = new Wire({}, undefined, () => handler).feed(HELLO, call(1, '', requestTo('Unary')));
  expect(wire.transcript()).toEqual(['ACK', 'DATA 1 5']);
  const push = (bytes: number): string[] => {
    message.push(new Uint8Array(bytes));
    return wire.flush().transcript();
  };
  return { wire, message, source, push };
}

test('writes chunks as they are produced, and the trailers after the last', () => {
  const { wire, push } = setUp(300);
  expect(push(100)).toEqual(['DATA 1 100']);
  expect(push(200)).toEqual(['DATA 1 200', 'END 1 0']);
  expect(wire.connection.callCount).toBe(0);
});

test('a failure ends the call with its status, even if the window is closed', () => {
  const { wire, message, push } = setUp(1_000_000);
  push(100_000);
  expect(wire.connection.queuedBytes).toBe(100_005 - 65_535);
  message.fail(Status.UNAVAILABLE, 'evicted');
  expect(wire.flush().transcript()).toEqual(['END 1 14']);
  expect(wire.connection.queuedBytes).toBe(0);
});

test('a reset stops the source', () => {
  const { wire, source, push } = setUp(1_000_000);
  push(100_000);
  wire.feed(frame(Frame.RST_STREAM, 0, 1, uint32(8)));
  expect(source.cancel).toHaveBeenCalledTimes(1);
  expect(wire.connection.queuedBytes).toBe(0);
});

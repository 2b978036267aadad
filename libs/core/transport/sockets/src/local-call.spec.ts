import { type ChunkedMessage, type ServerCall, Status, peerAt } from '@conclave/base';
import { LocalCall } from './local-call.js';

const HEADERS = { method: '/test', metadata: new Map(), timeoutMs: null, peer: peerAt('test') };
const BYTES = Uint8Array.of(1);

function start(onOpen = (_call: ServerCall): void => {}) {
  const receiver = { send: jest.fn(() => false), end: jest.fn() };
  const events = { message: jest.fn(), halfClosed() {}, cancelled: jest.fn(), drained() {} };
  const call = new LocalCall(HEADERS, receiver);
  const open = (opened: ServerCall) => {
    onOpen(opened);
    return events;
  };
  call.start({ open }, BYTES);
  return { call, receiver, events };
}

test('an open call passes on messages and backpressure, and a canceled call does not', () => {
  const { call, receiver, events } = start();
  expect(events.message).toHaveBeenCalledWith(BYTES);
  expect(call.send(BYTES)).toBe(false);
  call.cancel();
  call.cancel();
  expect(call.send(BYTES)).toBe(true);
  call.end(Status.OK, '');
  expect(events.cancelled).toHaveBeenCalledTimes(1);
  expect(receiver.send).toHaveBeenCalledTimes(1);
  expect(receiver.end).not.toHaveBeenCalled();
});

test.each(['inside open', 'later'])(
  'a handler that ends the call %s is not called again',
  (when) => {
    const end = (call: ServerCall): void => call.end(Status.UNAVAILABLE, 'stopped');
    const { call, receiver, events } = start(when === 'later' ? undefined : end);
    end(call);
    expect(call.events).toBeNull();
    call.cancel();
    expect(receiver.end.mock.calls).toEqual([[Status.UNAVAILABLE, 'stopped']]);
    expect(events.message).toHaveBeenCalledTimes(when === 'later' ? 1 : 0);
    expect(events.cancelled).not.toHaveBeenCalled();
  },
);

test('chunked messages are offered only to a receiver that supports them', () => {
  const { call, receiver } = start();
  expect(call.sendChunked).toBeUndefined();
  const chunked = new LocalCall(HEADERS, { ...receiver, sendChunked: () => false });
  expect(chunked.sendChunked?.({} as ChunkedMessage)).toBe(false);
});

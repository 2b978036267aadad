/** What a connection does for the overload control. */
import type { CallHandler } from '@conclave/base';
import { RENEWAL_METHOD } from '@conclave/overload';
import { ErrorCode, Frame, Setting } from '../http2/frames.js';
import { HELLO, Wire, call, frame, requestTo, setting, uint32 } from '../testing/wire.js';

const ends = (wire: Wire): string[] =>
  wire.transcript().filter((line) => !/^(DATA|ACK)/.test(line));
const reset = (id: number): Buffer => frame(Frame.RST_STREAM, 0, id, uint32(ErrorCode.CANCEL));

test('late input starts no call that it cancels, and all others, wherever it is split', () => {
  // A payload that looks like a reset must not count as one.
  const first = call(1, reset(5).toString('latin1').repeat(3));
  const input = Buffer.concat([first, call(3, 'b'), call(5, 'c'), reset(3)]);
  const started = Array.from({ length: first.length }, (_, at) => {
    const wire = new Wire().feed(HELLO);
    wire.connection.process(input.subarray(0, at), true);
    wire.connection.process(input.subarray(at), true);
    expect(ends(wire.flush())).toEqual(['END 1 0', 'END 5 0']);
    return wire.calls.length;
  });
  // A read that starts inside one of the two frame headers is not searched.
  expect(started.filter((calls) => calls !== 2)).toHaveLength(2 * 8);
});

/** Returns the stream limits that the server has announced since the last call. */
const limits = (wire: Wire): Buffer[] =>
  wire
    .flush()
    .frames()
    .filter(({ type }) => type === Frame.SETTINGS)
    .map(({ payload }) => payload);
const limit = (streams: number): Buffer => setting(Setting.MAX_CONCURRENT_STREAMS, streams);

/** Returns a connection whose stream 1 is open for renewals. */
function renewing(unary?: CallHandler['unary']): Wire {
  const wire = new Wire({ concurrentStreamsMax: 77 }, undefined, unary).feed(HELLO);
  wire.services.push(RENEWAL_METHOD.split('/')[1] ?? '');
  const fields = requestTo('Hang').map(([name, value]): [string, string] => [
    name,
    name === ':path' ? RENEWAL_METHOD : value,
  ]);
  wire.feed(call(1, 'renew', fields)).transcript();
  return wire;
}

test('a suspension lowers the announced stream limit, but refuses no call that was already sent', () => {
  const wire = renewing();
  wire.connection.setSuspended(true);
  expect(limits(wire)).toEqual([limit(1)]);
  expect(ends(wire.feed(call(3, 'a'), call(5, 'b')))).toEqual(['END 3 0', 'END 5 0']);
  wire.connection.setSuspended(false);
  expect(limits(wire)).toEqual([limit(77)]);
});

test('a connection is suspended only while it has a stream for renewals', () => {
  expect(new Wire().feed(HELLO, call(1, 'a', requestTo('Hang'))).connection.isSuspendable).toBe(
    false,
  );
  const wire = renewing();
  expect(wire.connection.isSuspendable).toBe(true);
  wire.connection.setSuspended(true);
  expect(limits(wire.feed(reset(1)))).toEqual([limit(1), limit(77)]);
  expect(wire.connection.isSuspendable).toBe(false);
});

test('a write of high priority ends the suspension of its connection, and prevents further ones', () => {
  const wire = renewing(({ method }) =>
    method === RENEWAL_METHOD
      ? null
      : {
          flush() {},
          handle(responder, callId) {
            responder.onHighPriority?.();
            return { callId, requestBytes: 0, isFinished: false, cancel() {} };
          },
        },
  );
  wire.connection.setSuspended(true);
  expect(limits(wire.feed(call(3, 'a')))).toEqual([limit(1), limit(77)]);
  expect(wire.connection.isSuspendable).toBe(false);
});

test('one read processes a bounded number of frames, and the next continues', () => {
  const wire = new Wire().feed(HELLO);
  const input = Buffer.concat(Array.from({ length: 300 }, (_, i) => call(2 * i + 1, 'a')));
  const bytes = wire.connection.process(input, false);
  expect(wire.calls).toHaveLength(256);
  expect(wire.connection.process(input.subarray(bytes), false)).toBe(input.length - bytes);
  expect(wire.calls).toHaveLength(300);
});

test.each([
  [50, 'on time', true],
  [50, 'late', false],
  [50, 'suspended', false],
  [2_000, 'suspended', true],
])('%i cancellations close a connection that is %s: %s', (count, state, isClosed) => {
  const wire = new Wire({ resetBurst: 5, resetsPerSecond: 1 }).feed(HELLO);
  if (state === 'suspended') wire.connection.setSuspended(true);
  for (let id = 1; id < 2 * count; id += 2)
    wire.connection.process(
      Buffer.concat([call(id, 'a', requestTo('Hang')), reset(id)]),
      state === 'late',
    );
  expect(wire.flush().transcript().join().includes('too_many_resets')).toBe(isClosed);
});

/** What a connection does for `InputPacer`. */
import { type CallHandler, Status } from '@conclave/base';
import { ErrorCode, Frame, Setting } from '../http2/frames.js';
import { HTTP_SERVICE } from '../messages/metadata.js';
import { HELLO, Wire, call, frame, requestTo, setting, uint32 } from '../testing/wire.js';

const ends = (wire: Wire): string[] =>
  wire.transcript().filter((line) => !/^(DATA|ACK)/.test(line));
const reset = (id: number): Buffer => frame(Frame.RST_STREAM, 0, id, uint32(ErrorCode.CANCEL));

test('late input starts no call that it cancels, and all others, wherever it is split', () => {
  // A payload that looks like a reset must not count as one.
  const first = call(1, reset(5).toString('latin1').repeat(3));
  const input = Buffer.concat([first, call(3, 'b'), call(5, 'c'), reset(3)]);
  const started = Array.from({ length: first.length }, (_, at) => {
    const wire = Object.assign(new Wire().feed(HELLO), { isLate: true });
    wire.feed(input.subarray(0, at)).feed(input.subarray(at));
    expect(ends(wire)).toEqual(['END 1 0', 'END 5 0']);
    return wire.calls.length;
  });
  // A read that starts inside one of the two frame headers is not searched.
  expect(started.filter((calls) => calls !== 2)).toHaveLength(2 * 8);
});

test('a suspension lowers the announced stream limit, but refuses no call that was already sent', () => {
  const wire = new Wire({ concurrentStreamsMax: 77 }).feed(HELLO);
  wire.transcript();
  const announced = (count: number): Buffer[] => {
    wire.connection.allowStreams(count);
    return wire
      .flush()
      .frames()
      .map(({ payload }) => payload);
  };
  expect(announced(0)).toEqual([setting(Setting.MAX_CONCURRENT_STREAMS, 1)]);
  expect(ends(wire.feed(call(1, 'a'), call(3, 'b')))).toEqual(['END 1 0', 'END 3 0']);
  expect([announced(20), announced(30)]).toEqual([
    [setting(Setting.MAX_CONCURRENT_STREAMS, 20)],
    [],
  ]);
  expect(announced(Infinity)).toEqual([setting(Setting.MAX_CONCURRENT_STREAMS, 77)]);
});

test('only the message of an overload throttles, and each call has its own timeout and metadata', () => {
  const unary: CallHandler['unary'] = ({ metadata }) => ({
    flush() {},
    handle(responder, callId) {
      const ended = { callId, requestBytes: 0, isFinished: true, cancel() {} };
      responder.onError(ended, Status.RESOURCE_EXHAUSTED, metadata.get('error') ?? '');
      return ended;
    },
  });
  const wire = new Wire({ overloadMessage: 'busy' }, undefined, unary).feed(HELLO);
  const calls = [
    ['busy', '1S'],
    ['busy', '2S'],
    ['busy', 'soon'],
    ['quota', '3S'],
  ] as const;
  for (const [i, [error, timeout]] of calls.entries())
    wire.feed(
      call(
        2 * i + 1,
        'a',
        requestTo('Unary', [
          ['error', error],
          ['grpc-timeout', timeout],
        ]),
      ),
    );
  expect(wire.throttles).toEqual([1_000, 2_000]);
  expect(ends(wire)).toEqual(['END 1 8', 'END 3 8', 'END 5 13', 'END 7 8']);
});

test('a client with a lease is suspended only while it has a stream for renewals', () => {
  const renewal = { service: 'test.Echo', path: '/test.Echo/Hang' };
  const wire = new Wire({ concurrentStreamsMax: 77, renewal }).feed(HELLO);
  wire.transcript();
  const limitsAfter = (input: Buffer): number[] => {
    wire.feed(input).connection.allowStreams(0);
    const settings = wire
      .flush()
      .frames()
      .filter(({ type }) => type === Frame.SETTINGS);
    return settings.map(({ payload }) => payload.readUInt32BE(2));
  };
  expect(limitsAfter(call(1, 'grant'))).toEqual([]);
  expect(limitsAfter(call(3, 'renew', requestTo('Hang')))).toEqual([1]);
  expect(limitsAfter(reset(3))).toEqual([77]);
});

test('a write of high priority ends the suspension of its connection, and prevents further ones', () => {
  const unary: CallHandler['unary'] = () => ({
    flush() {},
    handle(responder, callId) {
      responder.onHighPriority?.();
      return { callId, requestBytes: 0, isFinished: false, cancel() {} };
    },
  });
  const wire = new Wire({ concurrentStreamsMax: 77 }, undefined, unary).feed(HELLO);
  wire.transcript();
  wire.connection.allowStreams(0);
  wire.feed(call(1, 'a')).connection.allowStreams(0);
  const settings = wire
    .flush()
    .frames()
    .filter(({ type }) => type === Frame.SETTINGS);
  expect(settings.map(({ payload }) => payload.readUInt32BE(2))).toEqual([1, 77]);
});

test('a client of the HTTP APIs is not suspended', () => {
  const wire = new Wire().feed(HELLO);
  wire.services.push(HTTP_SERVICE);
  wire
    .feed(
      call(
        1,
        'a',
        requestTo('Hang').filter(([name]) => name !== 'content-type'),
      ),
    )
    .frames();
  wire.connection.allowStreams(0);
  expect(wire.flush().frames()).toEqual([]);
});

test.each([
  [50, 'on time', true],
  [50, 'late', false],
  [50, 'suspended', false],
  [2_000, 'suspended', true],
])('%i cancellations close a connection that is %s: %s', (count, state, isClosed) => {
  const wire = new Wire({ resetBurst: 5, resetsPerSecond: 1 }).feed(HELLO);
  wire.isLate = state === 'late';
  if (state === 'suspended') wire.connection.allowStreams(0);
  for (let id = 1; id < 2 * count; id += 2)
    wire.feed(Buffer.concat([call(id, 'a', requestTo('Hang')), reset(id)]));
  expect(wire.transcript().join().includes('too_many_resets')).toBe(isClosed);
});

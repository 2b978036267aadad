/** Tests that the unary path is indistinguishable from an opened call for the client. */
import {
  type UnaryServerCall,
  type UnaryResponder,
  Status,
  type UnaryHandler,
} from '@conclave/base';
import { Flag, Frame, Setting } from '../http2/frames.js';
import { type FuzzRandom, seeded } from '../testing/fuzz.js';
import {
  call,
  data,
  type Fields,
  frame,
  headers,
  HELLO,
  message,
  requestTo,
  setting,
  uint32,
  Wire,
  createSharedBuffers,
} from '../testing/wire.js';

interface RecordedUnaryCall extends UnaryServerCall {
  readonly text: string;
  readonly timeoutMs: number | null;
  isCancelled: boolean;
  respond(text: string): void;
}

/** Implements the methods of `test.Echo` as unary handlers. */
class UnaryHandlerCache {
  readonly calls: RecordedUnaryCall[] = [];
  flushes = 0;

  readonly of = ({ method }: { readonly method: string }): UnaryHandler | null => {
    const name = method.slice('/test.Echo/'.length);
    if (!['Unary', 'Fail', 'Hang'].includes(name)) return null;
    return {
      handle: (responder, callId, bytes, timeoutMs) =>
        this.#handle(name, responder, callId, bytes, timeoutMs),
      flush: () => void this.flushes++,
    };
  };

  #handle(
    name: string,
    responder: UnaryResponder,
    callId: number,
    bytes: Uint8Array,
    timeoutMs: number | null,
  ): UnaryServerCall {
    const text = Buffer.from(bytes).toString('latin1');
    const calls: RecordedUnaryCall = {
      callId,
      text,
      timeoutMs,
      requestBytes: bytes.length,
      isFinished: false,
      isCancelled: false,
      cancel: () => void (calls.isCancelled = true),
      respond: (respond) => responder.onResponse(calls, Buffer.from(respond, 'latin1')),
    };
    this.calls.push(calls);
    if (name === 'Unary') responder.onResponse(calls, bytes);
    if (name === 'Fail') responder.onError(calls, Status.FAILED_PRECONDITION, text);
    return calls;
  }
}

/** Most clients send their remaining time, which differs for every call. */
function deadlineOf(random: FuzzRandom): Fields {
  const us = [0, 1 + random.below(30_000), 1_000_000 + random.below(1_000)][random.below(4)];
  return us === undefined ? [] : [['grpc-timeout', `${us}u`]];
}

/** Builds a random sequence of valid and invalid frames, with repeated headers. */
function conversation(random: FuzzRandom): Buffer {
  const parts: Buffer[] = [HELLO];
  if (random.below(2) === 0) {
    parts.push(frame(4, 0, 0, setting(Setting.INITIAL_WINDOW_SIZE, random.below(60))));
  }
  let id = 1;
  for (let n = 3 + random.below(12); n > 0; n--) {
    const method = ['Unary', 'Unary', 'Unary', 'Fail', 'Hang', 'Bidi'][random.below(6)] as string;
    const size = [3, 3, 30, 30, 300, 20_000][random.below(6)] as number;
    const text = 'a'.repeat(size);
    const fields = requestTo(method, deadlineOf(random));
    const earlier = 1 + 2 * random.below(id);
    switch (random.below(10)) {
      case 0:
        parts.push(frame(Frame.WINDOW_UPDATE, 0, random.below(2) * earlier, uint32(1 + size)));
        break;
      case 1:
        parts.push(frame(Frame.RST_STREAM, 0, Math.min(earlier, id), uint32(8)));
        break;
      case 2:
        parts.push(headers(id, fields), data(id, message(text).subarray(0, 7)));
        parts.push(data(id, message(text).subarray(7), Flag.END_STREAM));
        id += 2;
        break;
      case 3:
        parts.push(headers(id, fields), call(id + 2, text, fields));
        id += 4;
        break;
      default:
        parts.push(call(id, text, fields));
        id += 2;
    }
  }
  return Buffer.concat(parts);
}

test('writes the same bytes for the unary path as for opened calls', () => {
  const random = seeded();
  const buffers = createSharedBuffers();
  let calls = 0;
  for (let round = 0; round < 1_000; round++) {
    const handlers = new UnaryHandlerCache();
    const wires = [new Wire({}, buffers, handlers.of), new Wire({}, buffers)];
    const compare = (): void => {
      const [direct, opened] = wires.map((wire) => wire.flush().bytes().toString('hex'));
      if (direct !== opened) throw new Error(`round ${round}: ${direct} is not ${opened}`);
    };
    const bytes = conversation(random);
    const cut = random.below(2) === 0 ? bytes.length : 1 + random.below(500);
    for (let at = 0; at < bytes.length; at += cut) {
      for (const wire of wires) wire.feed(bytes.subarray(at, at + cut));
      compare();
      for (const wire of wires) {
        wire.nowMs += 4;
        wire.deadlines.expire();
      }
      compare();
    }
    expect(wires[0]?.connection.callCount).toBe(wires[1]?.connection.callCount);
    for (const { connection } of wires) connection.endCalls('over');
    compare();
    for (const { connection } of wires) connection.destroy();
    expect(wires.map(({ connection }) => connection.queuedBytes)).toEqual([0, 0]);
    calls += handlers.calls.length;
  }
  expect(calls).toBeGreaterThan(500);
});

describe('a unary handler', () => {
  const HANG = requestTo('Hang');
  let unaryHandler = new UnaryHandlerCache();
  let wire = new Wire();
  beforeEach(() => {
    unaryHandler = new UnaryHandlerCache();
    wire = new Wire({}, createSharedBuffers(), unaryHandler.of);
    wire.feed(HELLO).bytes();
  });

  test('is flushed once per socket read', () => {
    wire.feed(call(3, 'a', HANG), call(5, 'b', HANG), call(7, 'c', HANG).subarray(0, 30));
    expect(unaryHandler.calls.map(({ text }) => text)).toEqual(['a', 'b']);
    expect(unaryHandler.flushes).toBe(1);
  });

  test('is cancelled by a reset or disconnect, and its late response is discarded', () => {
    wire.feed(call(3, 'a', HANG), call(5, 'b', HANG), call(7, 'c', HANG));
    const [a, b, c] = unaryHandler.calls as [
      RecordedUnaryCall,
      RecordedUnaryCall,
      RecordedUnaryCall,
    ];
    b.respond('yes');
    wire.feed(frame(Frame.RST_STREAM, 0, 3, uint32(8)));
    a.respond('late');
    expect(wire.flush().transcript()).toEqual(['DATA 5 8', 'END 5 0']);
    wire.connection.destroy();
    expect([a, b, c].map(({ isCancelled }) => isCancelled)).toEqual([true, false, true]);
  });

  test('receives the timeout and is cancelled when it expires', () => {
    const [first, soon, late] = ['999999u', '20m', '30m'].map((left) =>
      requestTo('Hang', [['grpc-timeout', left]]),
    ) as [Fields, Fields, Fields];
    wire.feed(call(3, 'first', first), call(5, 'a', soon), call(7, 'b', late)).bytes();
    const [one, a, b] = unaryHandler.calls as [
      RecordedUnaryCall,
      RecordedUnaryCall,
      RecordedUnaryCall,
    ];
    expect([one.timeoutMs, a.timeoutMs, b.timeoutMs]).toEqual([999.999, 20, 30]);
    a.respond('in time');
    wire.flush().bytes();
    wire.nowMs = 50;
    wire.deadlines.expire();
    expect(wire.flush().transcript()).toEqual(['END 7 4']);
    expect([a.isCancelled, b.isCancelled]).toEqual([false, true]);
    b.respond('late');
    expect(wire.flush().transcript()).toEqual([]);
    expect(
      wire.feed(call(9, 'c', requestTo('Hang', [['grpc-timeout', '0m']]))).transcript(),
    ).toEqual(['END 9 4']);
    expect(unaryHandler.calls).toHaveLength(3);
  });

  test('has its response sent only as the stream window allows', () => {
    const none = frame(4, 0, 0, setting(Setting.INITIAL_WINDOW_SIZE, 0));
    wire.feed(none, call(3, 'a', HANG)).bytes();
    unaryHandler.calls[0]?.respond('12345');
    expect(wire.flush().transcript()).toEqual([]);
    expect(wire.feed(frame(Frame.WINDOW_UPDATE, 0, 3, uint32(9))).transcript()).toEqual([
      'DATA 3 9',
    ]);
    const rest = wire.feed(frame(Frame.WINDOW_UPDATE, 0, 3, uint32(9))).transcript();
    expect(rest).toEqual(['DATA 3 1', 'END 3 0']);
  });
});

/** Calls that come whole may go another way to their handler; their client must not see which. */
import {
  type UnaryServerCall,
  type UnaryResponder,
  Status,
  type UnaryHandler,
} from '@conclave/base';
import { Flag, Frame, Setting } from '../http2/frames.js';
import { type Chance, seeded } from '../testing/fuzz.js';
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
  wireRoom,
} from '../testing/wire.js';

interface Asked extends UnaryServerCall {
  readonly text: string;
  readonly timeoutMs: number | null;
  isCancelled: boolean;
  answer(text: string): void;
}

/** Does what the methods of `test.Echo` do that are opened. */
class Entrances {
  readonly asked: Asked[] = [];
  goes = 0;

  readonly of = ({ method }: { readonly method: string }): UnaryHandler | null => {
    const name = method.slice('/test.Echo/'.length);
    if (!['Unary', 'Fail', 'Hang'].includes(name)) return null;
    return {
      handle: (asker, ticket, bytes, timeoutMs) => this.#ask(name, asker, ticket, bytes, timeoutMs),
      flush: () => void this.goes++,
    };
  };

  #ask(
    name: string,
    asker: UnaryResponder,
    ticket: number,
    bytes: Uint8Array,
    timeoutMs: number | null,
  ): UnaryServerCall {
    const text = Buffer.from(bytes).toString('latin1');
    const asked: Asked = {
      callId: ticket,
      text,
      timeoutMs,
      requestBytes: bytes.length,
      isFinished: false,
      isCancelled: false,
      cancel: () => void (asked.isCancelled = true),
      answer: (answer) => asker.onResponse(asked, Buffer.from(answer, 'latin1')),
    };
    this.asked.push(asked);
    if (name === 'Unary') asker.onResponse(asked, bytes);
    if (name === 'Fail') asker.onError(asked, Status.FAILED_PRECONDITION, text);
    return asked;
  }
}

/** Most clients tell what is left of their time, which is never the same twice. */
function deadlineOf(chance: Chance): Fields {
  const us = [0, 1 + chance.below(30_000), 1_000_000 + chance.below(1_000)][chance.below(4)];
  return us === undefined ? [] : [['grpc-timeout', `${us}u`]];
}

/** What clients send in any order, right and wrong; the same heads come again and again. */
function conversation(chance: Chance): Buffer {
  const parts: Buffer[] = [HELLO];
  if (chance.below(2) === 0) {
    parts.push(frame(4, 0, 0, setting(Setting.INITIAL_WINDOW_SIZE, chance.below(60))));
  }
  let id = 1;
  for (let n = 3 + chance.below(12); n > 0; n--) {
    const method = ['Unary', 'Unary', 'Unary', 'Fail', 'Hang', 'Bidi'][chance.below(6)] as string;
    const size = [3, 3, 30, 30, 300, 20_000][chance.below(6)] as number;
    const text = 'a'.repeat(size);
    const head = requestTo(method, deadlineOf(chance));
    const earlier = 1 + 2 * chance.below(id);
    switch (chance.below(10)) {
      case 0:
        parts.push(frame(Frame.WINDOW_UPDATE, 0, chance.below(2) * earlier, uint32(1 + size)));
        break;
      case 1:
        parts.push(frame(Frame.RST_STREAM, 0, Math.min(earlier, id), uint32(8)));
        break;
      case 2:
        parts.push(headers(id, head), data(id, message(text).subarray(0, 7)));
        parts.push(data(id, message(text).subarray(7), Flag.END_STREAM));
        id += 2;
        break;
      case 3:
        parts.push(headers(id, head), call(id + 2, text, head));
        id += 4;
        break;
      default:
        parts.push(call(id, text, head));
        id += 2;
    }
  }
  return Buffer.concat(parts);
}

test('a client gets the same bytes whichever way its calls go', () => {
  const chance = seeded();
  const room = wireRoom();
  let asked = 0;
  for (let round = 0; round < 1_000; round++) {
    const entrances = new Entrances();
    const wires = [new Wire({}, room, entrances.of), new Wire({}, room)];
    const compare = (): void => {
      const [whole, opened] = wires.map((wire) => wire.flush().bytes().toString('hex'));
      if (whole !== opened) throw new Error(`round ${round}: ${whole} is not ${opened}`);
    };
    const bytes = conversation(chance);
    const cut = chance.below(2) === 0 ? bytes.length : 1 + chance.below(500);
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
    asked += entrances.asked.length;
  }
  expect(asked).toBeGreaterThan(500);
});

describe('an entrance', () => {
  const HANG = requestTo('Hang');
  let entrance = new Entrances();
  let wire = new Wire();
  beforeEach(() => {
    entrance = new Entrances();
    wire = new Wire({}, wireRoom(), entrance.of);
    wire.feed(HELLO).bytes();
  });

  test('is told when a chunk is over, once for all that it brought', () => {
    wire.feed(call(3, 'a', HANG), call(5, 'b', HANG), call(7, 'c', HANG).subarray(0, 30));
    expect(entrance.asked.map(({ text }) => text)).toEqual(['a', 'b']);
    expect(entrance.goes).toBe(1);
  });

  test('hears of a client that goes away, and what it answers then reaches nobody', () => {
    wire.feed(call(3, 'a', HANG), call(5, 'b', HANG), call(7, 'c', HANG));
    const [a, b, c] = entrance.asked as [Asked, Asked, Asked];
    b.answer('yes');
    wire.feed(frame(Frame.RST_STREAM, 0, 3, uint32(8)));
    a.answer('late');
    expect(wire.flush().story()).toEqual(['DATA 5 8', 'END 5 0']);
    wire.connection.destroy();
    expect([a, b, c].map(({ isCancelled }) => isCancelled)).toEqual([true, false, true]);
  });

  test('is told how long a call may take, and left when that is over', () => {
    const [first, soon, late] = ['999999u', '20m', '30m'].map((left) =>
      requestTo('Hang', [['grpc-timeout', left]]),
    ) as [Fields, Fields, Fields];
    wire.feed(call(3, 'first', first), call(5, 'a', soon), call(7, 'b', late)).bytes();
    const [one, a, b] = entrance.asked as [Asked, Asked, Asked];
    expect([one.timeoutMs, a.timeoutMs, b.timeoutMs]).toEqual([999.999, 20, 30]);
    a.answer('in time');
    wire.flush().bytes();
    wire.nowMs = 50;
    wire.deadlines.expire();
    expect(wire.flush().story()).toEqual(['END 7 4']);
    expect([a.isCancelled, b.isCancelled]).toEqual([false, true]);
    b.answer('late');
    expect(wire.flush().story()).toEqual([]);
    expect(wire.feed(call(9, 'c', requestTo('Hang', [['grpc-timeout', '0m']]))).story()).toEqual([
      'END 9 4',
    ]);
    expect(entrance.asked).toHaveLength(3);
  });

  test('has its answer sent when the window of its stream opens, and no byte sooner', () => {
    const none = frame(4, 0, 0, setting(Setting.INITIAL_WINDOW_SIZE, 0));
    wire.feed(none, call(3, 'a', HANG)).bytes();
    entrance.asked[0]?.answer('12345');
    expect(wire.flush().story()).toEqual([]);
    expect(wire.feed(frame(Frame.WINDOW_UPDATE, 0, 3, uint32(9))).story()).toEqual(['DATA 3 9']);
    const rest = wire.feed(frame(Frame.WINDOW_UPDATE, 0, 3, uint32(9))).story();
    expect(rest).toEqual(['DATA 3 1', 'END 3 0']);
  });
});

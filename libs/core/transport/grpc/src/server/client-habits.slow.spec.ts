/**
 * Replays the recorded traffic of common clients and proxies at a high rate. None of it may trigger
 * the flood limits.
 */
import { Flag, Frame } from '../http2/frames.js';
import { CLIENT_HABITS, type ClientHabits } from '../testing/client-habits.js';
import {
  data,
  field,
  frame,
  headers,
  HELLO,
  message,
  PREFACE,
  requestTo,
  setting,
  uint32,
  Wire,
} from '../testing/wire.js';

const TEXT = 'x'.repeat(28);

/** Builds the frames that `words` names, on stream `id`. */
function framesFor(words: string, id: number, method = 'Unary'): Buffer {
  const frames: Buffer[] = [];
  for (const word of words.split(' ')) {
    const [name, bytes = '0'] = word.split('+');
    switch (name) {
      case '':
        break;
      case 'HEADERS':
        frames.push(headers(id, requestTo(method)));
        break;
      case 'DATA':
        frames.push(data(id, message(TEXT)));
        break;
      case 'LAST':
        frames.push(data(id, message(TEXT), Flag.END_STREAM));
        break;
      case 'END':
        frames.push(data(id, [], Flag.END_STREAM));
        break;
      case 'RESET':
        frames.push(frame(Frame.RST_STREAM, 0, id, uint32(8)));
        break;
      case 'PING':
        frames.push(frame(Frame.PING, 0, 0, Buffer.alloc(8)));
        break;
      case 'STREAM':
        frames.push(frame(Frame.WINDOW_UPDATE, 0, id, uint32(Number(bytes))));
        break;
      case 'ALL':
        frames.push(frame(Frame.WINDOW_UPDATE, 0, 0, uint32(Number(bytes))));
        break;
      default:
        throw new Error(`no such frame: ${word}`);
    }
  }
  return Buffer.concat(frames);
}

/** Much stricter than the defaults, so traffic passes only if it earns its own allowance. */
const STRICT = { floodPer10s: 20, resetBurst: 20, resetsPerSecond: 1 };

function greeted(habits: ClientHabits): Wire {
  const settings = Buffer.concat(habits.settings.map(([id, value]) => setting(id, value)));
  return new Wire(STRICT).feed(
    PREFACE,
    frame(Frame.SETTINGS, 0, 0, settings),
    framesFor(habits.hello, 0),
  );
}

/** Sends `before` and then `after` on each stream. Returns the responses to `before`. */
function exchange(
  wire: Wire,
  ids: readonly number[],
  before: string,
  after: string,
  read: string,
): string[] {
  const transcript = wire
    .feed(...ids.map((id) => framesFor(before, id, before.endsWith('LAST') ? 'Unary' : 'Bidi')))
    .transcript();
  wire.feed(...ids.map((id) => framesFor(after, id)), framesFor(read, 0));
  return transcript;
}

const idsFrom = (first: number, count: number): number[] =>
  Array.from({ length: count }, (_none, i) => first + 2 * i);

const ended = (transcript: readonly string[]): number =>
  transcript.filter((line) => /^END \d+ 0$/.test(line)).length;

describe.each(CLIENT_HABITS.map((habits) => [habits.client, habits] as const))(
  '%s',
  (_, habits) => {
    const { call, afterResponse, message: streamMessage, afterMessage, cancel, read } = habits;

    test('accepts unary calls, 64 at a time', () => {
      const wire = greeted(habits);
      let count = 0;
      for (let i = 0; i < 10; i++) {
        count += ended(exchange(wire, idsFrom(1 + 128 * i, 64), call, afterResponse, read));
      }
      expect(wire.rejections).toEqual([]);
      expect(count).toBe(640);
    });

    test('accepts 1,000 calls before the first response', () => {
      const wire = greeted(habits);
      expect(ended(exchange(wire, idsFrom(1, 1000), call, afterResponse, read))).toBe(1000);
      expect(wire.rejections).toEqual([]);
    });

    test('accepts many messages on one stream', () => {
      const wire = greeted(habits).feed(framesFor('HEADERS', 1, 'Bidi'));
      for (let i = 0; i < 500; i++) exchange(wire, [1], streamMessage, afterMessage, read);
      expect(wire.rejections).toEqual([]);
      expect(wire.calls[0]?.messages.length).toBe(500);
    });

    test('accepts streams that are cancelled after their first response', () => {
      const wire = greeted(habits).feed(framesFor(`HEADERS ${streamMessage}`, 1, 'Bidi'));
      for (let i = 0; i < 10; i++) {
        exchange(
          wire,
          idsFrom(3 + 128 * i, 64),
          `HEADERS ${streamMessage}`,
          `${afterMessage} ${cancel}`.trim(),
          read,
        );
      }
      expect(wire.rejections).toEqual([]);
      expect(wire.calls[0]?.cancelled).toBe(false);
      expect(wire.connection.callCount).toBe(1);
    });
  },
);

test('applies an indexed grpc-timeout header to every call', () => {
  const fields = Buffer.concat(
    requestTo('Hang', [['grpc-timeout', '5S']]).map(([name, value]) => field(name, value, 0x40)),
  );
  const indexed = [0xc4, 0xc3, 0xc2, 0xc1, 0xc0, 0xbf, 0xbe];
  const again = [3, 5, 7].map((id) => frame(Frame.HEADERS, Flag.END_HEADERS, id, indexed));
  const wire = new Wire();
  wire.feed(HELLO, frame(Frame.HEADERS, Flag.END_HEADERS, 1, fields), ...again);
  expect(wire.calls.map(({ call }) => call.headers.timeoutMs)).toEqual([5000, 5000, 5000, 5000]);
  wire.connection.destroy();
});

/**
 * Tests floods of valid frames. Each must end in GOAWAY ENHANCE_YOUR_CALM, after a bounded number
 * of frames and with bounded memory.
 */
import { Flag, Frame, Setting } from '../http2/frames.js';
import {
  block,
  call,
  data,
  field,
  frame,
  headers,
  HELLO,
  message,
  PREFACE,
  REQUEST,
  requestTo,
  setting,
  SETTINGS,
  uint32,
  Wire,
} from '../testing/wire.js';

const END = Flag.END_HEADERS | Flag.END_STREAM;
const HANG = requestTo('Hang');
const calm = (reason: string): string => `GOAWAY ENHANCE_YOUR_CALM ${reason}`;

/** Sends frames until GOAWAY. Returns their number and the GOAWAY. */
function flood(wire: Wire, make: (i: number) => Buffer, max = 20_000): [number, string] {
  for (let i = 0; i < max; i++) {
    const end = wire
      .feed(make(i))
      .transcript()
      .find((line) => line.startsWith('GOAWAY'));
    if (end !== undefined) return [i, end];
  }
  return [max, 'nothing'];
}

/** A reset limit that a small flood exceeds. */
const FEW_RESETS = { resetBurst: 500, resetsPerSecond: 1 };
const ready = (limits = {}): Wire => new Wire(limits).feed(HELLO, headers(1, HANG));

test.each([
  ['SETTINGS', () => SETTINGS, 'too_many_settings', 100],
  ['SETTINGS acknowledgements', () => frame(4, Flag.ACK), 'too_many_settings', 100],
  ['pings', () => frame(6, 0, 0, Buffer.alloc(8)), 'too_many_pings', 5],
  [
    'unsolicited ping acknowledgments',
    () => frame(6, Flag.ACK, 0, Buffer.alloc(8)),
    'too_many_unknown_frames',
    109,
  ],
  ['window updates of 1', () => frame(8, 0, 0, uint32(1)), 'too_many_window_updates', 109],
  ['window updates of a stream', () => frame(8, 0, 1, uint32(1)), 'too_many_window_updates', 109],
  ['PRIORITY', (i: number) => frame(2, 0, 2 * i + 3, Buffer.alloc(5)), 'too_many_priorities', 109],
  ['empty DATA', () => data(1, []), 'too_many_empty_frames', 109],
  [
    'DATA that is only padding',
    () => data(1, Buffer.from([3, 0, 0, 0]), Flag.PADDED),
    'too_many_empty_frames',
    109,
  ],
  ['unknown frames', () => frame(200, 1, 7, Buffer.alloc(50)), 'too_many_unknown_frames', 109],
  ['GOAWAY', () => frame(7, 0, 0, Buffer.alloc(8)), 'too_many_unknown_frames', 109],
  ['resets of closed streams', () => frame(3, 0, 1, uint32(8)), 'too_many_resets', 520],
])('rejects a flood of %s', (_name, make, reason, max) => {
  const wire = ready(FEW_RESETS);
  const [count, end] = flood(wire, make);
  expect(end).toBe(calm(reason));
  expect(count).toBeLessThanOrEqual(max);
  expect(wire.rejections).toEqual([reason]);
  expect(wire.calls[0]?.cancelled).toBe(true);
});

test.each([
  [
    'that resets what it opens (rapid reset)',
    (id: number) => [headers(id, HANG), frame(3, 0, id, uint32(8))],
  ],
  ['that resets with NO_ERROR', (id: number) => [headers(id, HANG), frame(3, 0, id, uint32(0))]],
  ['that provokes resets: malformed headers', (id: number) => [headers(id, [['X', 'y']])]],
  [
    'that provokes resets: DATA after END_STREAM',
    (id: number) => [headers(id, HANG, END), data(id, [1])],
  ],
  [
    'that provokes resets: window updates of 0',
    (id: number) => [headers(id, HANG), frame(8, 0, id, uint32(0))],
  ],
  [
    'that provokes resets: too many fields',
    (id: number) => [
      headers(
        id,
        requestTo(
          'Hang',
          Array.from({ length: 120 }, () => ['a', 'b'] as const),
        ),
      ),
    ],
  ],
])('disconnects a client %s', (_name, make) => {
  const wire = new Wire(FEW_RESETS).feed(HELLO);
  const [count, end] = flood(wire, (i) => Buffer.concat(make(2 * i + 1)));
  expect(['too_many_resets', 'too_many_window_updates'].map(calm)).toContain(end);
  expect(count).toBeLessThan(600);
  expect(wire.connection.callCount).toBe(0);
  expect(wire.calls.every((seen) => seen.cancelled)).toBe(true);
});

test('refuses streams above the limit and disconnects a client that persists', () => {
  const wire = new Wire({ ...FEW_RESETS, concurrentStreamsMax: 10 }).feed(HELLO);
  for (let i = 0; i < 10; i++) wire.feed(headers(2 * i + 1, HANG, END));
  expect(
    wire
      .feed(headers(21, HANG, END))
      .transcript()
      .at(-1),
  ).toBe('RST 21 REFUSED_STREAM');
  expect(flood(wire, (i) => headers(2 * i + 23, HANG, END))[1]).toBe(calm('too_many_resets'));
});

test('enforces callsPerSecond', () => {
  const wire = new Wire({ callsPerSecond: 50 }).feed(HELLO);
  const [count, end] = flood(wire, (i) => call(2 * i + 1, 'x'));
  expect(end).toBe(calm('too_many_calls'));
  expect(count).toBeLessThan(200);
});

test('limits the CONTINUATION frames and the size of a header block', () => {
  const wire = new Wire().feed(HELLO, headers(1, REQUEST, 0));
  expect(flood(wire, () => frame(9, 0, 1))).toEqual([8, calm('header_block_too_large')]);
  const large = new Wire().feed(HELLO, headers(1, REQUEST, 0));
  const [count, end] = flood(large, () => frame(9, 0, 1, Buffer.alloc(8000, 0x82)));
  expect([count, end]).toEqual([2, calm('header_block_too_large')]);
});

test('accepts a header block in nine frames but not in ten', () => {
  const bytes = block(REQUEST);
  for (const [parts, last] of [
    [9, 'END 1 0'],
    [10, calm('header_block_too_large')],
  ] as const) {
    const wire = new Wire().feed(HELLO);
    const cut = Math.ceil(bytes.length / parts);
    for (let i = 0; i < parts; i++) {
      const flags = i === parts - 1 ? Flag.END_HEADERS : 0;
      wire.feed(frame(i === 0 ? 1 : 9, flags, 1, bytes.subarray(i * cut, (i + 1) * cut)));
    }
    wire.feed(data(1, message('x'), Flag.END_STREAM));
    expect(wire.transcript().at(-1)).toBe(last);
  }
});

test('limits unread acknowledgments', () => {
  const wire = new Wire({ floodPer10s: 1e6, settingsPer10s: 1e6, pendingAcksMax: 50 });
  wire.feed(PREFACE, frame(4, 0, 0, setting(Setting.INITIAL_WINDOW_SIZE, 1_000_000)));
  wire.feed(frame(8, 0, 0, uint32(1_000_000)));
  wire.socket.isStuck = true;
  wire.feed(call(1, 'x'.repeat(200_000)));
  for (let i = 0; i < 200 && !wire.isClosed; i++) wire.feed(SETTINGS);
  expect(wire.isClosed).toBe(true);
  expect(wire.rejections).toEqual(['too_many_pending_acks']);
});

test('limits the memory used by a client that does not read', () => {
  const wire = new Wire({ connectionQueueBytesMax: 1024 * 1024, stalledQueueBytes: 1024 * 1024 });
  wire.feed(PREFACE, frame(4, 0, 0, setting(Setting.INITIAL_WINDOW_SIZE, 0)));
  let refused = 0;
  for (let i = 0; i < 100; i++) {
    wire.feed(call(2 * i + 1, 'x'.repeat(50_000)));
    if (wire.transcript().some((line) => line.endsWith('REFUSED_STREAM'))) refused++;
  }
  expect(wire.connection.queuedBytes).toBeLessThan(1.2 * 1024 * 1024);
  expect(refused).toBeGreaterThan(70);
  sweepFor(wire, 33_000);
  expect(wire.connection.queuedBytes).toBe(0);
  expect(new Set(wire.rejections)).toEqual(new Set(['stalled_reader']));
});

/** Simulates one sweep per second. */
function sweepFor(wire: Wire, passedMs: number, mayPause = false): void {
  // An integer, so that rounding cannot change which timeout fires first.
  const now = Math.ceil(performance.now());
  for (let ms = 0; ms <= passedMs; ms += 1000) wire.connection.sweep(now + ms, mayPause);
}

test.each([
  [{}, 7_200_000, [], false],
  [{}, 7_219_000, ['PING'], false],
  [{}, 7_222_000, ['PING'], true],
  [{ keepaliveIntervalMs: 0 }, 7_300_000, [], false],
  [{ keepaliveIntervalMs: 1_000, keepaliveTimeoutMs: 0 }, 100_000, [], false],
])('with %j, a client that is silent for %d ms receives %j', (limits, ms, frames, isClosed) => {
  const wire = new Wire(limits).feed(HELLO, headers(1, HANG));
  wire.transcript();
  sweepFor(wire, ms - 1);
  expect(wire.isClosed).toBe(isClosed);
  if (!isClosed) expect(wire.flush().transcript()).toEqual(frames);
});

test('resets a stalled call of a pausable method only if the server is short of memory', () => {
  const wire = new Wire({ pausableMethods: ['/test.Echo/Pour'] });
  wire.feed(PREFACE, frame(4, 0, 0, setting(Setting.INITIAL_WINDOW_SIZE, 0)));
  wire.feed(call(1, '100', requestTo('Pour')), call(3, 'x'.repeat(400_000)));
  sweepFor(wire, 600_000, true);
  expect(wire.rejections).toEqual(['stalled_reader']);
  expect(wire.calls[0]?.cancelled).toBe(false);
  sweepFor(wire, 33_000, false);
  expect(wire.calls[0]?.cancelled).toBe(true);
});

test('closes a connection whose socket is stalled', () => {
  const wire = new Wire({ stalledQueueBytes: 100_000 });
  wire.feed(PREFACE, frame(4, 0, 0, setting(Setting.INITIAL_WINDOW_SIZE, 1_000_000)));
  wire.feed(frame(8, 0, 0, uint32(1_000_000)));
  wire.socket.isStuck = true;
  wire.feed(call(1, 'x'.repeat(400_000)));
  sweepFor(wire, 33_000);
  expect(wire.isClosed).toBe(true);
  expect(wire.rejections.at(-1)).toBe('stalled_connection');
});

test('a stalled reader behind a proxy loses only its own call', () => {
  const wire = new Wire().feed(HELLO, headers(1, HANG));
  wire.feed(frame(8, 0, 0, uint32(100_000_000)));
  for (let i = 0; i < 30; i++) wire.feed(call(3 + 2 * i, '100', requestTo('Pour')));
  expect(wire.connection.queuedBytes).toBeGreaterThan(wire.limits.stalledQueueBytes);
  sweepFor(wire, 33_000);
  expect(wire.isClosed).toBe(false);
  expect(wire.calls.map((seen) => seen.cancelled)).toEqual([
    false,
    ...wire.calls.slice(1).map(() => true),
  ]);
});

test('refuses calls whose indexed metadata uses too much memory (HPACK bomb)', () => {
  const wire = new Wire({ heldMetadataBytesMax: 1024 * 1024 }).feed(HELLO);
  const names = Array.from({ length: 94 }, (_, i) => `${i}`);
  const entered = Buffer.concat([block(HANG), ...names.map((name) => field(name, '', 0x40))]);
  wire.feed(frame(1, Flag.END_HEADERS, 1, entered));
  const indexes = Buffer.from(names.map((_, i) => (i < 65 ? 0x80 | (62 + i) : 0x80 | 62)));
  const bomb = (i: number): Buffer =>
    frame(
      1,
      Flag.END_HEADERS,
      2 * i + 3,
      Buffer.concat([block(HANG), field('n', `${i}`), indexes]),
    );
  expect(flood(wire, bomb, 900)[1]).toBe('nothing');
  expect(wire.calls.length).toBeGreaterThan(100);
  expect(wire.calls.length).toBeLessThan(200);
  // Finished calls release their memory.
  wire.calls[0]?.call.end(0, '');
  for (const seen of wire.calls) seen.call.end(0, '');
  expect(wire.flush().feed(call(9001, 'x')).transcript().at(-1)).toBe('END 9001 0');
});

test('times out an incomplete frame or header block', () => {
  const partialFrames: readonly Buffer[] = [
    headers(1, REQUEST, 0),
    frame(4, 0, 0, [], 6),
    Buffer.from([0, 0]),
    frame(99, 0, 0, [1], 1000),
  ];
  for (const start of partialFrames) {
    const wire = new Wire().feed(HELLO, start);
    const now = performance.now();
    wire.connection.sweep(now);
    wire.connection.sweep(now + 119_000);
    expect(wire.flush().transcript().at(-1)).not.toContain('GOAWAY');
    wire.connection.sweep(now + 121_000);
    expect(wire.flush().transcript()).toEqual([calm('slow_frame')]);
  }
});

test('destroys a connection that stays open after GOAWAY', () => {
  const wire = new Wire().feed(HELLO, data(0, [1]));
  expect(wire.isClosed).toBe(false);
  wire.connection.sweep(performance.now() + 1100);
  expect(wire.isClosed).toBe(true);
});

test('closes an idle connection only if idleMs is set', () => {
  const transcript = (idleMs: number): string[] => {
    const wire = new Wire({ idleMs }).feed(HELLO, call(1, 'x'));
    wire.transcript();
    const now = performance.now();
    wire.connection.sweep(now);
    wire.connection.sweep(now + 50_000);
    return wire.flush().transcript();
  };
  expect(transcript(0)).toEqual([]);
  expect(transcript(40_000)).toEqual(['GOAWAY NO_ERROR', 'PING']);
});

test('disconnects a client that sends tiny window updates', () => {
  const wire = new Wire().feed(PREFACE, frame(4, 0, 0, setting(Setting.INITIAL_WINDOW_SIZE, 0)));
  wire.feed(call(1, 'x'.repeat(50_000)));
  const [count, end] = flood(wire, () => frame(Frame.WINDOW_UPDATE, 0, 1, uint32(1)));
  expect(end).toBe(calm('too_many_window_updates'));
  // 100 per 10 s, plus the call's allowance. Tiny DATA frames earn none.
  expect(count).toBeLessThan(130);
});

test('allows window updates for every message of a stream', () => {
  const wire = new Wire().feed(HELLO, headers(1, requestTo('Bidi')));
  const chunk = [data(1, message('x')), frame(Frame.WINDOW_UPDATE, 0, 0, uint32(6))];
  wire.feed(...Array.from({ length: 2_000 }, () => [...chunk, ...chunk.slice(1)]).flat());
  expect(wire.rejections).toEqual([]);
});

test('does not count the cancellation of long-running calls as a flood', () => {
  const wire = new Wire({ resetBurst: 10, resetsPerSecond: 1 }).feed(HELLO);
  const ids = Array.from({ length: 300 }, (_none, i) => 2 * i + 1);
  wire.feed(...ids.map((id) => headers(id, HANG)));
  for (const passedMs of [0, 1000]) wire.connection.sweep(performance.now() + passedMs);
  wire.feed(...ids.map((id) => frame(Frame.RST_STREAM, 0, id, uint32(8))));
  expect(wire.rejections).toEqual([]);
  expect(wire.calls.every((seen) => seen.cancelled)).toBe(true);
});

test('allows a client to reset streams that the server ended early', () => {
  const wire = new Wire({ resetBurst: 10, resetsPerSecond: 1 }).feed(HELLO);
  for (let i = 0; i < 300; i++) {
    const id = 2 * i + 1;
    wire.feed(headers(id, requestTo('EndEarly')), data(id, message('x')));
    wire.feed(frame(Frame.RST_STREAM, 0, id, uint32(0)));
  }
  expect(wire.rejections).toEqual([]);
});

/** A spy would retain the arguments of every call. */
function countCopiedBytes(run: () => void): number {
  const typedArray = Object.getPrototypeOf(Uint8Array.prototype) as Pick<Uint8Array, 'set'>;
  const { set } = typedArray;
  let bytes = 0;
  typedArray.set = function (source, offset) {
    bytes += source.length;
    set.call(this, source, offset);
  };
  try {
    run();
  } finally {
    typedArray.set = set;
  }
  return bytes;
}

test('buffers at most one window for a paused call, even with tiny frames', () => {
  const wire = new Wire().feed(HELLO, headers(1, HANG));
  wire.calls[0]?.call.pauseInput();
  const chunk = data(1, [0]);
  const many = Buffer.concat(Array.from({ length: 2048 }, () => chunk));
  const copiedBytes = countCopiedBytes(() => {
    for (let i = 0; i < 128; i++) wire.feed(many);
  });
  // Copying the buffered input for each frame would be quadratic.
  expect(copiedBytes).toBeGreaterThan(128 * 2048);
  expect(copiedBytes).toBeLessThan(4 * 128 * 2048);
  expect(wire.transcript().some((line) => line.startsWith('RST'))).toBe(false);
  expect(wire.feed(chunk).transcript()).toEqual(['RST 1 FLOW_CONTROL_ERROR']);
});

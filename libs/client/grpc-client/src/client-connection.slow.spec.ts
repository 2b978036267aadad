import { Status } from '@conclave/base';

import { ErrorCode, Flag, Frame } from '@conclave/grpc';
import {
  ModelServer,
  type ModelSocket,
  streamData,
  nextIteration,
} from '../../../core/transport/grpc/src/testing/model-server.js';
import {
  block,
  data,
  field,
  frame,
  headers,
  message,
  setting,
  SETTINGS,
  uint32,
} from '../../../core/transport/grpc/src/testing/wire.js';

const METHOD = '/test.Echo/Unary';
const RESPONSE_HEADERS = [
  [':status', '200'],
  ['content-type', 'application/grpc'],
] as const;
const END = Flag.END_STREAM | Flag.END_HEADERS;

let server: ModelServer;
beforeEach(() => {
  server = new ModelServer();
});
afterEach(() => server.close());

/** Builds a complete response with one message. */
function response(id: number, text = 'ok'): Buffer {
  const trailers = headers(id, [['grpc-status', '0']], END);
  return Buffer.concat([headers(id, RESPONSE_HEADERS), data(id, message(text)), trailers]);
}

/** Completes the handshake with the given server settings. */
async function greeted(...settings: Buffer[]): Promise<ModelSocket> {
  await nextIteration();
  const socket = server.socket;
  socket.receive(frame(Frame.SETTINGS, 0, 0, Buffer.concat(settings)));
  await socket.readFrames();
  return socket;
}

function unary(text = 'x'): ReturnType<ModelServer['request']> {
  const pending = server.request(METHOD);
  pending.call.send(Buffer.from(text));
  pending.call.halfClose();
  return pending;
}

function goAway(lastId: number, code: number, reason = ''): Buffer {
  const rest = Buffer.concat([uint32(lastId), uint32(code), Buffer.from(reason)]);
  return frame(Frame.GOAWAY, 0, 0, rest);
}

describe('requests', () => {
  test('sends the calls of one iteration in one write, with indexed headers', async () => {
    unary();
    const socket = await greeted();
    socket.receive(response(1));
    for (let i = 0; i < 100; i++) unary(`m${i}`);
    await nextIteration();
    expect(socket.writes).toBe(1);
    const sent = await socket.readFrames();
    const headerFrames = sent.filter(({ type }) => type === Frame.HEADERS);
    expect(headerFrames).toHaveLength(100);
    expect(headerFrames.every(({ payload }) => payload.length === 7)).toBe(true);
    expect(streamData(sent, 201)).toEqual({ body: message('m99'), isOver: true });
  });

  test("sends no request before the server's SETTINGS", async () => {
    const pending = unary();
    await nextIteration();
    const sent = await server.socket.readFrames();
    expect(sent.map(({ type }) => type)).toEqual([Frame.SETTINGS, Frame.WINDOW_UPDATE]);
    server.socket.destroy();
    await nextIteration();
    expect(pending.end).toMatch(
      /^14 unsent: the server at http:\/\/model closed the connection during the handshake/,
    );
  });

  test('does not index a header value that changes with every call', async () => {
    server.request(METHOD);
    const socket = await greeted();
    const sizes: number[] = [];
    for (let i = 0; i < 300; i++) {
      server.request(
        METHOD,
        new Map([
          ['traceparent', `trace-${1000 + i}`],
          ['token', 'secret'],
        ]),
      );
      const [headerFrame] = await socket.readFrames();
      const fields = socket.fields(headerFrame);
      expect([fields.get('traceparent'), fields.get('token')]).toEqual([
        `trace-${1000 + i}`,
        'secret',
      ]);
      expect(fields.get(':path')).toBe(METHOD);
      sizes.push(headerFrame?.payload.length ?? 0);
    }
    expect(new Set(sizes.slice(2)).size).toBe(1);
  });

  test('a message waits for the stream and connection windows', async () => {
    server.request(METHOD);
    const socket = await greeted(setting(4, 10));
    const pending = server.request(METHOD);
    expect(pending.call.send(Buffer.alloc(300_000))).toBe(false);
    pending.call.halfClose();
    expect(streamData(await socket.readFrames(), 3).body).toHaveLength(10);
    socket.receive(frame(Frame.SETTINGS, 0, 0, setting(4, 5)));
    socket.receive(frame(Frame.WINDOW_UPDATE, 0, 3, uint32(5)));
    expect(streamData(await socket.readFrames(), 3).body).toHaveLength(0);
    socket.receive(frame(Frame.WINDOW_UPDATE, 0, 3, uint32(1_000_000)));
    expect(streamData(await socket.readFrames(), 3).body).toHaveLength(65_535 - 10);
    socket.receive(frame(Frame.WINDOW_UPDATE, 0, 0, uint32(1_000_000)));
    let left = 300_005 - 65_535;
    for (let isOver = false; !isOver;) {
      const sent = streamData(await socket.readFrames(), 3);
      left -= sent.body.length;
      isOver = sent.isOver;
    }
    expect([left, pending.drains]).toEqual([0, 1]);
  });

  test('splits large metadata into CONTINUATION frames and rejects oversized or invalid metadata', async () => {
    const long = new Map([['long', 'v'.repeat(20_000)]]);
    server.request(METHOD, long);
    const socket = await greeted();
    unary();
    const second = server.request(
      METHOD,
      new Map([
        ['raw-bin', '\0\xff'],
        ['te', 'no'],
      ]),
    );
    const raw = (await socket.readFrames()).find(({ id }) => id === 5);
    expect(socket.fields(raw).get('raw-bin')).toBe('AP8=');
    expect(socket.fields(raw).get('te')).toBe('trailers');
    server.request(METHOD, long);
    const parts = await socket.readFrames();
    expect(socket.fields(parts[0]).get('long')).toHaveLength(20_000);
    expect(parts.map(({ type, flags }) => [type, flags])).toEqual([
      [Frame.HEADERS, 0],
      [Frame.CONTINUATION, Flag.END_HEADERS],
    ]);
    expect(second.end).toBeNull();
    socket.receive(frame(Frame.SETTINGS, 0, 0, setting(6, 10_000)));
    const refused = server.request(METHOD, long);
    const odd = server.request(METHOD, new Map([['a b', 'x']]));
    await nextIteration();
    expect(refused.end).toMatch(
      /^13 unsent: metadata size of 20436 bytes exceeds the server's limit of 10000/,
    );
    expect(odd.end).toBe(
      '13 unsent: metadata "a b" contains characters that are not allowed in a header',
    );
  });
});

describe('streams', () => {
  test("queues calls above the server's concurrency limit in order", async () => {
    const calls = ['a', 'b', 'c', 'd'].map((text) => unary(text));
    const socket = await greeted(setting(3, 0));
    socket.receive(frame(Frame.SETTINGS, 0, 0, setting(3, 2)));
    expect((await socket.readFrames()).filter(({ type }) => type === Frame.HEADERS)).toHaveLength(
      2,
    );
    calls[2]?.call.cancel();
    socket.receive(response(1));
    expect(streamData(await socket.readFrames(), 5).body).toEqual(message('d'));
    socket.receive(response(3), response(5));
    await nextIteration();
    expect(calls.map(({ end }) => end?.slice(0, 9))).toEqual([
      '0 handler',
      '0 handler',
      '1 handler',
      '0 handler',
    ]);
  });

  test('opens a new connection when stream IDs are exhausted', async () => {
    server = new ModelServer({ firstStreamId: 0x7fff_ffff });
    const last = unary('last');
    const next = unary('next');
    const socket = await greeted();
    const second = await greeted();
    expect(server.sockets).toHaveLength(2);
    second.receive(response(1));
    expect(next.messages).toEqual([]);
    socket.receive(response(0x7fff_ffff));
    await nextIteration();
    expect([last.end, socket.destroyed]).toEqual(['0 handler: ', true]);
  });

  test('resets a cancelled call and ignores its late frames', async () => {
    const given = unary();
    const socket = await greeted();
    given.call.cancel();
    const [reset] = await socket.readFrames();
    expect([reset?.type, reset?.payload]).toEqual([Frame.RST_STREAM, uint32(ErrorCode.CANCEL)]);
    const other = unary();
    await nextIteration();
    socket.receive(response(1), response(3));
    expect([given.end, given.messages]).toEqual(['1 handler: context canceled', []]);
    expect(other.end).toBe('0 handler: ');
  });
});

describe('call completion', () => {
  test.each([
    ['CANCEL', '14 lost'],
    ['ENHANCE_YOUR_CALM', '8 lost'],
    ['INADEQUATE_SECURITY', '7 lost'],
    ['PROTOCOL_ERROR', '14 lost'],
  ] as const)('RST_STREAM with %s ends only its own call, as %s', async (name, end) => {
    const [broken, other] = [unary(), unary()];
    const socket = await greeted();
    socket.receive(frame(Frame.RST_STREAM, 0, 1, uint32(ErrorCode[name])), response(3));
    expect(broken.end).toBe(`${end}: the server at http://model reset the stream: ${name}`);
    expect(other.end).toBe('0 handler: ');
  });

  test('after GOAWAY, retries unprocessed calls and completes the others', async () => {
    const [seen, unseen, stream] = [unary(), unary('again'), server.request(METHOD)];
    for (const text of ['1', '2']) stream.call.send(Buffer.from(text));
    const socket = await greeted();
    socket.receive(goAway(1, ErrorCode.NO_ERROR));
    // A call with two messages cannot be retried.
    expect(stream.end).toBe('14 unsent: the server at http://model is closing the connection');
    await nextIteration();
    const second = server.socket;
    second.receive(SETTINGS);
    expect(streamData(await second.readFrames(), 1)).toEqual({
      body: message('again'),
      isOver: true,
    });
    second.receive(response(1));
    socket.receive(response(1));
    await nextIteration();
    expect([seen.end, unseen.end]).toEqual(['0 handler: ', '0 handler: ']);
    expect(socket.destroyed).toBe(true);
  });

  test('retries a partially sent message from its start', async () => {
    const pending = unary();
    const socket = await greeted();
    socket.receive(response(1));
    const large = server.request(METHOD);
    large.call.send(Buffer.alloc(100_000, 'x'));
    large.call.halfClose();
    await nextIteration();
    socket.receive(frame(Frame.WINDOW_UPDATE, 0, 3, uint32(100_000)));
    await nextIteration();
    socket.receive(goAway(1, ErrorCode.NO_ERROR));
    await nextIteration();
    const second = server.socket;
    second.receive(SETTINGS, frame(Frame.WINDOW_UPDATE, 0, 0, uint32(100_000)));
    second.receive(frame(Frame.WINDOW_UPDATE, 0, 1, uint32(100_000)));
    const { body, isOver } = streamData(await second.readFrames(), 1);
    expect([body.length, isOver]).toEqual([100_005, true]);
    second.receive(response(1));
    expect([pending.end, large.end]).toEqual(['0 handler: ', '0 handler: ']);
  });

  test('retries a refused stream a limited number of times', async () => {
    const pending = unary();
    const socket = await greeted();
    for (let id = 1; id < 9; id += 2) {
      expect(pending.end).toBeNull();
      socket.receive(frame(Frame.RST_STREAM, 0, id, uint32(ErrorCode.REFUSED_STREAM)));
      expect(streamData(await socket.readFrames(), id + 2).isOver).toBe(id < 7);
    }
    expect(pending.end).toBe(
      '14 unsent: the server at http://model reset the stream: REFUSED_STREAM',
    );
  });

  test('moves queued calls to a new connection a limited number of times', async () => {
    const waiting = unary();
    for (let i = 1; i <= 4; i++) {
      const socket = await greeted(setting(3, 0));
      expect(server.sockets).toHaveLength(i);
      socket.receive(goAway(0, ErrorCode.NO_ERROR));
    }
    expect(waiting.end).toBe('14 unsent: the server at http://model is closing the connection');
    expect(server.sockets).toHaveLength(4);
  });

  test('reports the GOAWAY reason to calls that end with the connection', async () => {
    const pending = unary();
    const socket = await greeted();
    socket.receive(goAway(1, ErrorCode.ENHANCE_YOUR_CALM, 'too_many_pings'));
    socket.destroy();
    await nextIteration();
    expect(pending.end).toBe(
      '14 lost: the server at http://model is closing the connection: too_many_pings',
    );
  });

  test('reports a reset connection as lost, not as a dial error', async () => {
    const pending = unary();
    const socket = await greeted();
    socket.destroy(new Error('read ECONNRESET'));
    await nextIteration();
    expect(pending.end).toBe('14 lost: the connection to http://model was lost: read ECONNRESET');
  });

  test('delivers the status once, after the messages of a paused call', async () => {
    const pending = unary();
    pending.call.pauseInput();
    const socket = await greeted();
    socket.receive(response(1));
    socket.destroy();
    await nextIteration();
    expect([pending.messages, pending.end]).toEqual([[], null]);
    pending.call.resumeInput();
    expect([pending.messages, pending.end, pending.ends]).toEqual([['ok'], '0 handler: ', 1]);
  });

  test('fails a response that has no status or a truncated message', async () => {
    const [bare, cut] = [unary(), unary()];
    const socket = await greeted();
    socket.receive(headers(1, RESPONSE_HEADERS), data(1, message('ok'), Flag.END_STREAM));
    socket.receive(headers(3, RESPONSE_HEADERS), data(3, message('whole').subarray(0, 7)));
    socket.receive(headers(3, [['grpc-status', '0']], END));
    expect(bare.end).toBe('13 lost: the server ended the response without a status');
    expect(cut.end).toBe('13 handler: the response ended in the middle of a message');
  });

  test("reports the HTTP status or content type of a proxy's error page", async () => {
    const [busy, page] = [unary(), unary()];
    const socket = await greeted();
    socket.receive(
      headers(1, [[':status', '502']]),
      data(1, Buffer.from('<html>'), Flag.END_STREAM),
    );
    const html = [
      [':status', '200'],
      ['content-type', 'text/html'],
    ] as const;
    socket.receive(headers(3, html), data(3, Buffer.from('<html>'), Flag.END_STREAM));
    expect(busy.end).toBe('14 handler: unexpected HTTP status code received from server: 502');
    expect(page.end).toBe(
      '2 handler: the response is not gRPC: unexpected content-type "text/html"',
    );
  });
});

const WRONG: readonly (readonly [string, Buffer])[] = [
  ['a frame that is too large', frame(Frame.DATA, 0, 1, Buffer.alloc(16_385))],
  ['a push', frame(Frame.PUSH_PROMISE, 4, 1, uint32(2))],
  ['an invalid header block', frame(Frame.HEADERS, END, 1, [0xff, 0xff, 0xff, 0xff, 0xff])],
  ['a response on an idle stream', response(77)],
  ['a stray CONTINUATION', frame(Frame.CONTINUATION, 4, 1)],
  ['a frame inside a header block', Buffer.concat([headers(1, RESPONSE_HEADERS, 0), SETTINGS])],
  ['a window overflow', frame(Frame.WINDOW_UPDATE, 0, 0, uint32(0x7fff_ffff))],
  ['a bad ping', frame(Frame.PING, 0, 0, [1])],
  ['an invalid MAX_FRAME_SIZE', frame(Frame.SETTINGS, 0, 0, setting(5, 1))],
];

test.each(WRONG)(
  'closes the connection on %s, and reconnects for the next call',
  async (_name, bytes) => {
    const pending = unary();
    const socket = await greeted();
    socket.receive(bytes);
    expect(pending.end).toMatch(
      /^14 lost: HTTP\/2 protocol error from the server at http:\/\/model: \w+$/,
    );
    expect((await socket.readFrames()).map(({ type }) => type)).toEqual([Frame.GOAWAY]);
    const next = unary();
    (await greeted()).receive(response(1));
    expect(next.end).toBe('0 handler: ');
  },
);

test('detects an HTTP/1.1 server', async () => {
  const pending = unary();
  await nextIteration();
  server.socket.receive(Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n'));
  expect(pending.end).toBe(
    '14 unsent: the server at http://model does not support HTTP/2; check the port and the scheme',
  );
});

test('reports why the server has rejected its certificate', async () => {
  const pending = unary();
  await nextIteration();
  const headers = 'HTTP/1.1 403 Forbidden\r\nConnection: close\r\n\r\n';
  server.socket.receive(Buffer.from(`${headers}certificate serial 1f revoked\n`));
  expect(pending.end).toBe(
    '14 unsent: the server at http://model rejected the connection: certificate serial 1f revoked',
  );
});

test('fails only the call whose stream exceeds its window', async () => {
  server = new ModelServer({ windowBytes: 100_000 });
  const [greedy, other] = [unary(), unary()];
  greedy.call.pauseInput();
  const socket = await greeted();
  const chunk = data(1, Buffer.alloc(10_000));
  socket.receive(
    headers(1, RESPONSE_HEADERS),
    ...Array.from({ length: 11 }, () => chunk),
    response(3),
  );
  greedy.call.resumeInput();
  expect(greedy.end).toMatch(/invalid response from .*: FLOW_CONTROL_ERROR$/);
  expect(other.end).toBe('0 handler: ');
});

/** Builds a valid response that uses rare protocol features. */
function unusualResponse(): Buffer {
  const huffman = Buffer.from([0x48, 0x82, 0x64, 0x02]); // :status 302, as in RFC 7541 C.6.1
  const interim = frame(
    Frame.HEADERS,
    4,
    1,
    block([
      [':status', '103'],
      ['link', '</a>'],
    ]),
  );
  const parts = block([...RESPONSE_HEADERS, ['x-more', 'y'.repeat(30)]]);
  const fragments = Array.from(parts, (byte, i) =>
    frame(i === 0 ? Frame.HEADERS : Frame.CONTINUATION, i === parts.length - 1 ? 4 : 0, 1, [byte]),
  );
  const body = message('a'.repeat(20));
  const padded = Buffer.concat([Buffer.from([3]), body.subarray(7), Buffer.alloc(3)]);
  const trailers = Buffer.concat([
    Buffer.from([0x3f, 0x01]), // The table shrinks to 32 bytes.
    field('grpc-status', '9', 0x40),
    field('grpc-message', 'n%C3%B6', 0x10),
  ]);
  const padding = Buffer.concat([Buffer.from([2]), Buffer.alloc(5), trailers, Buffer.alloc(2)]);
  return Buffer.concat([
    frame(Frame.PING, 0, 0, [1, 2, 3, 4, 5, 6, 7, 8]),
    frame(0xfa, 0xff, 1, Buffer.from('unknown')),
    interim,
    frame(Frame.PRIORITY, 0, 1, [0, 0, 0, 3, 9]),
    ...fragments,
    data(1, []),
    data(1, body.subarray(0, 7)),
    frame(Frame.SETTINGS, 0, 0, Buffer.concat([setting(1, 0), setting(99, 7), setting(4, 0)])),
    data(1, padded, Flag.PADDED),
    frame(Frame.SETTINGS, Flag.ACK),
    frame(Frame.HEADERS, END | Flag.PADDED | Flag.PRIORITY, 1, padding),
    frame(Frame.HEADERS, END, 3, huffman),
  ]);
}

test('parses unusual but valid responses at every chunk boundary', async () => {
  const bytes = unusualResponse();
  for (let cut = 0; cut <= bytes.length; cut++) {
    const [odd, moved] = [unary(), unary()];
    const socket = await greeted();
    // Case 0 delivers one byte at a time.
    if (cut === 0) for (const byte of bytes) socket.receive(Buffer.from([byte]));
    else for (const part of [bytes.subarray(0, cut), bytes.subarray(cut)]) socket.receive(part);
    expect([odd.messages, odd.end]).toEqual([['a'.repeat(20)], '9 handler: nö']);
    expect(moved.end).toBe('2 handler: unexpected HTTP status code received from server: 302');
    // The server disabled the dynamic table, so the next request starts with a size update.
    unary();
    const sent = await socket.readFrames();
    const headerFrame = sent.find(({ type }) => type === Frame.HEADERS);
    expect(headerFrame?.payload.subarray(0, 1)).toEqual(Buffer.from([0x20]));
    server.close();
    server = new ModelServer();
  }
});

test('sends grpc-timeout and ends a call at its deadline', async () => {
  const late = server.request(METHOD, new Map(), 30);
  const socket = await greeted();
  server.request(METHOD, new Map(), 200_000_000);
  const [headerFrame] = await socket.readFrames();
  expect(socket.fields(headerFrame).get('grpc-timeout')).toBe('200000S');
  while (late.end === null) await nextIteration();
  expect(late.end).toBe(`${Status.DEADLINE_EXCEEDED} lost: context deadline exceeded`);
});

// Tests calls between an in-memory client and server that support single-frame calls.
import {
  type ClientCall,
  EMPTY_METADATA,
  ChunkedMessage,
  type Metadata,
  type ServerCall,
  type ServerCallEvents,
  Status,
  peerAt,
  sendChunked,
} from '@conclave/base';
import { encodeLinkFrames, LINK_UNARY_BYTES_MAX } from '@conclave/wire';
import { MuxServer } from './mux-server.js';
import { MuxClient } from './mux-client.js';
import { TEST_CALLS, TestSocket, FakeEventLoop } from './testing/pair.js';

const PUT = '/etcdserverpb.KV/Put';

interface RecordedCall {
  readonly call: ClientCall;
  readonly messages: Uint8Array[];
  readonly ends: [code: number, text: string, origin: string][];
}

class MuxPair {
  readonly loop = new FakeEventLoop();
  readonly clientSocket: TestSocket;
  readonly serverSocket: TestSocket;
  readonly client: MuxClient;
  readonly server: MuxServer;
  readonly calls: ServerCall[] = [];
  readonly cancelled: string[] = [];
  readonly left: string[] = [];

  constructor(
    callsMax = 100,
    respond: (call: ServerCall, bytes: Uint8Array) => void = echo,
    options = TEST_CALLS,
    clock: { nowMs?: () => number } = {},
  ) {
    const { loop } = this;
    [this.clientSocket, this.serverSocket] = TestSocket.pair(loop);
    const owner = {
      members() {},
      closed() {},
      leaving: (reason: string) => void this.left.push(reason),
    };
    this.client = new MuxClient(this.clientSocket, TEST_CALLS, owner, { ...loop.ports, ...clock });
    const handler = { open: (call: ServerCall) => this.#open(call, respond) };
    const peer = peerAt('1.2.3.4:5');
    this.server = new MuxServer(this.serverSocket, options, handler, peer, () => {}, loop.ports);
    this.clientSocket.events = this.client;
    this.serverSocket.events = this.server;
    this.client.awaitWelcome();
    if (callsMax > 0) this.welcome(callsMax);
  }

  welcome(callsMax: number): void {
    this.server.allowUnary();
    this.client.welcomed({ type: 'welcome', frames: 2, callsMax, version: '1' });
  }

  #open(
    call: ServerCall,
    respond: (call: ServerCall, bytes: Uint8Array) => void,
  ): ServerCallEvents {
    this.calls.push(call);
    return {
      message: (bytes) => respond(call, bytes),
      halfClosed() {},
      cancelled: () => void this.cancelled.push(call.headers.method),
      drained() {},
    };
  }

  request(
    bytes: Uint8Array,
    method = PUT,
    metadata: Metadata = EMPTY_METADATA,
    ms = 500,
  ): RecordedCall {
    const messages: Uint8Array[] = [];
    const ends: RecordedCall['ends'] = [];
    const call = this.client.open(method, metadata, ms, {
      message: (respond) => void messages.push(respond),
      ended: (code, text, origin = 'handler') => void ends.push([code, text, origin]),
      drained() {},
    });
    call.send(bytes);
    call.halfClose();
    return { call, messages, ends };
  }

  types(socket: TestSocket): string[][] {
    return socket.sent.map((frames) => frames.map(({ type }) => type));
  }
}

function echo(call: ServerCall, bytes: Uint8Array): void {
  call.send(bytes);
  call.end(Status.OK, '');
}

const OK = [Status.OK, '', 'handler'];

test('batches the calls of one iteration as single frames and sends their headers once', () => {
  const ends = new MuxPair();
  const token = new Map([['token', 't.1']]);
  const calls = [1, 2, 3].map((n) => ends.request(Uint8Array.of(n), PUT, token));
  ends.loop.run();
  expect(ends.types(ends.clientSocket)).toEqual([['head', 'unary', 'unary', 'unary']]);
  expect(ends.types(ends.serverSocket)).toEqual([['answer', 'answer', 'answer']]);
  expect(calls.map(({ messages, ends: ended }) => [messages, ended])).toEqual(
    [1, 2, 3].map((n) => [[Uint8Array.of(n)], [OK]]),
  );
  expect(ends.calls[2]?.headers).toEqual({
    method: PUT,
    metadata: token,
    timeoutMs: 500,
    peer: peerAt('1.2.3.4:5'),
  });
  ends.request(Uint8Array.of(4), PUT, token);
  ends.loop.run();
  expect(ends.types(ends.clientSocket)[1]).toEqual(['unary']);
  expect(ends.client.openCalls + ends.server.openCalls).toBe(0);
});

test('shares headers between the writes of a session and preserves their sequence numbers', () => {
  const ends = new MuxPair();
  const writes = [1, 2, 3].map(
    (n) =>
      new Map([
        ['token', 't.1'],
        ['conclave-session', '00000000000000ab'],
        ['conclave-sequence', `${2 ** 40 + n}`],
        ['conclave-lowest', `${2 ** 40}`],
        ['conclave-address', `10.0.0.${n}:80`],
      ]),
  );
  for (const metadata of writes) ends.request(Uint8Array.of(1), PUT, metadata);
  ends.loop.run();
  expect(ends.types(ends.clientSocket)).toEqual([['head', 'unary', 'unary', 'unary']]);
  expect(ends.calls.map(({ headers }) => headers.metadata)).toEqual(writes);
});

test('preserves the session of a write that follows a read from the same client', () => {
  const ends = new MuxPair();
  const reads = new Map([['conclave-address', '10.0.0.1:80']]);
  const writes = new Map([
    ...reads,
    ['conclave-session', '00000000000000ab'],
    ['conclave-sequence', '1'],
    ['conclave-lowest', '1'],
  ]);
  for (const metadata of [reads, writes]) ends.request(Uint8Array.of(1), PUT, metadata);
  ends.loop.run();
  expect(ends.calls.map(({ headers }) => headers.metadata)).toEqual([reads, writes]);
});

test("preserves each call's headers when the header table overflows", () => {
  const ends = new MuxPair();
  for (let n = 0; n < 40; n++) ends.request(Uint8Array.of(n), `/a.B/M${n % 20}`);
  ends.loop.run();
  expect(ends.calls.map(({ headers }) => headers.method)).toEqual(
    Array.from({ length: 40 }, (_, n) => `/a.B/M${n % 20}`),
  );
});

test('fragments a request or response that is larger than a frame', () => {
  const ends = new MuxPair();
  const large = new Uint8Array(LINK_UNARY_BYTES_MAX + 1).map((_, i) => i % 251);
  const small = large.subarray(0, LINK_UNARY_BYTES_MAX);
  const calls = [ends.request(large), ends.request(small)];
  ends.loop.run();
  expect(ends.types(ends.clientSocket)[0]).toEqual(['open', 'data', 'half-close', 'head', 'unary']);
  expect(ends.types(ends.serverSocket)[0]).toEqual(['data', 'end', 'answer']);
  expect(calls.map(({ messages }) => messages.map((m) => m.length))).toEqual([
    [large.length],
    [small.length],
  ]);
  expect(Buffer.compare(calls[0]?.messages[0] as Uint8Array, large)).toBe(0);
});

test('delivers a long response in chunks if the caller supports it, and joined otherwise', () => {
  const bytes = new Uint8Array(3 * LINK_UNARY_BYTES_MAX).map((_, i) => i % 251);
  const ends = new MuxPair(100, (call) => {
    const chunks = [bytes.subarray(0, 5), bytes.subarray(5, 100_000), bytes.subarray(100_000)];
    sendChunked(call, new ChunkedMessage(chunks, bytes.length));
    call.end(Status.OK, '');
  });
  const joined = ends.request(Uint8Array.of(1));
  const chunked: ChunkedMessage[] = [];
  const call = ends.client.open(PUT, EMPTY_METADATA, 500, {
    message() {},
    chunkedMessage: (message) => void chunked.push(message),
    ended() {},
    drained() {},
  });
  call.send(Uint8Array.of(2));
  ends.loop.run();
  expect(joined.messages).toEqual([bytes]);
  expect(joined.ends).toEqual([[Status.OK, '', 'handler']]);
  expect(chunked.map((message) => message.join())).toEqual([bytes]);
});

test('preserves the status and message of an error', () => {
  const ends = new MuxPair(100, (call) => call.end(Status.NOT_FOUND, 'etcdserver: not there'));
  const pending = ends.request(Uint8Array.of(1));
  ends.loop.run();
  expect(pending.ends).toEqual([[Status.NOT_FOUND, 'etcdserver: not there', 'handler']]);
});

test("holds calls until the welcome and while the server's limit is reached", () => {
  const open: ServerCall[] = [];
  const ends = new MuxPair(0, (call) => void open.push(call));
  const calls = Array.from({ length: 5 }, (_, n) => ends.request(Uint8Array.of(n)));
  ends.loop.run();
  expect(ends.clientSocket.sent).toEqual([]);
  ends.welcome(2);
  ends.loop.run();
  expect(open).toHaveLength(2);
  calls[2]?.call.cancel();
  echo(open[0] as ServerCall, Uint8Array.of(9));
  ends.loop.run();
  expect(open).toHaveLength(3);
  for (let n = 1; n < 4; n++) {
    echo(open[n] as ServerCall, Uint8Array.of(9));
    ends.loop.run();
  }
  expect(calls.map((one) => one.ends)).toEqual([[OK], [OK], [], [OK], [OK]]);
});

test('enforces a deadline on both sides and does not start an expired call', () => {
  const ends = new MuxPair(100, () => {});
  const pending = ends.request(Uint8Array.of(1));
  const late = ends.request(Uint8Array.of(2), PUT, EMPTY_METADATA, 0);
  ends.loop.run();
  expect(ends.calls).toHaveLength(1);
  expect(late.ends).toEqual([[Status.DEADLINE_EXCEEDED, 'context deadline exceeded', 'handler']]);
  ends.loop.pass(490);
  expect(pending.ends).toEqual([]);
  ends.loop.pass(30);
  expect(pending.ends).toEqual([[Status.DEADLINE_EXCEEDED, 'context deadline exceeded', 'lost']]);
  expect(ends.cancelled).toEqual([PUT]);
  expect(ends.client.openCalls + ends.server.openCalls).toBe(0);
});

test('draining completes calls in flight, fails held calls and closes the connection', () => {
  const open: ServerCall[] = [];
  const ends = new MuxPair(1, (call) => void open.push(call));
  const [first, second] = [ends.request(Uint8Array.of(1)), ends.request(Uint8Array.of(2))];
  ends.loop.run();
  ends.server.drain('etcdserver: server stopped');
  ends.loop.run();
  expect(ends.left).toEqual(['etcdserver: server stopped']);
  expect(second.ends).toEqual([[Status.UNAVAILABLE, 'etcdserver: server stopped', 'unsent']]);
  expect(ends.clientSocket.isClosed).toBe(false);
  echo(open[0] as ServerCall, Uint8Array.of(7));
  ends.loop.run();
  expect(first.ends).toEqual([OK]);
  expect(ends.clientSocket.isClosed).toBe(true);
});

test('aborting ends calls with the reason and cancels their handlers', () => {
  const ends = new MuxPair(100, () => {});
  const pending = ends.request(Uint8Array.of(1));
  ends.loop.run();
  ends.server.abort('etcdserver: server stopped');
  ends.loop.run();
  expect(pending.ends).toEqual([[Status.UNAVAILABLE, 'etcdserver: server stopped', 'handler']]);
  expect(ends.cancelled).toEqual([PUT]);
  expect(ends.serverSocket.isClosed).toBe(true);
});

test('distinguishes sent from unsent calls when the connection is lost', () => {
  const ends = new MuxPair(1, () => {});
  const [first, second] = [ends.request(Uint8Array.of(1)), ends.request(Uint8Array.of(2))];
  ends.loop.run();
  ends.clientSocket.destroy('gone');
  const text = 'the connection to the member was lost';
  expect(first.ends).toEqual([[Status.UNAVAILABLE, text, 'lost']]);
  expect(second.ends).toEqual([[Status.UNAVAILABLE, text, 'unsent']]);
});

test("rejects requests that exceed the connection's memory limit", () => {
  const options = { ...TEST_CALLS, linkBytesMax: 100 };
  const open: ServerCall[] = [];
  const ends = new MuxPair(100, (call) => void open.push(call), options);
  const calls = [60, 60, 40].map((length) => ends.request(new Uint8Array(length)));
  ends.loop.run();
  expect(open).toHaveLength(2);
  expect(calls[1]?.ends).toEqual([
    [Status.RESOURCE_EXHAUSTED, 'etcdserver: too many requests', 'handler'],
  ]);
  open[0]?.end(Status.OK, '');
  ends.request(new Uint8Array(60));
  ends.loop.run();
  expect(open).toHaveLength(3);
});

test('delays the half-close until a paused handler resumes', () => {
  const events: string[] = [];
  const ends = new MuxPair();
  const loop = ends.loop;
  const [clientSocket, serverSocket] = TestSocket.pair(loop);
  const client = new MuxClient(clientSocket, TEST_CALLS, { members() {}, closed() {} }, loop.ports);
  let paused: ServerCall | null = null;
  const open = (call: ServerCall): ServerCallEvents => ({
    message: () => {
      paused = call;
      call.pauseInput();
    },
    halfClosed: () => void events.push('half closed'),
    cancelled() {},
    drained() {},
  });
  const peer = peerAt('');
  const server = new MuxServer(serverSocket, TEST_CALLS, { open }, peer, () => {}, loop.ports);
  [clientSocket.events, serverSocket.events] = [client, server];
  client.welcomed({ type: 'welcome', frames: 2, callsMax: 9, version: '' });
  const call = client.open(PUT, EMPTY_METADATA, null, { message() {}, ended() {}, drained() {} });
  call.send(Uint8Array.of(1));
  call.halfClose();
  loop.run();
  expect([clientSocket.sent[0]?.[1]?.type, events]).toEqual(['unary', []]);
  (paused as ServerCall | null)?.resumeInput();
  expect(events).toEqual(['half closed']);
});

test('closes the connection if a call refers to unknown headers', () => {
  const ends = new MuxPair();
  ends.server.message(Uint8Array.of(1, 20, 1, 3, 0, 0));
  expect(ends.serverSocket.reason).toBe('the call refers to headers that were never sent');
});

test('limits the batch size when every call has different headers', () => {
  const ends = new MuxPair(20_000);
  const value = 'x'.repeat(700);
  for (let n = 0; n < 900; n++) {
    ends.request(Uint8Array.of(1), PUT, new Map([['traceparent', `${value}${n}`]]));
  }
  ends.loop.run();
  const bytes = ends.clientSocket.sent.map((frames) => encodeLinkFrames(frames).length);
  expect(bytes.length).toBeGreaterThan(1);
  expect(Math.max(...bytes)).toBeLessThan(TEST_CALLS.callBatchBytes + 65_536);
});

test('accepts a timeout that is too large to encode', () => {
  const ends = new MuxPair();
  const calls = [1e20, Number.MAX_VALUE, 0.5].map((ms) =>
    ends.request(Uint8Array.of(1), PUT, EMPTY_METADATA, ms),
  );
  const large = ends.request(new Uint8Array(LINK_UNARY_BYTES_MAX + 1), PUT, EMPTY_METADATA, 1e20);
  ends.loop.run();
  expect([...calls, large].map((one) => one.ends)).toEqual([[OK], [OK], [OK], [OK]]);
});

test("counts the messages of paused calls against the connection's memory limit", () => {
  const options = { ...TEST_CALLS, linkBytesMax: 70_000 };
  const ends = new MuxPair(100, (call) => call.pauseInput(), options);
  const codes: number[] = [];
  for (let n = 0; n < 5; n++) {
    const call = ends.client.open(PUT, EMPTY_METADATA, null, {
      message() {},
      ended: (code) => void codes.push(code),
      drained() {},
    });
    for (let i = 0; i < 2; i++) call.send(new Uint8Array(30_000));
  }
  ends.loop.run();
  expect(ends.calls).toHaveLength(5);
  expect(codes).toEqual([3, 4, 5].map(() => Status.RESOURCE_EXHAUSTED));
});

describe('large windows', () => {
  const KIB = 1024;

  /** Returns the bytes of a 1 MB request that are sent after the server's first `replies` messages. */
  function sentBytes(ends: MuxPair, replies: number): number {
    ends.clientSocket.events = {
      message: (bytes) => void (replies-- > 0 && ends.client.message(bytes)),
      drained: () => ends.client.drained(),
      closed() {},
    };
    ends.request(new Uint8Array(1e6));
    ends.loop.run();
    const frames = ends.clientSocket.sent.flat();
    return frames.reduce((sum, one) => sum + (one.type === 'data' ? one.fragment.length : 0), 0);
  }

  function negotiated(respond = echo): MuxPair {
    const ends = new MuxPair(100, respond);
    ends.client.useLinkFrames();
    ends.server.useLinkFrames();
    return ends;
  }

  test('a large request waits for credit once, or never if that was negotiated', () => {
    expect(sentBytes(new MuxPair(), 0)).toBe(256 * KIB);
    expect(sentBytes(new MuxPair(), 1)).toBe(1e6);
    expect(sentBytes(negotiated(), 0)).toBe(1e6);
  });

  const open = ({ client }: MuxPair, drained = (): void => {}): ClientCall =>
    client.open(PUT, EMPTY_METADATA, null, { message() {}, ended() {}, drained });

  test("credit does not enlarge the sender's queue", () => {
    const [ends, drained] = [negotiated(() => {}), jest.fn()];
    expect(open(ends, drained).send(new Uint8Array(300 * KIB))).toBe(false);
    ends.loop.run();
    expect(drained).toHaveBeenCalledTimes(1);
  });

  test('a paused call buffers all small messages for which it gave credit', () => {
    let received = 0;
    const ends = negotiated((call) => void (received++ === 0 && call.pauseInput()));
    const [call, message] = [open(ends), new Uint8Array(10)];
    for (let i = 0; i < 66_000; i++) call.send(message);
    ends.loop.run();
    ends.calls[0]?.resumeInput();
    ends.loop.run();
    expect(received).toBe(66_000);
  });
});

test('only a bulk call starts with the window that a distant link has reached', () => {
  const response = new Uint8Array(8 << 20);
  let nowMs = 0;
  const ends = new MuxPair(100, (call) => echo(call, response), TEST_CALLS, {
    nowMs: () => (nowMs += 150),
  });
  const firstFrames = (method: string): string[] | undefined => {
    ends.clientSocket.sent.length = 0;
    const call = ends.request(Uint8Array.of(1), method);
    ends.loop.run();
    expect([call.messages[0]?.length, call.ends]).toEqual([response.length, [OK]]);
    return ends.types(ends.clientSocket)[0];
  };
  const snapshot = '/etcdserverpb.Maintenance/Snapshot';
  expect(firstFrames(snapshot)).toEqual(['head', 'unary']);
  expect(firstFrames(snapshot)).toEqual(['open', 'credit', 'data', 'half-close']);
  expect(firstFrames('/etcdserverpb.Watch/Watch')).toEqual(['head', 'unary']);
});

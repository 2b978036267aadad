// Tests the unary path from `sendUnary` to a `UnaryHandler`.
import {
  type UnaryServerCall,
  type UnaryResponder,
  type RequestHeaders,
  EMPTY_METADATA,
  type EndOrigin,
  ChunkedMessage,
  type Metadata,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type UnaryClientCall,
  type UnaryHandler,
  type WriteSequence,
  peerAt,
} from '@conclave/base';
import { LINK_UNARY_BYTES_MAX, encodeLinkFrames } from '@conclave/wire';
import { MuxServer } from './mux-server.js';
import { MuxClient } from './mux-client.js';
import { TEST_CALLS, TestSocket, FakeEventLoop } from './testing/pair.js';

const PUT = '/etcdserverpb.KV/Put';
const WRITE_SEQUENCE: WriteSequence = { sequence: 9, lowest: 7, address: '10.0.0.1:80' };

class FakeClientCall implements UnaryClientCall {
  readonly method: string;
  readonly metadata: Metadata;
  readonly writeSequence: WriteSequence | null;
  readonly timeoutMs = 500;
  readonly request: Uint8Array;
  callId = 0;
  isSent = false;
  readonly ends: (Uint8Array | [code: number, text: string, origin: EndOrigin])[] = [];
  /** The number of responses that arrived as a `ChunkedMessage`. */
  chunkedResponses = 0;

  constructor(
    request: Uint8Array,
    writeSequence: WriteSequence | null = null,
    metadata = EMPTY_METADATA,
  ) {
    this.method = PUT;
    this.metadata = metadata;
    this.writeSequence = writeSequence;
    this.request = request;
  }

  onResponse(message: Uint8Array | ChunkedMessage): void {
    const isLong = message instanceof ChunkedMessage;
    if (isLong) this.chunkedResponses++;
    this.ends.push(isLong ? message.join() : message);
  }

  onError(code: number, text: string, origin: EndOrigin): void {
    this.ends.push([code, text, origin]);
  }
}

class FakeServerCall implements UnaryServerCall {
  readonly callId: number;
  readonly responder: UnaryResponder;
  readonly message: Uint8Array;
  readonly writeSequence: WriteSequence | null;
  isFinished = false;
  isCancelled = false;

  constructor(
    responder: UnaryResponder,
    callId: number,
    message: Uint8Array,
    writeSequence: WriteSequence | null,
  ) {
    this.responder = responder;
    this.callId = callId;
    this.message = message;
    this.writeSequence = writeSequence;
  }

  get requestBytes(): number {
    return this.message.length;
  }

  respond(message: Uint8Array): void {
    this.isFinished = true;
    this.responder.onResponse(this, message);
  }

  fail(code: 5, text: string): void {
    this.isFinished = true;
    this.responder.onError(this, code, text);
  }

  cancel(): void {
    this.isFinished = true;
    this.isCancelled = true;
  }
}

/** Records calls, which the test then completes. */
class FakeUnaryHandler implements UnaryHandler {
  readonly headers: RequestHeaders[] = [];
  readonly taken: FakeServerCall[] = [];
  readonly opened: ServerCall[] = [];
  readonly events: string[] = [];
  /** If set, every call gets this response immediately. */
  echo: Uint8Array | null = null;
  hasUnary = true;

  open(call: ServerCall): ServerCallEvents {
    this.opened.push(call);
    const end = (): void => call.end(Status.OK, '');
    return { message: () => {}, halfClosed: end, cancelled() {}, drained() {} };
  }

  unary(headers: RequestHeaders): UnaryHandler | null {
    if (!this.hasUnary) return null;
    this.headers.push(headers);
    return this;
  }

  handle(
    responder: UnaryResponder,
    callId: number,
    message: Uint8Array,
    _timeoutMs: number | null,
    writeSequence: WriteSequence | null,
  ): UnaryServerCall {
    const call = new FakeServerCall(responder, callId, message, writeSequence);
    this.taken.push(call);
    this.events.push('handle');
    if (this.echo !== null) call.respond(this.echo);
    return call;
  }

  flush(): void {
    this.events.push('flush');
  }
}

class MuxPair {
  readonly loop = new FakeEventLoop();
  readonly handler = new FakeUnaryHandler();
  readonly clientSocket: TestSocket;
  readonly serverSocket: TestSocket;
  readonly client: MuxClient;
  readonly server: MuxServer;

  /** `deadlineOwner` is the side that enforces deadlines. */
  constructor(options = TEST_CALLS, deadlineOwner: 'client' | 'server' | 'none' = 'none') {
    const { scheduler, deadlines } = this.loop.ports;
    const portsOf = (side: string) => ({
      scheduler,
      deadlines: side === deadlineOwner ? deadlines : null,
    });
    [this.clientSocket, this.serverSocket] = TestSocket.pair(this.loop);
    this.client = new MuxClient(
      this.clientSocket,
      TEST_CALLS,
      { members() {}, closed() {} },
      portsOf('client'),
    );
    const peer = peerAt('gateway g');
    const { serverSocket, handler } = this;
    this.server = new MuxServer(serverSocket, options, handler, peer, () => {}, portsOf('server'));
    this.clientSocket.events = this.client;
    this.serverSocket.events = this.server;
    this.client.allowUnary();
    this.server.allowUnary();
  }

  request(...of: ConstructorParameters<typeof FakeClientCall>): FakeClientCall {
    const call = new FakeClientCall(...of);
    expect(this.client.sendUnary(call)).toBe(true);
    return call;
  }

  get open(): number {
    return this.client.openCalls + this.server.openCalls;
  }
}

test('handles the calls of one iteration, flushes once and reuses the handler', () => {
  const ends = new MuxPair();
  const session = new Map([['conclave-session', '00000000000000ab']]);
  const calls = [1, 2, 3].map((n) => ends.request(Uint8Array.of(n), WRITE_SEQUENCE, session));
  ends.loop.run();
  const { handler } = ends;
  expect(handler.events).toEqual(['handle', 'handle', 'handle', 'flush']);
  const peer = peerAt('gateway g');
  expect(handler.headers).toEqual([{ method: PUT, metadata: session, timeoutMs: null, peer }]);
  expect(handler.taken.map(({ writeSequence }) => writeSequence)).toEqual([
    WRITE_SEQUENCE,
    WRITE_SEQUENCE,
    WRITE_SEQUENCE,
  ]);
  for (const call of handler.taken) call.respond(Uint8Array.of(10 * (call.message[0] as number)));
  ends.loop.run();
  expect(calls.map((call) => call.ends)).toEqual([10, 20, 30].map((n) => [Uint8Array.of(n)]));
  expect(ends.serverSocket.sent).toHaveLength(1);
  expect(ends.open).toBe(0);
});

test('delivers a synchronous response, an error and a large response once each', () => {
  const ends = new MuxPair();
  const large = new Uint8Array(3 * LINK_UNARY_BYTES_MAX).map((_, i) => i % 251);
  ends.handler.echo = Uint8Array.of(7);
  const calls = [ends.request(Uint8Array.of(1))];
  ends.loop.run();
  ends.handler.echo = null;
  calls.push(ends.request(Uint8Array.of(2)), ends.request(Uint8Array.of(3)));
  ends.loop.run();
  ends.handler.taken[1]?.fail(Status.NOT_FOUND, 'etcdserver: not there');
  ends.handler.taken[2]?.respond(large);
  ends.loop.run();
  expect(calls.slice(0, 2).map((call) => call.ends)).toEqual([
    [Uint8Array.of(7)],
    [[Status.NOT_FOUND, 'etcdserver: not there', 'handler']],
  ]);
  expect(Buffer.compare(calls[2]?.ends[0] as Uint8Array, large)).toBe(0);
  // A large response is delivered in chunks, without being joined.
  expect(calls.map((call) => call.chunkedResponses)).toEqual([0, 0, 1]);
  expect(ends.open).toBe(0);
});

test('opens a call that has no unary handler, with its write sequence in the metadata', () => {
  const ends = new MuxPair();
  ends.handler.hasUnary = false;
  const call = ends.request(new Uint8Array(0), WRITE_SEQUENCE);
  ends.loop.run();
  expect([...(ends.handler.opened[0]?.headers.metadata ?? [])]).toEqual([
    ['conclave-sequence', '9'],
    ['conclave-lowest', '7'],
    ['conclave-address', '10.0.0.1:80'],
  ]);
  expect(call.ends).toEqual([[Status.OK, '', 'handler']]);
  expect(ends.open).toBe(0);
});

test('skips a call that is cancelled before it is sent, and cancels a sent one on the server', () => {
  const ends = new MuxPair();
  const left = ends.request(Uint8Array.of(1));
  ends.loop.run();
  const waiting = ends.request(Uint8Array.of(2));
  ends.client.cancelUnary(waiting);
  ends.client.cancelUnary(left);
  ends.loop.run();
  expect(ends.handler.taken.map((call) => [call.message[0], call.isCancelled])).toEqual([
    [1, true],
  ]);
  expect([left.ends, waiting.ends, ends.open]).toEqual([[], [], 0]);
});

test('a lost connection ends each call once with its origin and cancels the handler', () => {
  const ends = new MuxPair();
  const left = ends.request(Uint8Array.of(1));
  ends.loop.run();
  const waiting = ends.request(Uint8Array.of(2));
  ends.clientSocket.destroy('gone');
  ends.loop.run();
  const text = 'the connection to the member was lost';
  expect(left.ends).toEqual([[Status.UNAVAILABLE, text, 'lost']]);
  expect(waiting.ends).toEqual([[Status.UNAVAILABLE, text, 'unsent']]);
  expect(ends.handler.taken[0]?.isCancelled).toBe(true);
  expect(ends.client.sendUnary(new FakeClientCall(Uint8Array.of(3)))).toBe(false);
  expect(ends.open).toBe(0);
});

test("rejects requests above the connection's memory and call limits", () => {
  const refused = [Status.RESOURCE_EXHAUSTED, 'etcdserver: too many requests', 'handler'];
  const small = new MuxPair({ ...TEST_CALLS, linkBytesMax: 100 });
  const held = [60, 60].map((length) => small.request(new Uint8Array(length)));
  small.loop.run();
  expect(held.map((call) => call.ends)).toEqual([[], [refused]]);
  small.handler.taken[0]?.respond(Uint8Array.of(1));
  small.request(new Uint8Array(60));
  small.loop.run();
  expect(small.handler.taken).toHaveLength(2);

  const few = new MuxPair({ ...TEST_CALLS, callsMax: 2 });
  // The first two responses are still queued when the third request is read.
  few.handler.echo = Uint8Array.of(1);
  const calls = [1, 2, 3].map((n) => few.request(Uint8Array.of(n)));
  few.loop.run();
  expect(calls.map((call) => call.ends)).toEqual([
    [Uint8Array.of(1)],
    [Uint8Array.of(1)],
    [refused],
  ]);
});

test('closes the connection if a frame continues a unary call or reuses its ID', () => {
  const frames = [
    { type: 'half-close', callId: 1 },
    { type: 'data', callId: 1, fragment: new Uint8Array(1), last: true },
    { type: 'open', callId: 1, method: PUT, metadata: EMPTY_METADATA, timeoutMs: null },
  ] as const;
  for (const frame of frames) {
    const ends = new MuxPair();
    ends.request(Uint8Array.of(1));
    ends.loop.run();
    ends.server.message(encodeLinkFrames([frame]));
    expect(ends.serverSocket.isClosed).toBe(true);
    expect(ends.handler.taken[0]?.isCancelled).toBe(true);
  }
});

test('aborting ends unary calls with the reason', () => {
  const ends = new MuxPair();
  const call = ends.request(Uint8Array.of(1));
  ends.loop.run();
  ends.server.abort('etcdserver: server stopped');
  ends.loop.run();
  expect(call.ends).toEqual([[Status.UNAVAILABLE, 'etcdserver: server stopped', 'handler']]);
  expect(ends.handler.taken[0]?.isCancelled).toBe(true);
});

describe.each(['client', 'server'] as const)('with deadlines enforced by the %s', (owner) => {
  const late = [Status.DEADLINE_EXCEEDED, 'context deadline exceeded'];
  const origin = owner === 'client' ? 'lost' : 'handler';

  test('cancels an expired call but not a completed one', () => {
    const ends = new MuxPair(TEST_CALLS, owner);
    const calls = [1, 2].map((n) => ends.request(Uint8Array.of(n)));
    ends.loop.run();
    const [completed, hanging] = ends.handler.taken;
    completed?.respond(Uint8Array.of(7));
    ends.loop.run();
    ends.loop.pass(490);
    expect(calls[1]?.ends).toEqual([]);
    ends.loop.pass(20);
    expect(calls.map((call) => call.ends)).toEqual([[Uint8Array.of(7)], [[...late, origin]]]);
    expect([completed?.isCancelled, hanging?.isCancelled, ends.open]).toEqual([false, true, 0]);
  });

  test('removes the deadlines of cancelled and lost calls', () => {
    const ends = new MuxPair(TEST_CALLS, owner);
    const [first, second] = [1, 2].map((n) => ends.request(Uint8Array.of(n)));
    ends.loop.run();
    ends.client.cancelUnary(first as FakeClientCall);
    ends.loop.run();
    ends.clientSocket.destroy('gone');
    ends.loop.run();
    ends.loop.pass(1_000);
    expect(first?.ends).toEqual([]);
    expect(second?.ends).toHaveLength(1);
    expect(ends.loop.isTicking).toBe(false);
  });
});

test('enforces the deadline during a fragmented response', () => {
  const ends = new MuxPair({ ...TEST_CALLS, callCreditBytes: 1_000 }, 'client');
  const call = ends.request(Uint8Array.of(1));
  ends.loop.run();
  ends.client.message(
    encodeLinkFrames([{ type: 'data', callId: 1, fragment: new Uint8Array(9), last: false }]),
  );
  ends.loop.pass(600);
  expect(call.ends).toEqual([[Status.DEADLINE_EXCEEDED, 'context deadline exceeded', 'lost']]);
  expect([ends.open, ends.loop.isTicking]).toEqual([0, false]);
});

test('bounds the queue of calls that are cancelled before they are sent', () => {
  const { client, loop } = new MuxPair();
  const events = { message() {}, ended() {}, drained() {} };
  let taken = 0;
  for (let i = 0; i < 3 * TEST_CALLS.callsMax; i++) {
    const unaryCall = new FakeClientCall(Uint8Array.of(1));
    if (client.sendUnary(unaryCall)) taken++;
    client.cancelUnary(unaryCall);
    client.open(PUT, EMPTY_METADATA, null, events).cancel();
  }
  expect(taken).toBeLessThanOrEqual(TEST_CALLS.callsMax);
  loop.run();
  expect(client.sendUnary(new FakeClientCall(Uint8Array.of(1)))).toBe(true);
});

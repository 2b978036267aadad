// Calls that are handed over whole at one end, and taken whole at the other.
import {
  type UnaryServerCall,
  type UnaryResponder,
  type RequestHeaders,
  EMPTY_METADATA,
  type EndOrigin,
  LongMessage,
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
import { CallAnswerer } from './mux-server.js';
import { CallOpener } from './mux-client.js';
import { TEST_CALLS, TestSocket, Turns } from './testing/pair.js';

const PUT = '/etcdserverpb.KV/Put';
const PLACE: WriteSequence = { sequence: 9, lowest: 7, address: '10.0.0.1:80' };

class Asking implements UnaryClientCall {
  readonly method: string;
  readonly metadata: Metadata;
  readonly writeSequence: WriteSequence | null;
  readonly timeoutMs = 500;
  readonly request: Uint8Array;
  callId = 0;
  isSent = false;
  readonly ends: (Uint8Array | [code: number, text: string, origin: EndOrigin])[] = [];
  /** Of the answers, those that came in pieces. */
  inPieces = 0;

  constructor(request: Uint8Array, place: WriteSequence | null = null, metadata = EMPTY_METADATA) {
    this.method = PUT;
    this.metadata = metadata;
    this.writeSequence = place;
    this.request = request;
  }

  onResponse(message: Uint8Array | LongMessage): void {
    const isLong = message instanceof LongMessage;
    if (isLong) this.inPieces++;
    this.ends.push(isLong ? message.join() : message);
  }

  onError(code: number, text: string, origin: EndOrigin): void {
    this.ends.push([code, text, origin]);
  }
}

class Taken implements UnaryServerCall {
  readonly callId: number;
  readonly asker: UnaryResponder;
  readonly message: Uint8Array;
  readonly place: WriteSequence | null;
  isFinished = false;
  isCancelled = false;

  constructor(
    asker: UnaryResponder,
    ticket: number,
    message: Uint8Array,
    place: WriteSequence | null,
  ) {
    this.asker = asker;
    this.callId = ticket;
    this.message = message;
    this.place = place;
  }

  get requestBytes(): number {
    return this.message.length;
  }

  answer(message: Uint8Array): void {
    this.isFinished = true;
    this.asker.onResponse(this, message);
  }

  fail(code: 5, text: string): void {
    this.isFinished = true;
    this.asker.onError(this, code, text);
  }

  cancel(): void {
    this.isFinished = true;
    this.isCancelled = true;
  }
}

/** Takes what is asked of it and answers when told. */
class Entrance implements UnaryHandler {
  readonly heads: RequestHeaders[] = [];
  readonly taken: Taken[] = [];
  readonly opened: ServerCall[] = [];
  readonly events: string[] = [];
  /** Answers at once, with this. */
  echo: Uint8Array | null = null;
  hasUnary = true;

  open(call: ServerCall): ServerCallEvents {
    this.opened.push(call);
    const end = (): void => call.end(Status.OK, '');
    return { message: () => {}, halfClosed: end, cancelled() {}, drained() {} };
  }

  unary(head: RequestHeaders): UnaryHandler | null {
    if (!this.hasUnary) return null;
    this.heads.push(head);
    return this;
  }

  handle(
    asker: UnaryResponder,
    ticket: number,
    message: Uint8Array,
    _timeoutMs: number | null,
    place: WriteSequence | null,
  ): UnaryServerCall {
    const call = new Taken(asker, ticket, message, place);
    this.taken.push(call);
    this.events.push('ask');
    if (this.echo !== null) call.answer(this.echo);
    return call;
  }

  flush(): void {
    this.events.push('go');
  }
}

class Ends {
  readonly turns = new Turns();
  readonly entrance = new Entrance();
  readonly asking: TestSocket;
  readonly answering: TestSocket;
  readonly opener: CallOpener;
  readonly answerer: CallAnswerer;

  /** `keepsTime`: which of the two ends calls whose time is up. */
  constructor(options = TEST_CALLS, keepsTime: 'opener' | 'answerer' | 'nobody' = 'nobody') {
    const { scheduler, deadlines } = this.turns.ports;
    const portsOf = (who: string) => ({
      scheduler,
      deadlines: who === keepsTime ? deadlines : null,
    });
    [this.asking, this.answering] = TestSocket.pair(this.turns);
    this.opener = new CallOpener(
      this.asking,
      TEST_CALLS,
      { members() {}, closed() {} },
      portsOf('opener'),
    );
    const peer = peerAt('gateway g');
    const { answering, entrance } = this;
    this.answerer = new CallAnswerer(
      answering,
      options,
      entrance,
      peer,
      () => {},
      portsOf('answerer'),
    );
    this.asking.events = this.opener;
    this.answering.events = this.answerer;
    this.opener.allowUnary();
    this.answerer.allowUnary();
  }

  ask(...of: ConstructorParameters<typeof Asking>): Asking {
    const call = new Asking(...of);
    expect(this.opener.sendUnary(call)).toBe(true);
    return call;
  }

  get open(): number {
    return this.opener.openCalls + this.answerer.openCalls;
  }
}

test('calls of one turn are asked one after the other, then told to go; their head is prepared once', () => {
  const ends = new Ends();
  const session = new Map([['conclave-session', '00000000000000ab']]);
  const calls = [1, 2, 3].map((n) => ends.ask(Uint8Array.of(n), PLACE, session));
  ends.turns.run();
  const { entrance } = ends;
  expect(entrance.events).toEqual(['ask', 'ask', 'ask', 'go']);
  const peer = peerAt('gateway g');
  expect(entrance.heads).toEqual([{ method: PUT, metadata: session, timeoutMs: null, peer }]);
  expect(entrance.taken.map(({ place }) => place)).toEqual([PLACE, PLACE, PLACE]);
  for (const call of entrance.taken) call.answer(Uint8Array.of(10 * (call.message[0] as number)));
  ends.turns.run();
  expect(calls.map((call) => call.ends)).toEqual([10, 20, 30].map((n) => [Uint8Array.of(n)]));
  expect(ends.answering.sent).toHaveLength(1);
  expect(ends.open).toBe(0);
});

test('an answer within ask, a refusal, and one that is too large for a frame all arrive once', () => {
  const ends = new Ends();
  const large = new Uint8Array(3 * LINK_UNARY_BYTES_MAX).map((_, i) => i % 251);
  ends.entrance.echo = Uint8Array.of(7);
  const calls = [ends.ask(Uint8Array.of(1))];
  ends.turns.run();
  ends.entrance.echo = null;
  calls.push(ends.ask(Uint8Array.of(2)), ends.ask(Uint8Array.of(3)));
  ends.turns.run();
  ends.entrance.taken[1]?.fail(Status.NOT_FOUND, 'etcdserver: not there');
  ends.entrance.taken[2]?.answer(large);
  ends.turns.run();
  expect(calls.slice(0, 2).map((call) => call.ends)).toEqual([
    [Uint8Array.of(7)],
    [[Status.NOT_FOUND, 'etcdserver: not there', 'handler']],
  ]);
  expect(Buffer.compare(calls[2]?.ends[0] as Uint8Array, large)).toBe(0);
  // Nobody puts together what its asker may take as it comes.
  expect(calls.map((call) => call.inPieces)).toEqual([0, 0, 1]);
  expect(ends.open).toBe(0);
});

test('what the entrance does not take is opened, with its place in words', () => {
  const ends = new Ends();
  ends.entrance.hasUnary = false;
  const call = ends.ask(new Uint8Array(0), PLACE);
  ends.turns.run();
  expect([...(ends.entrance.opened[0]?.headers.metadata ?? [])]).toEqual([
    ['conclave-sequence', '9'],
    ['conclave-lowest', '7'],
    ['conclave-address', '10.0.0.1:80'],
  ]);
  expect(call.ends).toEqual([[Status.OK, '', 'handler']]);
  expect(ends.open).toBe(0);
});

test('a call given up before it left never leaves, and one that has left is cancelled', () => {
  const ends = new Ends();
  const left = ends.ask(Uint8Array.of(1));
  ends.turns.run();
  const waiting = ends.ask(Uint8Array.of(2));
  ends.opener.cancelUnary(waiting);
  ends.opener.cancelUnary(left);
  ends.turns.run();
  expect(ends.entrance.taken.map((call) => [call.message[0], call.isCancelled])).toEqual([
    [1, true],
  ]);
  expect([left.ends, waiting.ends, ends.open]).toEqual([[], [], 0]);
});

test('a lost connection ends each call once, tells what had left, and cancels the work', () => {
  const ends = new Ends();
  const left = ends.ask(Uint8Array.of(1));
  ends.turns.run();
  const waiting = ends.ask(Uint8Array.of(2));
  ends.asking.destroy('gone');
  ends.turns.run();
  const text = 'the connection to the member was lost';
  expect(left.ends).toEqual([[Status.UNAVAILABLE, text, 'lost']]);
  expect(waiting.ends).toEqual([[Status.UNAVAILABLE, text, 'unsent']]);
  expect(ends.entrance.taken[0]?.isCancelled).toBe(true);
  expect(ends.opener.sendUnary(new Asking(Uint8Array.of(3)))).toBe(false);
  expect(ends.open).toBe(0);
});

test('requests beyond what a connection may hold, and calls beyond its number, are refused', () => {
  const refused = [Status.RESOURCE_EXHAUSTED, 'etcdserver: too many requests', 'handler'];
  const small = new Ends({ ...TEST_CALLS, linkBytesMax: 100 });
  const held = [60, 60].map((length) => small.ask(new Uint8Array(length)));
  small.turns.run();
  expect(held.map((call) => call.ends)).toEqual([[], [refused]]);
  small.entrance.taken[0]?.answer(Uint8Array.of(1));
  small.ask(new Uint8Array(60));
  small.turns.run();
  expect(small.entrance.taken).toHaveLength(2);

  const few = new Ends({ ...TEST_CALLS, callsMax: 2 });
  // The answers of the first two have not left while the message is read.
  few.entrance.echo = Uint8Array.of(1);
  const calls = [1, 2, 3].map((n) => few.ask(Uint8Array.of(n)));
  few.turns.run();
  expect(calls.map((call) => call.ends)).toEqual([
    [Uint8Array.of(1)],
    [Uint8Array.of(1)],
    [refused],
  ]);
});

test('frames that follow a whole call, or use its number, end the connection', () => {
  const frames = [
    { type: 'half-close', callId: 1 },
    { type: 'data', callId: 1, fragment: new Uint8Array(1), last: true },
    { type: 'open', callId: 1, method: PUT, metadata: EMPTY_METADATA, timeoutMs: null },
  ] as const;
  for (const frame of frames) {
    const ends = new Ends();
    ends.ask(Uint8Array.of(1));
    ends.turns.run();
    ends.answerer.message(encodeLinkFrames([frame]));
    expect(ends.answering.isClosed).toBe(true);
    expect(ends.entrance.taken[0]?.isCancelled).toBe(true);
  }
});

test('a side that breaks off ends whole calls with the reason', () => {
  const ends = new Ends();
  const call = ends.ask(Uint8Array.of(1));
  ends.turns.run();
  ends.answerer.breakOff('etcdserver: server stopped');
  ends.turns.run();
  expect(call.ends).toEqual([[Status.UNAVAILABLE, 'etcdserver: server stopped', 'handler']]);
  expect(ends.entrance.taken[0]?.isCancelled).toBe(true);
});

describe.each(['opener', 'answerer'] as const)('where the %s keeps time', (keeper) => {
  const late = [Status.DEADLINE_EXCEEDED, 'context deadline exceeded'];
  const origin = keeper === 'opener' ? 'lost' : 'handler';

  test('a call whose time is up is cancelled and told so, and one that was answered is not', () => {
    const ends = new Ends(TEST_CALLS, keeper);
    const calls = [1, 2].map((n) => ends.ask(Uint8Array.of(n)));
    ends.turns.run();
    const [answered, hanging] = ends.entrance.taken;
    answered?.answer(Uint8Array.of(7));
    ends.turns.run();
    ends.turns.pass(490);
    expect(calls[1]?.ends).toEqual([]);
    ends.turns.pass(20);
    expect(calls.map((call) => call.ends)).toEqual([[Uint8Array.of(7)], [[...late, origin]]]);
    expect([answered?.isCancelled, hanging?.isCancelled, ends.open]).toEqual([false, true, 0]);
  });

  test('nothing is left of the deadlines of calls that are over, were given up or lost', () => {
    const ends = new Ends(TEST_CALLS, keeper);
    const [first, second] = [1, 2].map((n) => ends.ask(Uint8Array.of(n)));
    ends.turns.run();
    ends.opener.cancelUnary(first as Asking);
    ends.turns.run();
    ends.asking.destroy('gone');
    ends.turns.run();
    ends.turns.pass(1_000);
    expect(first?.ends).toEqual([]);
    expect(second?.ends).toHaveLength(1);
    expect(ends.turns.isTicking).toBe(false);
  });
});

test('time may be up while the answer comes in pieces', () => {
  const ends = new Ends({ ...TEST_CALLS, callCreditBytes: 1_000 }, 'opener');
  const call = ends.ask(Uint8Array.of(1));
  ends.turns.run();
  ends.opener.message(
    encodeLinkFrames([{ type: 'data', callId: 1, fragment: new Uint8Array(9), last: false }]),
  );
  ends.turns.pass(600);
  expect(call.ends).toEqual([[Status.DEADLINE_EXCEEDED, 'context deadline exceeded', 'lost']]);
  expect([ends.open, ends.turns.isTicking]).toEqual([0, false]);
});

test('calls that are given up before they leave do not pile up', () => {
  const { opener, turns } = new Ends();
  const events = { message() {}, ended() {}, drained() {} };
  let taken = 0;
  for (let i = 0; i < 3 * TEST_CALLS.callsMax; i++) {
    const whole = new Asking(Uint8Array.of(1));
    if (opener.sendUnary(whole)) taken++;
    opener.cancelUnary(whole);
    opener.open(PUT, EMPTY_METADATA, null, events).cancel();
  }
  expect(taken).toBeLessThanOrEqual(TEST_CALLS.callsMax);
  turns.run();
  expect(opener.sendUnary(new Asking(Uint8Array.of(1)))).toBe(true);
});

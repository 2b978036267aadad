// Sends random frames in random order, and checks that nothing throws, that events follow the
// `Call` contract, and that no call leaks.
import {
  EMPTY_METADATA,
  peerAt,
  Random,
  type ServerCall,
  type ServerCallEvents,
  Status,
} from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { encodeLinkFrames, type LinkFrame } from '@conclave/wire';
import { MuxServer } from './mux-server.js';
import { MuxClient } from './mux-client.js';
import { TEST_CALLS, TestSocket, FakeEventLoop } from './testing/pair.js';

const seed = testSeed(process.env);
const METHOD = '/a.B/C';
const HEADERS_FRAME = { type: 'head', method: METHOD, metadata: EMPTY_METADATA } as const;

function randomFrame(random: Random): LinkFrame {
  const callId = 1 + random.below(4);
  const message = new Uint8Array(random.pick([0, 1, 300]));
  const timeoutMs = random.pick([null, null, 0, 5]);
  switch (random.below(11)) {
    case 0:
      return { type: 'open', callId, method: METHOD, metadata: EMPTY_METADATA, timeoutMs };
    case 1:
    case 2:
      return { type: 'data', callId, fragment: message, last: random.chance(0.7) };
    case 3:
      return { type: 'half-close', callId };
    case 4:
      return { type: 'cancel', callId };
    case 5:
      return { type: 'credit', callId, bytes: 100 };
    case 6:
      return { ...HEADERS_FRAME, headersIndex: random.below(2) };
    case 7:
      return { type: 'answer', callId, message };
    case 8:
      return { type: 'end', callId, status: Status.OK, message: '' };
    case 9:
      return { type: 'ping', token: 1 };
    default: {
      const writeSequence = random.chance(0.5) ? { sequence: 7, lowest: 3, address: '' } : null;
      return {
        type: 'unary',
        callId,
        headersIndex: random.below(2),
        timeoutMs,
        writeSequence,
        message,
      };
    }
  }
}

/** A handler that acts randomly and records events that violate the `Call` contract. */
class CheckingHandler {
  readonly violations: string[] = [];
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  open(call: ServerCall): ServerCallEvents {
    let [isFinished, isHalfClosed] = [false, false];
    const act = (): void => {
      if (isFinished) return;
      const random = this.#random;
      if (random.chance(0.3)) call.send(new Uint8Array(random.pick([0, 10, 70_000])));
      if (random.chance(0.2)) call.pauseInput();
      if (random.chance(0.3)) call.resumeInput();
      if (!random.chance(0.3)) return;
      isFinished = true;
      call.end(Status.OK, '');
    };
    const check = (event: string): void => {
      if (isFinished) this.violations.push(`${event} after the end`);
      if (event === 'message' && isHalfClosed) this.violations.push('a message after half close');
    };
    act();
    return {
      message: () => {
        check('message');
        act();
      },
      halfClosed: () => {
        check('half close');
        isHalfClosed = true;
        act();
      },
      cancelled: () => {
        check('cancelled');
        isFinished = true;
      },
      drained: () => {
        check('drained');
        act();
      },
    };
  }
}

test(`the server tolerates random frames (SEED=${seed})`, () => {
  const random = new Random(seed);
  let responses = 0;
  for (let round = 0; round < 1_000; round++) {
    const loop = new FakeEventLoop();
    const [, socket] = TestSocket.pair(loop);
    const checker = new CheckingHandler(random.fork());
    const peer = peerAt('');
    const server = new MuxServer(socket, TEST_CALLS, checker, peer, () => {}, loop.ports);
    server.allowUnary();
    socket.events = server;
    // Only some rounds include frames that close the connection immediately.
    const isWild = random.chance(0.1);
    server.message(
      encodeLinkFrames([0, 1].map((headersIndex) => ({ ...HEADERS_FRAME, headersIndex }))),
    );
    for (let n = 0; n < 6 && !socket.isClosed; n++) {
      const frames = Array.from({ length: 1 + random.below(5) }, () => randomFrame(random));
      const sane = frames.filter(({ type }) => type !== 'answer' && type !== 'end');
      server.message(encodeLinkFrames(isWild ? frames : sane));
      loop.pass(random.below(8));
    }
    responses += socket.sent.flat().filter(({ type }) => type === 'answer').length;
    socket.destroy('the test is over');
    loop.run();
    expect(checker.violations).toEqual([]);
    expect(server.openCalls).toBe(0);
  }
  expect(responses).toBeGreaterThan(50);
});

test(`the client tolerates random frames and ends each call once (SEED=${seed})`, () => {
  const random = new Random(seed);
  for (let round = 0; round < 1_000; round++) {
    const loop = new FakeEventLoop();
    const [socket] = TestSocket.pair(loop);
    const owner = { members() {}, closed() {} };
    const client = new MuxClient(socket, TEST_CALLS, owner, loop.ports);
    socket.events = client;
    client.welcomed({ type: 'welcome', frames: 2, callsMax: 3, version: '' });
    const ends = [0, 0, 0, 0];
    let late = 0;
    for (const i of ends.keys()) {
      const call = client.open(METHOD, EMPTY_METADATA, random.pick([null, 10]), {
        message: () => {
          if ((ends[i] ?? 0) > 0) late++;
          if (random.chance(0.3)) call.pauseInput();
          if (random.chance(0.3)) call.resumeInput();
        },
        ended: () => (ends[i] = (ends[i] ?? 0) + 1),
        drained() {},
      });
      call.send(Uint8Array.of(1));
      if (random.chance(0.7)) call.halfClose();
    }
    for (let n = 0; n < 6 && !socket.isClosed; n++) {
      const frames = Array.from({ length: 1 + random.below(4) }, () => randomFrame(random));
      client.message(encodeLinkFrames(frames.filter(({ type }) => type !== 'open')));
      loop.pass(random.below(8));
    }
    socket.destroy('the test is over');
    loop.run();
    expect([ends, late]).toEqual([[1, 1, 1, 1], 0]);
    expect(client.openCalls).toBe(0);
  }
});

test('disconnects a client that keeps sending and never reads', () => {
  const loop = new FakeEventLoop();
  const [, socket] = TestSocket.pair(loop);
  const checker = new CheckingHandler(new Random(1));
  const options = { ...TEST_CALLS, callsMax: 10 };
  const server = new MuxServer(socket, options, checker, peerAt(''), () => {}, loop.ports);
  const pings = encodeLinkFrames(Array.from({ length: 1_000 }, () => ({ type: 'ping', token: 1 })));
  for (let n = 0; n < 100 && !socket.isClosed; n++) server.message(pings);
  expect(socket.reason).toBe('the client is not reading its responses');
});

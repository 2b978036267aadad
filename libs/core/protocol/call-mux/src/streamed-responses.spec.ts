import {
  ChunkedMessage,
  EMPTY_BYTES,
  EMPTY_METADATA,
  type FragmentFlow,
  Status,
  StreamedMessage,
  type UnaryClientCall,
  type UnaryHandler,
  collectUnary,
  peerAt,
} from '@conclave/base';
import { MuxClient, MuxServer } from './index.js';
import { FakeEventLoop, TEST_CALLS, TestSocket } from './testing/pair.js';

const KIB = 1024;

/** Starts a call whose response has 1 MiB, of which nothing has been produced. */
function setUp(sendsLengths: boolean) {
  const loop = new FakeEventLoop();
  const [near, far] = TestSocket.pair(loop);
  const source = { consumed: jest.fn(), cancel: jest.fn() };
  const message = new StreamedMessage(1024 * KIB, source);
  const unary: UnaryHandler = {
    handle(responder, callId) {
      const call = { callId, requestBytes: 0, isFinished: true, cancel() {} };
      responder.onResponse(call, message);
      return call;
    },
    flush() {},
  };
  const handler = { unary: () => unary, open: collectUnary.bind(null, unary) };
  const client = new MuxClient(near, TEST_CALLS, { members() {}, closed() {} }, loop.ports);
  const server = new MuxServer(far, TEST_CALLS, handler, peerAt(''), () => {}, loop.ports);
  [near.events, far.events] = [client, server];
  client.allowUnary();
  server.allowUnary();
  if (sendsLengths) for (const end of [client, server]) end.useLinkFrames();
  const seen = { length: 0, bytes: 0, result: '', flow: null as FragmentFlow | null };
  const call: UnaryClientCall = {
    method: '/m',
    metadata: EMPTY_METADATA,
    writeSequence: null,
    timeoutMs: null,
    request: EMPTY_BYTES,
    callId: 0,
    isSent: false,
    onResponse: (whole) =>
      void (seen.result = `${whole instanceof ChunkedMessage} ${whole.length}`),
    onError: (code, text) => void (seen.result = `${code} ${text}`),
    streamStarted(length, flow) {
      Object.assign(seen, { length, flow });
      return (fragment) => void (seen.bytes += fragment.length);
    },
  };
  client.sendUnary(call);
  loop.run();
  const push = (kib: number): void => {
    message.push(new Uint8Array(kib * KIB));
    loop.run();
  };
  return { loop, near, client, server, call, message, source, seen, push };
}

test('announces the length, and sends fragments within the credit of a paused client', () => {
  const { loop, server, message, seen, push } = setUp(true);
  expect(seen.length).toBe(1024 * KIB);
  seen.flow?.pauseInput();
  push(100);
  expect(seen.bytes).toBe(100 * KIB);
  push(924);
  expect([seen.bytes, message.available]).toEqual([256 * KIB, 768 * KIB]);
  seen.flow?.resumeInput();
  loop.run();
  expect([seen.bytes, server.openCalls]).toEqual([1024 * KIB, 0]);
});

test('a client that does not support lengths receives the whole message', () => {
  const { near, seen, push } = setUp(false);
  push(100);
  push(924);
  expect(seen.result).toBe(`true ${1024 * KIB}`);
  expect(near.other?.sent.flat().some(({ type }) => type === 'length')).toBe(false);
});

test.each([true, false])('a failure ends only its own call (lengths: %s)', (sendsLengths) => {
  const { loop, near, server, message, seen, push } = setUp(sendsLengths);
  seen.flow?.pauseInput();
  push(500);
  message.fail(Status.UNAVAILABLE, 'evicted');
  loop.run();
  expect([seen.result, near.isClosed, server.openCalls]).toEqual(['14 evicted', false, 0]);
});

test.each(['cancel', 'close'])('%s stops the source', (how) => {
  const { loop, near, client, call, source, push } = setUp(true);
  push(100);
  if (how === 'cancel') client.cancelUnary(call);
  else near.close('');
  loop.run();
  expect(source.cancel).toHaveBeenCalledTimes(1);
});

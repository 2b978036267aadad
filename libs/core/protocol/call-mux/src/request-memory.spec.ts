/** How a link reports its requests and its backlog to the memory ledger. */
import {
  EMPTY_METADATA,
  type RequestAccount,
  Status,
  type TicketHolder,
  UNCOUNTED_REQUESTS,
  UNCOUNTED_TICKET,
  type UnaryHandler,
  collectUnary,
  peerAt,
} from '@conclave/base';
import { MuxClient } from './mux-client.js';
import { MuxServer } from './mux-server.js';
import { FakeEventLoop, TEST_CALLS, TestSocket } from './testing/pair.js';

const KIB = 1024;
const OPTIONS = { ...TEST_CALLS, callsMax: 1_000, linkBytesMax: 2 ** 30 };

function connect(account: RequestAccount, linkBytesMax = OPTIONS.linkBytesMax) {
  const loop = new FakeEventLoop();
  const [near, far] = TestSocket.pair(loop);
  const pending: ((responseBytes: number) => void)[] = [];
  const requests: Uint8Array[] = [];
  const unary: UnaryHandler = {
    handle(responder, callId, request) {
      requests.push(request);
      const call = { callId, requestBytes: request.length, isFinished: false, cancel() {} };
      pending.push((bytes) => responder.onResponse(call, new Uint8Array(bytes)));
      return call;
    },
    flush() {},
  };
  const handler = { unary: () => unary, open: collectUnary.bind(null, unary) };
  const client = new MuxClient(near, OPTIONS, { members() {}, closed() {} }, loop.ports);
  const server = new MuxServer(far, { ...OPTIONS, linkBytesMax }, handler, peerAt(''), () => {}, {
    ...loop.ports,
    account,
  });
  [near.events, far.events] = [client, server];
  for (const end of [client, server]) end.useLinkFrames();
  const results: string[] = [];
  const queue = (requestBytes: number): void => {
    client.sendUnary({
      method: '/m',
      metadata: EMPTY_METADATA,
      writeSequence: null,
      timeoutMs: null,
      request: new Uint8Array(requestBytes),
      callId: 0,
      isSent: false,
      onResponse: ({ length }) => void results.push(`${length}`),
      onError: (_code, text) => void results.push(text),
    });
  };
  /** Sends one batch. */
  const send = (...sizes: number[]): void => {
    for (const size of sizes) queue(size);
    loop.run();
  };
  return { loop, far, pending, requests, results, send };
}

test('small requests count until they end or the link closes, and may be refused', () => {
  let held = 0;
  const { loop, far, pending, results, send } = connect({
    ticket: () => UNCOUNTED_TICKET,
    admits: () => held < 200,
    hold: (length) => void (held += length),
    free: (length) => void (held -= length),
  });
  for (let i = 0; i < 3; i++) send(100);
  pending[0]?.(7);
  loop.run();
  expect([held, results]).toEqual([100, ['etcdserver: too many requests', '7']]);
  far.destroy('lost');
  expect(held).toBe(0);
});

test('a larger request in one frame waits for its ticket', () => {
  const holders: TicketHolder[] = [];
  const { loop, pending, send } = connect({
    ticket(_method, holder) {
      holders.push(holder);
      return { ...UNCOUNTED_TICKET, admits: (bytes) => bytes === 0 };
    },
    admits: () => true,
    hold() {},
    free() {},
  });
  send(30 * KIB);
  expect(pending).toHaveLength(0);
  holders[0]?.admitted();
  loop.run();
  expect(pending).toHaveLength(1);
});

test.each([true, false])(
  'a request does not retain its batch, if admitted at once: %s',
  (isNow) => {
    const holders: TicketHolder[] = [];
    const { loop, requests, send } = connect({
      ...UNCOUNTED_REQUESTS.account(),
      ticket(_method, holder) {
        holders.push(holder);
        return { ...UNCOUNTED_TICKET, admits: (bytes) => isNow || bytes === 0 };
      },
    });
    const sizes = [100, 20 * KIB, 30 * KIB, 40 * KIB];
    send(...sizes);
    if (!isNow) for (const holder of holders) holder.admitted();
    loop.run();
    expect(requests.map(({ buffer }) => buffer.byteLength)).toEqual(sizes);
  },
);

test('refused requests leave nothing in the buffers of the link', () => {
  let isFull = true;
  const account: RequestAccount = {
    ticket: (_method, holder) => ({
      ...UNCOUNTED_TICKET,
      admits(bytes) {
        if (isFull && bytes > 0) holder.abort(Status.RESOURCE_EXHAUSTED, 'refused');
        return !isFull || bytes === 0;
      },
    }),
    admits: () => true,
    hold() {},
    free() {},
  };
  const { pending, results, send } = connect(account, 100 * KIB);
  for (let i = 0; i < 5; i++) send(30 * KIB);
  isFull = false;
  send(30 * KIB);
  expect([results, pending.length]).toEqual([Array(5).fill('refused'), 1]);
});

test('responses behind a long backlog need a ticket, which may refuse them', () => {
  const { loop, pending, results, send } = connect({
    ticket: (method, holder) => ({
      ...UNCOUNTED_TICKET,
      responds() {
        holder.abort(Status.RESOURCE_EXHAUSTED, `refused ${method}`);
        return false;
      },
    }),
    admits: () => true,
    hold() {},
    free() {},
  });
  for (let i = 0; i < 300; i++) send(10);
  for (const respond of pending) respond(32 * KIB);
  loop.run();
  expect(results.filter((one) => one === 'refused /m')).toHaveLength(43);
  expect(results.filter((one) => one === `${32 * KIB}`)).toHaveLength(257);
});

/** A call retains its own request, but not the read that it came in. */
import {
  type CallHandler,
  Status,
  type TicketHolder,
  UNCOUNTED_REQUESTS,
  UNCOUNTED_TICKET,
} from '@conclave/base';
import { collectGarbage } from '@conclave/testkit/garbage';
import { HELLO, Wire, call, data, frame, headers, message, requestTo } from '../testing/wire.js';

const UNKNOWN_FRAME = 0xee;

const hang = (text: string): Buffer => call(1, text, requestTo('Hang'));

/** Processes a request at the start of a read of 64 KiB, and writes nothing. Returns the read. */
function readWith(wire: Wire, request: Buffer): WeakRef<object> {
  const filler = frame(UNKNOWN_FRAME, 0, 0, Buffer.alloc(16_000));
  const input = Buffer.concat([request, filler, filler, filler, filler]);
  expect(wire.connection.process(input, false)).toBe(input.length);
  return new WeakRef(input.buffer);
}

function connect(admits: (holder: TicketHolder) => boolean, unary?: CallHandler['unary']): Wire {
  const account = {
    ...UNCOUNTED_REQUESTS.account(),
    ticket: (_method: string, holder: TicketHolder) => ({
      ...UNCOUNTED_TICKET,
      admits: (bytes: number) => bytes === 0 || admits(holder),
    }),
  };
  return new Wire({}, undefined, unary, { ...UNCOUNTED_REQUESTS, account: () => account }).feed(
    HELLO,
  );
}

const texts = (messages: readonly Uint8Array[] = []): string[] =>
  messages.map((bytes) => Buffer.from(bytes).toString());

test('a unary call in progress', async () => {
  const messages: Uint8Array[] = [];
  const wire = connect(
    () => true,
    () => ({
      flush() {},
      handle(_responder, callId, bytes) {
        messages.push(bytes);
        return { callId, requestBytes: bytes.length, isFinished: false, cancel() {} };
      },
    }),
  );
  const read = readWith(wire, hang('small'));
  await collectGarbage();
  expect([read.deref(), texts(messages)]).toEqual([undefined, ['small']]);
});

test('a call that waits for memory, and is then admitted', async () => {
  let waiting: TicketHolder | undefined;
  let hasRoom = false;
  const wire = connect((holder) => {
    waiting = holder;
    return hasRoom;
  });
  const read = readWith(wire, hang('later'));
  await collectGarbage();
  expect([read.deref(), texts(wire.calls[0]?.messages)]).toEqual([undefined, []]);
  hasRoom = true;
  waiting?.admitted();
  expect(texts(wire.calls[0]?.messages)).toEqual(['later']);
});

test.each([5, 40_000])('a refused call of %i bytes whose status is not written yet', async (n) => {
  const wire = connect((holder) => {
    holder.abort(Status.RESOURCE_EXHAUSTED, 'refused');
    return false;
  });
  const read = readWith(wire, hang('x'.repeat(n)));
  await collectGarbage();
  expect([read.deref(), wire.connection.callCount]).toEqual([undefined, 1]);
  expect(wire.flush().transcript()).toContain(`END 1 ${Status.RESOURCE_EXHAUSTED}`);
});

test('a paused call that ends with unread messages', async () => {
  const wire = connect(() => true);
  wire.feed(headers(1, requestTo('Hang'))).calls[0]!.call.pauseInput();
  const read = readWith(wire, data(1, message('unread')));
  wire.calls[0]!.call.end(Status.OK, '');
  await collectGarbage();
  expect([read.deref(), wire.connection.callCount]).toEqual([undefined, 1]);
});

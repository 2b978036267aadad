import { PassThrough } from 'node:stream';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { ACCEPTS_PER_ITERATION } from './accept-backlog.js';
import { ConnectionQueue } from './connection-queue.js';

/** Ten clients each send their number, and then a dot. Returns the input of the started handshakes. */
async function serve(waitedMs: number, leaving: readonly number[] = []): Promise<string> {
  let [nowMs, started, left] = [0, '', 0];
  const queue = new ConnectionQueue<PassThrough>({
    nowMs: () => nowMs,
    start: (socket) => (started += String(socket.read())),
    left: () => left++,
  });
  for (let i = 0; i < 10; i++) {
    const socket = new PassThrough();
    socket.write(String(i));
    queue.add(socket);
    socket.write('.');
    if (leaving.includes(i)) socket.end();
  }
  nowMs = waitedMs;
  for (let i = 0; i < 4; i++) await nextIteration();
  expect(left).toBe(leaving.length);
  return started;
}

test('starts handshakes in order, with all their input', async () => {
  expect(await serve(100)).toBe('0.1.2.3.4.5.6.7.8.9.');
});

test('starts the newest first only if a client has left after a long wait', async () => {
  expect(await serve(1_000)).toBe('0.1.2.3.4.5.6.7.8.9.');
  expect(await serve(1_000, [0])).toBe('9.8.7.6.5.4.3.2.1.');
});

test('starts no handshake for a client that has left', async () => {
  expect(await serve(100, [0, 5])).toBe('1.2.3.4.6.7.8.9.');
  expect(await serve(100, [0, 1, 2, 4, 5, 6, 7, 9])).toBe('3.8.');
});

test.each([
  [ACCEPTS_PER_ITERATION - 1, false, 2],
  [ACCEPTS_PER_ITERATION, false, 3],
  [ACCEPTS_PER_ITERATION, true, 2],
])(
  'with %i arrivals per iteration (spare time: %s), the first handshake starts in iteration %i',
  async (arrivals, hasTime, expected) => {
    const start = jest.fn();
    const queue = new ConnectionQueue<PassThrough>({
      nowMs: () => 0,
      hasTime: () => hasTime,
      start,
      left() {},
    });
    let iterations = 0;
    for (; start.mock.calls.length === 0 && iterations < 20; iterations++) {
      for (let i = 0; i < arrivals; i++) queue.add(new PassThrough());
      await nextIteration();
    }
    queue.close();
    expect(iterations).toBe(expected);
  },
);

test('the only connection of an address overtakes a backlog, but does not starve it', async () => {
  let order = '';
  const queue = new ConnectionQueue<PassThrough & { remoteAddress: string }>({
    nowMs: () => 0,
    start: ({ remoteAddress }) => (order += remoteAddress),
    left() {},
  });
  for (const remoteAddress of 'xxxxxabcde')
    queue.add(Object.assign(new PassThrough(), { remoteAddress }));
  while (!queue.isEmpty) await nextIteration();
  expect(order).toBe('xabxcdexxx');
});

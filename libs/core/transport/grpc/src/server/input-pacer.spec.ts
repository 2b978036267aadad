import { Readable } from 'node:stream';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { CALLS_PER_ITERATION, InputPacer } from './input-pacer.js';

const FULL = 'x'.repeat(64 * 1024);

let nowMs: number;
let pacer: InputPacer;
beforeEach(() => {
  nowMs = 0;
  pacer = new InputPacer(() => nowMs);
});

/** Each chunk starts `calls` calls and takes `ms`. */
async function connect(calls: number, ms = 0) {
  const connection = { socket: new Readable({ read() {} }), received: '' };
  pacer.read(connection.socket, (chunk) => {
    connection.received += chunk.toString();
    nowMs += ms;
    return calls;
  });
  connection.socket.on('end', () => (connection.received += '.'));
  await nextIteration();
  return connection;
}

test('pauses a connection that starts many calls, until the next iteration', async () => {
  const connection = await connect(CALLS_PER_ITERATION / 2);
  for (let i = 0; i < 3; i++) connection.socket.push(FULL);
  expect(connection.received).toHaveLength(2 * FULL.length);
  await nextIteration();
  expect([connection.received.length, connection.socket.isPaused()]).toEqual([
    3 * FULL.length,
    false,
  ]);
});

test('does not pause after a read that emptied the socket', async () => {
  const connection = await connect(CALLS_PER_ITERATION);
  for (const text of 'abc') connection.socket.push(text);
  expect(connection.received).toBe('abc');
});

test('bounds an iteration, loses no input, and does not delay a quiet connection', async () => {
  const busy = await Promise.all(Array.from({ length: 50 }, () => connect(1, 2)));
  const quiet = await connect(0);
  for (const text of ['a', 'b', 'c', null]) for (const { socket } of busy) socket.push(text);
  expect(nowMs).toBeLessThanOrEqual(40);
  busy.pop()?.socket.destroy();
  for (let i = 1; i <= 20; i++) {
    const startMs = nowMs;
    await nextIteration();
    quiet.socket.push('w');
    expect(quiet.received).toHaveLength(i);
    expect(nowMs - startMs).toBeLessThanOrEqual(30);
  }
  expect(busy.map(({ received }) => received)).toEqual(busy.map(() => 'abc.'));
});

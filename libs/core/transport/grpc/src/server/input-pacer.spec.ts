import { once } from 'node:events';
import { type AddressInfo, type Socket, connect as dial, createServer } from 'node:net';
import { Readable } from 'node:stream';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { CALLS_PER_ITERATION, InputPacer } from './input-pacer.js';

const FULL = 'x'.repeat(64 * 1024);

let nowMs: number;
let pacer: InputPacer;
beforeEach(() => {
  nowMs = 0;
  pacer = new InputPacer(() => nowMs);
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
});
afterEach(() => jest.useRealTimers());

/** Each chunk starts `calls` calls and takes `ms`. */
async function connect(calls: number, ms = 0) {
  const connection = {
    socket: new Readable({ read() {} }),
    received: '',
    backlogMs: 0,
    isSuspended: false,
    setSuspended: (isSuspended: boolean) => void (connection.isSuspended = isSuspended),
    process(chunk: Buffer) {
      connection.received += chunk.toString();
      connection.backlogMs = InputPacer.backlogMs;
      nowMs += ms;
      return calls;
    },
  };
  const input = pacer.read(connection.socket, connection);
  connection.socket.on('end', () => (connection.received += '.'));
  await nextIteration();
  return Object.assign(connection, { input });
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

test.each([
  [10, 1, true],
  [10, 0, false],
  [0.1, 1, false],
])(
  'with stale input, %d calls per read and %i failures, a connection is suspended: %s',
  async (calls, failures, isSuspended) => {
    const fleet = await Promise.all(Array.from({ length: 100 }, () => connect(calls, 10)));
    const light = await connect(0.01, 0.01);
    for (let i = 0; i < 200; i++) {
      if (i === 50 && failures > 0) fleet[0]?.input.skipped();
      for (const { socket } of [...fleet, light]) if (!socket.isPaused()) socket.push('a');
      await nextIteration();
    }
    expect(Math.max(...fleet.map((one) => one.backlogMs))).toBeGreaterThan(600);
    expect(fleet.filter((one) => one.isSuspended).length > 90).toBe(isSuspended);
    expect(light.isSuspended).toBe(false);

    for (let i = 0; i < 200; i++) {
      await nextIteration();
      nowMs += 10;
      jest.advanceTimersByTime(10);
    }
    expect([
      fleet.some((one) => one.isSuspended),
      InputPacer.backlogMs,
      jest.getTimerCount(),
    ]).toEqual([false, 0, 0]);
  },
);

test('a connection that has used little time does not wait for a round of the others', async () => {
  const fleet = await Promise.all(Array.from({ length: 50 }, () => connect(1, 5)));
  const light = await connect(1, 0.1);
  for (let i = 0; i < 200; i++) {
    for (const { socket } of [...fleet, light]) if (!socket.isPaused()) socket.push('a');
    await nextIteration();
  }
  expect(light.received.length).toBeGreaterThan(
    3 * Math.max(...fleet.map((one) => one.received.length)),
  );
});

test.each(['its interval', 'a release'])(
  'a rejection stops the reading of a socket until %s',
  async (end) => {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const client = dial((server.address() as AddressInfo).port, '127.0.0.1').setNoDelay();
    const [socket] = (await once(server, 'connection')) as [Socket];
    const chunks: string[] = [];
    const input = pacer.read(socket, {
      setSuspended() {},
      process(chunk) {
        if (chunks.push(chunk.toString()) === 1) input.rejected(400);
        return 1;
      },
    });
    client.write('a');
    await once(socket, 'data');
    for (const text of 'bcd') {
      await nextIteration();
      client.write(text);
    }
    const beforeEnd = [...chunks];
    if (end === 'a release') input.release();
    else jest.advanceTimersByTime(100);
    client.end();
    await once(socket, 'close');
    server.close();
    expect([beforeEnd, chunks.join('')]).toEqual([['a'], 'abcd']);
  },
);

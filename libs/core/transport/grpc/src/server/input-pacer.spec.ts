import { once } from 'node:events';
import { type AddressInfo, type Socket, connect as dial, createServer } from 'node:net';
import { Readable } from 'node:stream';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { NO_PROBE } from '@conclave/base';
import { CALLS_PER_ITERATION, InputPacer } from './input-pacer.js';

const FULL = 'x'.repeat(64 * 1024);
const IDLE = {
  isSuspendable: true,
  peer: { address: '' },
  countUnanswered: () => 0,
  allowStreams() {},
};

let nowMs: number;
let pacer: InputPacer;
beforeEach(() => {
  nowMs = 0;
  pacer = new InputPacer(NO_PROBE, () => nowMs);
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
});
afterEach(() => jest.useRealTimers());

/** Each chunk starts `calls` calls and takes `ms`. */
async function connect(calls: number, ms = 0) {
  const connection = {
    ...IDLE,
    socket: new Readable({ read() {} }),
    received: '',
    backlogMs: 0,
    isSuspended: false,
    allowStreams(count: number) {
      if (connection.isSuspended && count > 0) connection.socket.push('ack');
      connection.isSuspended = count === 0;
    },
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
  [75, 10, 1, true],
  [75, 10, 0, false],
  [150, 10, 0, true],
  [150, 0.1, 1, false],
])(
  '%i connections with stale input, %d calls per read and %i failures are suspended: %s',
  async (length, calls, failures, isSuspended) => {
    const fleet = await Promise.all(Array.from({ length }, () => connect(calls, 10)));
    const light = await connect(0.01, 0.01);
    for (let i = 0; i < 200; i++) {
      if (i === 50 && failures > 0) fleet[0]?.input.skipped();
      for (const { socket } of [...fleet, light]) if (!socket.isPaused()) socket.push('a');
      await nextIteration();
    }
    expect(Math.max(...fleet.map((one) => one.backlogMs))).toBeGreaterThan(600);
    expect(fleet.filter((one) => one.isSuspended).length > 0.9 * length).toBe(isSuspended);
    expect(light.isSuspended).toBe(false);

    for (let i = 0; i < 1_600; i++) {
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

test.each([
  ['is never empty', [FULL], true, true],
  ['is never empty, but exempt', [FULL], false, false],
  ['is emptied by each read', [`${FULL}x`], true, false],
  ['is emptied during each pause', [FULL, FULL, 'x'], true, false],
])('a single connection that %s', async (_name, chunks, isSuspendable, isSuspended) => {
  const connection = Object.assign(await connect(1_000), { isSuspendable });
  const socket = Object.assign(connection.socket, { bytesRead: 0 });
  const states: boolean[] = [];
  for (let i = 0; i < 120; i++) {
    while (!socket.isPaused()) {
      for (const chunk of chunks) {
        socket.bytesRead += chunk.length;
        socket.push(chunk);
      }
    }
    nowMs += 20;
    await nextIteration();
    jest.advanceTimersByTime(10);
    states.push(connection.isSuspended);
  }
  expect([...new Set(states.slice(60))]).toEqual([isSuspended]);
});

test('a burst after a silence does not suspend its connection', async () => {
  const connection = await connect(1_000);
  for (; nowMs < 10_000; nowMs += 2_000) connection.socket.push('a');
  expect(connection.isSuspended).toBe(false);
});

test('expensive reads are processed in slices, completely and in order', async () => {
  const socket = new Readable({ read() {} });
  let received = '';
  pacer.read(socket, {
    ...IDLE,
    process(chunk, _isLate, bytes) {
      received += chunk.toString('latin1', 0, bytes);
      nowMs += bytes / 8;
      return bytes;
    },
  });
  const text = Array.from({ length: 1_000 }, (_, i) => i).join();
  for (const part of [text.slice(0, 100), text.slice(100, 900), text.slice(900), null])
    socket.push(part);
  while (!socket.readableEnded) {
    const startMs = nowMs;
    await nextIteration();
    expect(nowMs - startMs).toBeLessThanOrEqual(60);
  }
  expect(received).toBe(text);
});

test('a stall of the process suspends no connection', async () => {
  const fleet = await Promise.all(Array.from({ length: 10 }, () => connect(10, 10)));
  for (let i = 0; i < 40; i++) {
    for (const { socket } of fleet) if (!socket.isPaused()) socket.push('a');
    if (i === 20) nowMs += 5_000;
    await nextIteration();
  }
  expect(fleet.some((one) => one.isSuspended)).toBe(false);
});

test('a connection that has used little time does not wait for a round of the others', async () => {
  const fleet = await Promise.all(Array.from({ length: 50 }, () => connect(4, 5)));
  const light = await connect(0.01, 0.1);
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
      ...IDLE,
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

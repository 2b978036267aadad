/** Resizing the backlog depends on a private field of Node.js. */
import { execFileSync } from 'node:child_process';
import { Server, Socket, connect as connectTo } from 'node:net';
import { NO_PROBE } from '@conclave/base';
import { ACCEPTS_PER_ITERATION, AcceptBacklog, BACKLOG_MAX } from '@conclave/overload';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { openListeningSocket } from './listening-socket.js';
import { createInputScheduler } from './system-input.js';

/** Prints how many of 100 connections the kernel has queued. On loopback, it decides at once. */
const CONNECT = `let connected = 0;
for (let i = 0; i < 100; i++)
  require('node:net').connect(process.argv[1], '127.0.0.1', () => connected++);
setImmediate(() => setImmediate(() => { console.log(connected); process.exit(); }));`;

// A listener reports its connections in the next iteration, which must not belong to the next test.
afterEach(() => new Promise(setImmediate));

linuxOnly(test)('a flood shortens the queue of the kernel', async () => {
  const input = createInputScheduler(NO_PROBE);
  const timers: (() => void)[] = [];
  jest.spyOn(input, 'after').mockImplementation((_ms, task) => void timers.push(task));
  const reported = new Promise<AcceptBacklog>((resolve) => {
    jest.spyOn(AcceptBacklog.prototype, 'accepted').mockImplementationOnce(function (
      this: AcceptBacklog,
    ) {
      resolve(this);
    });
  });
  const ports = { calls: null, input, probe: NO_PROBE };
  const server = await openListeningSocket({ host: '127.0.0.1', port: 0 }, ports, (socket) =>
    socket.destroy(),
  );
  const connect = (): number =>
    Number(execFileSync(process.execPath, ['-e', CONNECT, String(server.port)]));
  const before = connect();
  const backlog = await reported;
  for (let i = 0; i < 2; i++) backlog.accepted(ACCEPTS_PER_ITERATION);
  for (let i = 0; i < 2 * ACCEPTS_PER_ITERATION; i++) backlog.unanswered();
  timers.shift()?.();
  const after = connect();
  server.close();
  jest.restoreAllMocks();
  expect(before).toBe(100);
  expect(after).toBeLessThanOrEqual(2 * ACCEPTS_PER_ITERATION + 1);
});

linuxOnly(test).each([true, false])(
  'a connection does not rely on inheriting keepalive, if the system call returns %s',
  async (isEnabled) => {
    const enableKeepalive = jest.fn(() => isEnabled);
    const calls = { enableKeepalive, duplicate: () => -1, discardConnection: () => false };
    const ports = { calls, input: createInputScheduler(NO_PROBE), probe: NO_PROBE };
    const setKeepAlive = jest.spyOn(Socket.prototype, 'setKeepAlive');
    let accept: (socket: Socket) => void;
    const accepted = new Promise<Socket>((resolve) => (accept = resolve));
    const server = await openListeningSocket({ host: '127.0.0.1', port: 0 }, ports, (one) =>
      accept(one),
    );
    const client = connectTo(server.port, '127.0.0.1').on('error', () => undefined);
    const socket = await accepted;
    const { fd } = (socket as unknown as { _handle: { fd: number } })._handle;
    const fallbacks = setKeepAlive.mock.calls.length;
    for (const one of [client, socket]) one.destroy();
    server.close();
    jest.restoreAllMocks();
    expect(enableKeepalive.mock.calls).toEqual([[fd]]);
    expect(fallbacks).toBe(isEnabled ? 0 : 1);
  },
);

linuxOnly(test)('the queue is shortened again after its connections are discarded', async () => {
  const input = createInputScheduler(NO_PROBE);
  const after = jest.spyOn(input, 'after').mockImplementation(() => undefined);
  const listen = jest.spyOn(Server.prototype, 'listen');
  const reported = new Promise<AcceptBacklog>((resolve) => {
    jest.spyOn(AcceptBacklog.prototype, 'accepted').mockImplementationOnce(function (
      this: AcceptBacklog,
    ) {
      resolve(this);
    });
  });
  let queued = 100;
  const calls = {
    enableKeepalive: () => true,
    duplicate: () => -1,
    discardConnection: () => --queued > 0,
  };
  const ports = { calls, input, probe: NO_PROBE };
  const server = await openListeningSocket({ host: '127.0.0.1', port: 0 }, ports, (one) =>
    one.destroy(),
  );
  connectTo(server.port, '127.0.0.1')
    .on('error', () => undefined)
    .resume();
  const backlog = await reported;
  let size = BACKLOG_MAX;
  // As on gVisor.
  Object.assign((listen.mock.contexts[0] as { _handle: object })._handle, {
    listen: (wanted: number) => (size = wanted < queued ? size : wanted),
  });
  for (let i = 0; i < 2; i++) backlog.accepted(ACCEPTS_PER_ITERATION);
  for (let i = 0; i < 2 * ACCEPTS_PER_ITERATION; i++) backlog.unanswered();
  after.mock.calls[0]?.[1]();
  server.close();
  jest.restoreAllMocks();
  expect(size).toBe(2 * ACCEPTS_PER_ITERATION);
});

/** Resizing the backlog depends on a private field of Node.js. */
import { execFileSync } from 'node:child_process';
import { NO_PROBE } from '@conclave/base';
import { ACCEPTS_PER_ITERATION, AcceptBacklog } from '@conclave/overload';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { openListeningSocket } from './listening-socket.js';
import { createInputScheduler } from './system-input.js';

/** Prints how many of 100 connections the kernel has queued. On loopback, it decides at once. */
const CONNECT = `let connected = 0;
for (let i = 0; i < 100; i++)
  require('node:net').connect(process.argv[1], '127.0.0.1', () => connected++);
setImmediate(() => setImmediate(() => { console.log(connected); process.exit(); }));`;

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

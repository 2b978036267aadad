import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { Http1Backpressure } from './http1-backpressure.js';

const PUT = { method: 'PUT', url: '/api/keys/a' };

test.each([
  [10, 'PUT /api/keys/a', false],
  [100, 'PUT /api/keys/a', true],
  [100, 'POST /api/renew/a', false],
  [100, 'POST /v3/lease/keepalive', false],
  [100, 'PUT /v2/keys/leader', false],
  [100, 'GET /health', false],
])(
  'after an iteration of %i ms, a connection for %s waits: %s',
  async (iterationMs, line, waits) => {
    let nowMs = 0;
    const start = jest.fn();
    const backpressure = new Http1Backpressure(start, () => nowMs);
    backpressure.schedule(PUT, new EventEmitter(), () => {});
    nowMs += iterationMs;
    backpressure.schedule(PUT, new EventEmitter(), () => {});
    const socket = new PassThrough();
    socket.write(line);
    expect(backpressure.defers(socket as unknown as Socket)).toBe(waits);
    await nextIteration();
    await nextIteration();
    expect([start.mock.calls.length, String(socket.read())]).toEqual([Number(waits), line]);
    await nextIteration();
    nowMs += 1_000;
    backpressure.schedule(PUT, new EventEmitter(), () => {});
    expect(backpressure.isBusy).toBe(false);
  },
);

test('requests beyond the time of an iteration start later and in order, but a renewal starts at once', async () => {
  let [nowMs, started] = [0, ''];
  const backpressure = new Http1Backpressure(jest.fn(), () => nowMs);
  const send = (name: string, request = PUT): void =>
    backpressure.schedule(request, new EventEmitter(), () => {
      started += name;
      nowMs += 30;
    });
  for (const name of 'abcde') send(name);
  send('R', { method: 'POST', url: '/api/renew/a' });
  expect(started).toBe('abR');
  await nextIteration();
  send('f');
  expect(started).toBe('abRcd');
  await nextIteration();
  expect(started).toBe('abRcdef');
});

test.each([
  [100, false, 5],
  [400, false, 1],
  [400, true, 5],
  [4_000, false, 5],
])(
  '%i ms after a renewal (ended: %s), a busy server starts %i requests',
  async (ms, hasEnded, expected) => {
    let [nowMs, started] = [0, 0];
    const backpressure = new Http1Backpressure(jest.fn(), () => nowMs);
    const renewal = new EventEmitter();
    backpressure.schedule({ method: 'POST', url: '/api/renew/a' }, renewal, () => {});
    for (const takenMs of [ms, 0])
      backpressure.schedule(PUT, new EventEmitter(), () => (nowMs += takenMs));
    if (hasEnded) renewal.emit('close');
    for (let i = 0; i < 2; i++) await nextIteration();
    for (let i = 0; i < 9; i++)
      backpressure.schedule(
        PUT,
        new EventEmitter(),
        () => ([nowMs, started] = [nowMs + 10, started + 1]),
      );
    expect(started).toBe(expected);
    for (let i = 0; i < 9; i++) await nextIteration();
    expect(started).toBe(9);
  },
);

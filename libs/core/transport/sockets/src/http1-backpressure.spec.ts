import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { Http1Backpressure } from './http1-backpressure.js';

test.each([
  [10, 'PUT /api/keys/a', false],
  [100, 'PUT /api/keys/a', true],
  [100, 'POST /api/renew/a', false],
  [100, 'POST /v3/lease/keepalive', false],
  [100, 'GET /health', false],
])(
  'after an iteration of %i ms, a connection for %s waits: %s',
  async (iterationMs, line, waits) => {
    let nowMs = 0;
    const start = jest.fn();
    const backpressure = new Http1Backpressure(start, () => nowMs);
    backpressure.requestReceived();
    nowMs += iterationMs;
    backpressure.requestReceived();
    const socket = new PassThrough();
    socket.write(line);
    expect(backpressure.defers(socket as unknown as Socket)).toBe(waits);
    await nextIteration();
    expect([start.mock.calls.length, String(socket.read())]).toEqual([Number(waits), line]);
    nowMs += 1_000;
    backpressure.requestReceived();
    expect(backpressure.isBusy).toBe(false);
  },
);

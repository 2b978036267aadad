import { PassThrough } from 'node:stream';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { CALLS_PER_ITERATION, InputPacer } from './input-pacer.js';

const FULL = 64 * 1024;

describe('InputPacer', () => {
  it('pauses a connection that starts many calls, until the next iteration', async () => {
    const socket = new PassThrough().resume();
    const pacer = new InputPacer(socket);
    for (let i = 0; i < 2; i++) {
      pacer.onRead(FULL, CALLS_PER_ITERATION - 1);
      expect(socket.isPaused()).toBe(false);
      pacer.onRead(FULL, 1);
      expect(socket.isPaused()).toBe(true);
      await nextIteration();
      expect(socket.isPaused()).toBe(false);
    }
  });

  it('does not pause after a read that emptied the socket', () => {
    const socket = new PassThrough().resume();
    new InputPacer(socket).onRead(1_000, CALLS_PER_ITERATION);
    expect(socket.isPaused()).toBe(false);
  });
});

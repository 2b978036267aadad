import type { ServerCall, ServerCallEvents } from '@conclave/base';
import { HeldStream } from './held-stream.js';

test('a held call gets its message before the end that was waiting behind it', () => {
  const told: string[] = [];
  let applied = (): void => undefined;
  const handler: ServerCallEvents = {
    message: ([first]) => void told.push(`message ${first}`),
    halfClosed: () => void told.push('end'),
    cancelled: () => void told.push('cancelled'),
    drained: () => undefined,
  };
  // As the calls of gRPC: what came meanwhile is handed over while the input is resumed.
  const call = {
    pauseInput: () => void told.push('pause'),
    resumeInput: () => {
      held.message(Uint8Array.of(2));
      held.halfClosed();
    },
  } as unknown as ServerCall;
  const held = new HeldStream(
    call,
    (done) => {
      applied = () => done(null);
      return () => undefined;
    },
    () => handler,
  );
  held.message(Uint8Array.of(1));
  expect(told).toEqual(['pause']);
  applied();
  expect(told).toEqual(['pause', 'message 1', 'message 2', 'end']);
});

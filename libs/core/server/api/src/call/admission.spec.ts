import type { ServerCall, ServerCallEvents } from '@conclave/base';
import { HeldStream } from './admission.js';

test('delivers buffered messages before the input that resuming releases', () => {
  const events: string[] = [];
  let applied = (): void => undefined;
  const handler: ServerCallEvents = {
    message: ([first]) => void events.push(`message ${first}`),
    halfClosed: () => void events.push('end'),
    cancelled: () => void events.push('cancelled'),
    drained: () => undefined,
  };
  // Like a gRPC call, this delivers pending input synchronously when it is resumed.
  const call = {
    pauseInput: () => void events.push('pause'),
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
  expect(events).toEqual(['pause']);
  applied();
  expect(events).toEqual(['pause', 'message 1', 'message 2', 'end']);
});

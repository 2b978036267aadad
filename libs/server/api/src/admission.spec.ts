import { NOBODY } from '@conclave/auth';
import type { ServerCall, ServerCallEvents } from '@conclave/base';
import type { MethodRow } from '@conclave/wire';
import { admit } from './admission.js';
import type { ApiContext } from './context.js';

test('a held call gets its message before the end that was waiting behind it', () => {
  const told: string[] = [];
  let applied = (): void => undefined;
  const api = {
    access: { awaitedIndex: () => 7, methodRefusal: () => null, callerOf: () => NOBODY },
    requestTimeoutMs: 1_000,
    replica: {
      whenApplied: (_index: number, _ms: number, done: () => void) => {
        applied = done;
        return () => undefined;
      },
    },
  } as unknown as ApiContext;
  const handler: ServerCallEvents = {
    message: ([first]) => void told.push(`message ${first}`),
    halfClosed: () => void told.push('end'),
    cancelled: () => void told.push('cancelled'),
    drained: () => undefined,
  };
  // As the calls of gRPC: what came meanwhile is handed over while the input is resumed.
  const call = {
    head: {},
    pauseInput: () => void told.push('pause'),
    resumeInput: () => {
      held.message(Uint8Array.of(2));
      held.halfClosed();
    },
  } as unknown as ServerCall;
  const row = { rule: { shape: 'unary' }, right: 'user' } as unknown as MethodRow;
  const held = admit(api, row, call, () => handler);
  held.message(Uint8Array.of(1));
  expect(told).toEqual(['pause']);
  applied();
  expect(told).toEqual(['pause', 'message 1', 'message 2', 'end']);
});

import { MESSAGE_PREFIX_BYTES, putMessagePrefix, sendFramed } from './framed-messages.js';
import type { ServerCall } from './call.js';

test('sends messages one by one if the call does not support batches', () => {
  const messages = [[1, 2], [], Array.from({ length: 300 }, (_, i) => i & 0xff)];
  const framed = new Uint8Array(messages.flat().length + messages.length * MESSAGE_PREFIX_BYTES);
  let at = 0;
  for (const message of messages) {
    at = putMessagePrefix(message.length, framed, at);
    framed.set(message, at);
    at += message.length;
  }
  const sent: number[][] = [];
  const call = { send: (message: Uint8Array) => sent.push([...message]) < 3 };
  expect(sendFramed(call as unknown as ServerCall, framed, 3)).toBe(false);
  expect(sent).toEqual(messages);
});

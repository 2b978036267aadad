import { MESSAGE_PREFIX_BYTES, putMessagePrefix } from '@conclave/base';
import { CallOutput } from './call-output.js';

const message = (length: number, fill: number): Uint8Array => new Uint8Array(length).fill(fill);

function framed(messages: readonly Uint8Array[]): Uint8Array {
  const size = messages.reduce((sum, { length }) => sum + length + MESSAGE_PREFIX_BYTES, 0);
  const out = new Uint8Array(size);
  let at = 0;
  for (const one of messages) {
    at = putMessagePrefix(one.length, out, at);
    out.set(one, at);
    at += one.length;
  }
  return out;
}

test.each([1, 4, 7, 1_000])(
  'writes prefixed buffers like single messages, %d bytes at a time',
  (step) => {
    const messages = [message(3, 1), message(10, 2), message(0, 0), message(300, 3), message(9, 4)];
    const [first, second, third, fourth, fifth] = messages as [
      Uint8Array,
      Uint8Array,
      Uint8Array,
      Uint8Array,
      Uint8Array,
    ];
    const orders: ((output: CallOutput) => void)[] = [
      (output) => {
        output.pushFramed(framed([first, second]));
        output.push(third);
        output.pushFramed(framed([fourth]));
        output.pushFramed(framed([fifth]));
      },
      (output) => {
        output.push(first);
        output.pushFramed(framed([second, third, fourth]));
        output.push(fifth);
      },
    ];
    for (const push of orders) {
      const output = new CallOutput();
      push(output);
      const out = new Uint8Array(output.bytes);
      for (let at = 0; at < out.length; at += step) {
        output.take(out, at, Math.min(step, out.length - at));
      }
      expect([output.bytes, out]).toEqual([0, framed(messages)]);
    }
  },
);

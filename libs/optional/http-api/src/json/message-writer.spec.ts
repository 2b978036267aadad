import { StreamedMessage } from '@conclave/base';
import { type Codec, KeyValue, RangeResponse, ResponseHeader, TxnResponse } from '@conclave/wire';
import { MessagePlans } from './message-plan.js';
import { StreamedJson, writeMessage } from './message-writer.js';

const header = ResponseHeader.create({ memberId: 1n << 60n, revision: 300 });
const kvs = [0, 5, 200].map((bytes) =>
  KeyValue.create({ key: Uint8Array.of(1), version: 1, value: new Uint8Array(bytes).fill(9) }),
);
const RANGES = [{ header, kvs, more: true, count: 1_000 }, { header, kvs }, { header }, {}].map(
  (fields) => RangeResponse.create(fields),
);
const responses = RANGES.map((responseRange) => ({
  response: { $case: 'responseRange' as const, responseRange },
}));
const CASES: [Codec<object>, object][] = [
  ...RANGES.map((range): [Codec<object>, object] => [RangeResponse, range]),
  [TxnResponse, TxnResponse.create({ header, succeeded: true, responses })],
];

test.each([1, 7, 10_000])('writes the usual JSON from chunks of %d bytes', (step) => {
  const plans = new MessagePlans();
  for (const [codec, value] of CASES) {
    const bytes = codec.encode(value);
    const plan = plans.of(codec.typeName);
    const message = new StreamedMessage(bytes.length, { consumed() {}, cancel() {} });
    const json = new StreamedJson(message, plan, codec);
    let text = '';
    for (let at = 0; at < bytes.length; at += step) {
      message.push(bytes.subarray(at, at + step));
      text += json.next(20);
    }
    while (!json.isDone) text += json.next(20);
    expect(text).toBe(writeMessage(plan, value));
  }
});

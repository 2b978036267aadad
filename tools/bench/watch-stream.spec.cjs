'use strict';
const { WatchStream, createRequests } = require('./watch-stream.cjs');
const { bytesField, decodeMessage, numberField } = require('./workload.cjs');

const framed = (...fields) => {
  const message = Buffer.concat(fields);
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
};

it('encodes one create request per watcher', () => {
  const body = createRequests(Buffer.from('k'), 3);
  const length = body.length / 3;
  const create = decodeMessage(decodeMessage(body.subarray(length + 5, 2 * length)).get(1));
  expect(create.get(1).toString()).toBe('k');
});

it('counts responses regardless of chunk boundaries', () => {
  const header = bytesField(1, numberField(3, 1_000_000));
  const event = bytesField(11, Buffer.alloc(300, 0x5a));
  const all = Buffer.concat([
    framed(header, numberField(3, 1)),
    framed(header, numberField(2, 70_000), event, event),
    framed(header, numberField(2, -1n), numberField(3, 1), numberField(4, 1)),
    framed(header, numberField(2, 5), event),
  ]);
  for (const step of [1, 7, 300, all.length]) {
    const counts = { created: 0, canceled: 0, events: 0 };
    const stream = new WatchStream(counts);
    for (let at = 0; at < all.length; at += step) {
      stream.take(all, at, Math.min(all.length, at + step));
    }
    expect(counts).toEqual({ created: 2, canceled: 1, events: 3 });
  }
});

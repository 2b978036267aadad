/** Tests gzip-compressed requests, which etcd accepts. */
import { gzipSync } from 'node:zlib';

import { Flag, Frame } from '../http2/frames.js';
import { data, type Fields, headers, HELLO, message, requestTo, Wire } from '../testing/wire.js';

const GZIP: Fields = [['grpc-encoding', 'gzip']];
const BYTES_MAX = 100_000;

function compressed(body: Buffer): Buffer {
  const framed = message(body);
  framed[0] = 1;
  return framed;
}

const squeezed = (text: string): Buffer => compressed(gzipSync(text));

/** Returns the messages that the handler received, and the call's status and message. */
function request(method: string, more: Fields, ...messages: Buffer[]): [string[], string] {
  const wire = new Wire({ messageBytesMax: BYTES_MAX }).feed(HELLO);
  wire.feed(headers(1, requestTo(method, more)));
  for (const each of messages) wire.feed(data(1, each));
  wire.feed(data(1, [], Flag.END_STREAM));
  let end = '';
  for (const sent of wire.frames()) {
    if (sent.type !== Frame.HEADERS) continue;
    const fields = wire.fields(sent);
    end = `${fields.get('grpc-status')} ${fields.get('grpc-message') ?? ''}`.trim();
  }
  const got = wire.calls[0]?.messages.map((bytes) => Buffer.from(bytes).toString()) ?? [];
  return [got, end];
}

test('decompresses each message according to its flag', () => {
  const [got, end] = request(
    'Bidi',
    GZIP,
    squeezed('one'),
    message('two'),
    squeezed(''),
    squeezed('four'),
  );
  expect(got).toEqual(['one', 'two', '', 'four']);
  expect(end).toBe('0');
});

test('applies the size limit to the decompressed message', () => {
  expect(request('Unary', GZIP, squeezed('x'.repeat(BYTES_MAX)))[0][0]?.length).toBe(BYTES_MAX);
  const [got, end] = request('Unary', GZIP, squeezed('x'.repeat(BYTES_MAX + 1)));
  expect(got).toEqual([]);
  expect(end).toBe('8 grpc: received message after decompression larger than max 100000');
});

test('rejects invalid, truncated and undeclared gzip data', () => {
  const failed = '13 grpc: failed to decompress the message: gzip: ';
  expect(request('Unary', GZIP, compressed(Buffer.from('plain')))[1]).toBe(
    `${failed}incorrect header check`,
  );
  expect(request('Unary', GZIP, compressed(gzipSync('x'.repeat(999)).subarray(0, 20)))[1]).toBe(
    `${failed}unexpected end of file`,
  );
  expect(request('Unary', [['grpc-encoding', 'identity']], squeezed('x'))[1]).toBe(
    '13 grpc: compressed flag set with identity or empty encoding',
  );
});

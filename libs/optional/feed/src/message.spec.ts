import { type ByteString, toByteString, encodeUtf8 } from '@conclave/base';
import { buildMessage } from './message.js';

const HEADERS_BYTES_MAX = 1_024;

const NUMBER = Number.MAX_SAFE_INTEGER;

test('omits the key and value at the minimum size limit, and the remaining headers fit', () => {
  const key: ByteString = toByteString(encodeUtf8('k'.repeat(2_000)));
  const change = {
    type: 'put' as const,
    key,
    value: new Uint8Array(5_000_000),
    revision: NUMBER,
    createRevision: NUMBER,
    version: NUMBER,
    modRevision: NUMBER,
    lease: 2n ** 63n,
  };
  const item = { type: 'change' as const, change, sub: 9_999, count: 10_000, previous: NUMBER };
  const message = buildMessage(
    item,
    { sequence: NUMBER, segment: NUMBER, idSuffix: '-01234567' },
    {
      cluster: 'f'.repeat(16),
      source: () => `0123456789ab/${NUMBER}.${NUMBER}`,
      prefix: 'p',
      payloadBytesMax: HEADERS_BYTES_MAX,
      digest: () => 'd',
    },
  );
  const headers = new Map(message.headers);
  expect(headers.get('Conclave-Omitted')).toBe('key,value');
  expect(message.payload.length).toBe(0);
  const own = message.headers.reduce(
    (sum, [name, value]) => sum + name.length + value.length + 4,
    0,
  );
  // Publishing adds the message ID and the expectation headers.
  const expected = [
    'Nats-Msg-Id: '.length + message.id.length + 2,
    'Nats-Expected-Last-Sequence: '.length + 16 + 2,
    'Nats-Expected-Stream: '.length + 255 + 2,
  ].reduce((sum, bytes) => sum + bytes, 'NATS/1.0\r\n\r\n'.length);
  expect(own + expected).toBeLessThanOrEqual(HEADERS_BYTES_MAX);
});

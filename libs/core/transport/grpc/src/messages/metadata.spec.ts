import { peerAt } from '@conclave/base';

import {
  decodeBinary,
  encodeStatusText,
  parseRequestHeaders,
  parseTimeout,
  responseContentType,
} from './metadata.js';

describe('grpc-timeout', () => {
  test.each([
    ['1H', 3_600_000],
    ['2M', 120_000],
    ['5S', 5000],
    ['99999999m', 99_999_999],
    ['1u', 0.001],
    ['1n', 0.000001],
    ['0S', 0],
  ])('parses %s as %d ms', (text, ms) => expect(parseTimeout(text)).toBeCloseTo(ms, 9));

  test.each(['', 'S', '1', '123456789S', '-1S', '1.5S', ' 1S', '1s', '1__proto__', '1 S', '0x1S'])(
    'rejects %p',
    (text) => expect(parseTimeout(text)).toBeNull(),
  );
});

test.each([
  ['plain text', 'plain text'],
  ['100%', '100%25'],
  ['é\n', '%C3%A9%0A'],
  [' a b ', '%20a b%20'],
  ['', ''],
])('encodes grpc-message %p as %p', (text, encoded) => {
  expect(encodeStatusText(text)).toBe(encoded);
  expect(decodeURIComponent(encoded)).toBe(text);
});

test.each([
  ['application/grpc', 'application/grpc'],
  ['application/grpc+proto', 'application/grpc+proto'],
  ['Application/GRPC;charset=x', 'application/grpc'],
  ['application/grpcx', null],
  ['application/json', null],
  ['', null],
])('responds to content type %p with %p', (calls, expected) => {
  expect(responseContentType(calls)).toBe(expected);
});

test('decodes binary metadata with or without padding and rejects invalid base64', () => {
  expect(decodeBinary('AP+A')).toBe('\u0000\u00ff\u0080');
  expect(decodeBinary('AP8')).toBe('\u0000\u00ff');
  expect(decodeBinary('AP8=')).toBe('\u0000\u00ff');
  expect(decodeBinary('AA==,AP8=')).toBe('\u0000');
  expect(decodeBinary('!!')).toBeNull();
  expect(decodeBinary('=AAA')).toBeNull();
});

test('uses the first value of a repeated header and accepts __proto__ as a name', () => {
  const fields = [':method', 'POST', ':path', '/a.B/C', 'content-type', 'application/grpc'];
  const result = parseRequestHeaders(
    [...fields, 'token', 'first', 'Token', 'second', '__proto__', 'x'],
    peerAt('p'),
  );
  expect(result.ok && [...result.headers.metadata]).toEqual([
    ['token', 'first'],
    ['__proto__', 'x'],
  ]);
  expect(result.ok && result.service).toBe('a.B');
});

import { encodeUtf8 } from '../utf8.js';
import {
  truncateText,
  decodeEditableText,
  escapeBytes,
  escapeText,
  decodeStrictUtf8,
} from './display-text.js';

test('escapes control and bidirectional characters', () => {
  expect(escapeText('a\x1b[31m\r\n\tb')).toBe('a\\x1b[31m\\r\\n\tb');
  expect(escapeText('x\u009b31m\u202ey\u2066')).toBe('x\\x9b31m\\u202ey\\u2066');
  expect(escapeText('Grüße 😀 日本')).toBe('Grüße 😀 日本');
});

test('escapes invalid UTF-8 without losing bytes', () => {
  expect(escapeBytes(Uint8Array.of(0x61, 0xff, 0, 0x62))).toBe('a\\xff\\x00b');
  expect(escapeBytes(encodeUtf8('ü\n'))).toBe('ü\\n');
});

test('treats only losslessly decodable bytes as text', () => {
  const mark = encodeUtf8('\ufeffa');
  expect(encodeUtf8(decodeStrictUtf8(mark) ?? '')).toEqual(mark);
  expect(decodeStrictUtf8(Uint8Array.of(0xed, 0xa0, 0x80))).toBeNull();
  expect(decodeEditableText(encodeUtf8('a\r\n\tb'))).toBe('a\r\n\tb');
  expect(decodeEditableText(encodeUtf8('a\0'))).toBeNull();
});

test('truncates at character boundaries', () => {
  expect([
    truncateText('abc', 3),
    truncateText('abcd', 3),
    truncateText('😀😀😀', 2),
    truncateText('a', 0),
  ]).toEqual(['abc', 'ab…', '😀…', '']);
});

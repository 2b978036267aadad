import { encodeUtf8 } from '../utf8.js';
import { cutText, linesTextOf, shownBytes, shownText, textOf } from './display-text.js';

test('escapes control and bidirectional characters', () => {
  expect(shownText('a\x1b[31m\r\n\tb')).toBe('a\\x1b[31m\\r\\n\tb');
  expect(shownText('x\u009b31m\u202ey\u2066')).toBe('x\\x9b31m\\u202ey\\u2066');
  expect(shownText('Grüße 😀 日本')).toBe('Grüße 😀 日本');
});

test('escapes invalid UTF-8 without losing bytes', () => {
  expect(shownBytes(Uint8Array.of(0x61, 0xff, 0, 0x62))).toBe('a\\xff\\x00b');
  expect(shownBytes(encodeUtf8('ü\n'))).toBe('ü\\n');
});

test('treats only losslessly decodable bytes as text', () => {
  const mark = encodeUtf8('\ufeffa');
  expect(encodeUtf8(textOf(mark) ?? '')).toEqual(mark);
  expect(textOf(Uint8Array.of(0xed, 0xa0, 0x80))).toBeNull();
  expect(linesTextOf(encodeUtf8('a\r\n\tb'))).toBe('a\r\n\tb');
  expect(linesTextOf(encodeUtf8('a\0'))).toBeNull();
});

test('truncates at character boundaries', () => {
  expect([cutText('abc', 3), cutText('abcd', 3), cutText('😀😀😀', 2), cutText('a', 0)]).toEqual([
    ...['abc', 'ab…', '😀…', ''],
  ]);
});

import { quoteText, quotedBytes, quotedLengthMax } from './quote-text.js';

test('escapes the characters that are unsafe in HTML and scripts, and no others', () => {
  expect(quoteText('<a>&\u2027\u2028\u2029\u202a"😀\ud800')).toBe(
    '"\\u003ca\\u003e\\u0026\u2027\\u2028\\u2029\u202a\\"😀\\ud800"',
  );
});

test.each([1, 300, 8_191, 8_192, 20_000])('quotedBytes equals quoteText for %i characters', (n) => {
  for (const character of 'a"<>&\0é€\u2028😀\ud800') {
    const text = character.repeat(n);
    expect(Buffer.from(quotedBytes(text)).toString()).toBe(quoteText(text));
    expect(JSON.parse(quoteText(text))).toBe(text);
  }
});

test('quotedLengthMax bounds every code unit, and is exact for printable ASCII', () => {
  const excess = (code: number): number => {
    const text = String.fromCharCode(code);
    return quotedLengthMax(text) - quotedBytes(text).length;
  };
  const codes = Array.from({ length: 0x10000 }, (_, code) => code);
  expect(codes.filter((code) => excess(code) < 0)).toEqual([]);
  expect(codes.slice(0x20, 0x80).filter((code) => excess(code) > 0)).toEqual([]);
});

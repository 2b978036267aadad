import { quoteText } from './quote-text.js';

test('escapes the characters that are unsafe in HTML and scripts, and no others', () => {
  expect(quoteText('<a>&\u2027\u2028\u2029\u202a"😀\ud800')).toBe(
    '"\\u003ca\\u003e\\u0026\u2027\\u2028\\u2029\u202a\\"😀\\ud800"',
  );
});

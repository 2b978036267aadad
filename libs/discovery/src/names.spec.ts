import { abbreviateToken } from './names.js';

test.each([
  ['0123456789abcdef', '0123...'],
  [
    'https://a:8087/0123456789abcdef/,https://b/v2/0123456789abcdef',
    'https://a:8087/0123.../,https://b/v2/0123...',
  ],
])('a log does not show the token in %s', (text, shown) => {
  expect(abbreviateToken(text)).toBe(shown);
});

import { decodeBase64, decodeBase64Url, encodeBase64, encodeBase64Url } from './base64.js';

test('encodes and decodes like Node.js for every length', () => {
  for (let length = 0; length < 260; length++) {
    const bytes = Uint8Array.from({ length }, (_, i) => (i * 7 + length) & 0xff);
    const standard = Buffer.from(bytes).toString('base64');
    const url = Buffer.from(bytes).toString('base64url');
    expect(encodeBase64(bytes)).toBe(standard);
    expect(encodeBase64Url(bytes)).toBe(url);
    expect(decodeBase64(standard)).toEqual(bytes);
    expect(decodeBase64Url(url)).toEqual(bytes);
  }
});

test.each(['a', 'abc', 'ab=c', 'ab*=', 'a===', '-_8=', 'YR==', 'YQ\n=='])('rejects %j', (text) => {
  expect(decodeBase64(text)).toBeNull();
});

test('rejects base64url of a length that no input has', () => {
  expect(decodeBase64Url('abcde')).toBeNull();
});

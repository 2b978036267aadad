import { encodeUtf8 } from '@conclave/base';
import { decodePasswordHash } from './password-hash.js';

test.each([
  ['', ''],
  ['YQ==', 'a'],
  ['YR==', 'a'],
  ['YWJ=', 'ab'],
  ['Pz8/fn5+', '???~~~'],
])('decodes %j', (text, hash) => {
  expect(decodePasswordHash(text)).toEqual(encodeUtf8(hash));
});

test.each(['a', 'abc', 'ab=c', 'ab*=', 'a===', '====', '-_8=', ' YQ=', 'YWJ\n'])(
  'rejects %j',
  (text) => {
    expect(decodePasswordHash(text)).toBeNull();
  },
);

import { encodeUtf8 } from '@conclave/base';
import { fieldToParam, keyToParam, paramToField, paramToKey } from './key-param.js';

test.each([
  ['text stands as it is', encodeUtf8('app/ä b'), 'app/ä b'],
  ['a percent sign is written out', encodeUtf8('100%25'), '100%2525'],
  ['bytes that are no text are written out', Uint8Array.of(0x61, 0xff, 0, 0x25), 'a%ff%00%25'],
  ['nothing is nothing', new Uint8Array(), ''],
])('%s, and is read back', (_name, key, param) => {
  expect(keyToParam(key)).toBe(param);
  expect(paramToKey(param)).toEqual(key);
});

test.each([
  ['what is typed is the key, also where it looks like an address', '', 'a%2Fb', 'a%252Fb'],
  ['a text is changed as text', '100%25', '100%20', '100%2520'],
  ['a byte that is no text stays one', 'a%ff', 'ab%ff', 'ab%ff'],
])('%s', (_name, before, typed, param) => {
  expect(fieldToParam(typed, before)).toBe(param);
  expect(paramToField(param)).toBe(typed);
});

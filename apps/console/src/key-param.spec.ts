import { encodeUtf8 } from '@conclave/base';
import { fieldToParam, keyToParam, paramToField, paramToKey } from './key-param.js';

test.each([
  ['leaves text unchanged', encodeUtf8('app/ä b'), 'app/ä b'],
  ['escapes a percent sign', encodeUtf8('100%25'), '100%2525'],
  ['escapes invalid UTF-8', Uint8Array.of(0x61, 0xff, 0, 0x25), 'a%ff%00%25'],
  ['encodes an empty key as an empty string', new Uint8Array(), ''],
])('%s, and round-trips', (_name, key, param) => {
  expect(keyToParam(key)).toBe(param);
  expect(paramToKey(param)).toEqual(key);
});

test.each([
  ['treats typed text literally, even if it looks percent-encoded', '', 'a%2Fb', 'a%252Fb'],
  ['edits a text key as text', '100%25', '100%20', '100%2520'],
  ['preserves a byte that is not valid UTF-8', 'a%ff', 'ab%ff', 'ab%ff'],
])('%s', (_name, before, typed, param) => {
  expect(fieldToParam(typed, before)).toBe(param);
  expect(paramToField(param)).toBe(typed);
});

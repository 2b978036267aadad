import { encodeUtf8 } from '@conclave/base';
import { KeyValue } from '@conclave/wire';
import { coloursFor } from '../../shared/terminal/output.js';
import { changeJson, changeText } from './change-text.js';

test('escapes terminal control characters in both text and JSON', async () => {
  // U+009B is the single-character form of `ESC [`.
  const after = KeyValue.create({
    key: encodeUtf8('a\x1b[31m\u009b31m'),
    value: encodeUtf8('b\x1b[31m\u009b31m'),
  });
  const change = { before: null, after };
  const style = { colours: coloursFor(false, {}), showSecrets: false };
  const shown = [changeJson(change, false), await changeText(change, false, style)];
  for (const text of shown) {
    for (const control of ['\x1b', '\u009b']) expect(text).not.toContain(control);
  }
  expect(JSON.parse(shown[0] as string)).toMatchObject({ key: 'a\x1b[31m\u009b31m' });
});

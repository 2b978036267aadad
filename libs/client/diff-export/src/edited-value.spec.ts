import { encodeUtf8 } from '@conclave/base';
import { fromEditorText, toEditorText } from './edited-value.js';

/** Returns the value that is stored after an editor applies `change`. */
function edited(value: Uint8Array | null, hex: boolean, change: (text: string) => string): unknown {
  const edit = toEditorText(value, hex);
  return edit === null ? null : fromEditorText(change(edit.text), edit.form);
}

test.each(['one line', 'one line\n', 'two\nlines', '\n', '\r\n', 'a\r\nb\r\n', ''])(
  'preserves the unedited value %j',
  (text) => {
    const value = encodeUtf8(text);
    expect(edited(value, false, (shown) => shown)).toEqual(value);
    expect(edited(value, true, (shown) => shown)).toEqual(value);
  },
);

test('removes the newline that an editor adds, and keeps an existing one', () => {
  expect(edited(encodeUtf8('a'), false, (text) => text.replace('a', 'b'))).toEqual(encodeUtf8('b'));
  expect(edited(encodeUtf8('a\n'), false, () => 'b\n')).toEqual(encodeUtf8('b\n'));
  expect(edited(null, false, () => 'new\n')).toEqual(encodeUtf8('new'));
});

test('edits binary values only in hex mode', () => {
  const value = Uint8Array.from({ length: 20 }, (_, i) => 250 + i);
  expect(toEditorText(value, false)).toBeNull();
  expect(toEditorText(encodeUtf8('old\rMac\r'), false)).toBeNull();
  expect(toEditorText(value, true)?.text).toBe(
    'fa fb fc fd fe ff 00 01 02 03 04 05 06 07 08 09\n0a 0b 0c 0d\n',
  );
  expect(edited(value, true, () => 'FF 0\n0')).toEqual(Uint8Array.of(255, 0));
  expect(edited(value, true, () => 'f')).toContain('odd number of hexadecimal digits');
  expect(edited(value, true, () => 'fg')).toContain('"g" is not a hexadecimal digit');
});

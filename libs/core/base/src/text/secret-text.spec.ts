import { secretText } from './secret-text.js';

test.each([
  ['no line break', Buffer.from('pä ss')],
  ['a line break', Buffer.from('pä ss\n')],
  ['blank lines', Buffer.from('\npä ss\n \n\n')],
  ['a carriage return', Buffer.from('pä ss\r')],
  ['a byte order mark and CRLF', Buffer.from('\ufeffpä ss\r\n')],
  ['UTF-16 without a byte order mark', Buffer.from('pä ss\n', 'utf16le')],
  ['big-endian UTF-16 without a byte order mark', Buffer.from('pä ss', 'utf16le').swap16()],
  ['UTF-16', Buffer.from('\ufeffpä ss\r\n\r\n', 'utf16le')],
])('a secret is the same with %s', (_, bytes) => {
  expect(secretText(bytes)).toEqual({ ok: true, text: 'pä ss' });
});

test.each([
  [' a \n', ' a '],
  ['a\r\n\r\nb\r\n', 'a\n\nb'],
  [' \n\n', ''],
])('%j is decoded as %j', (content, text) => {
  expect(secretText(Buffer.from(content))).toEqual({ ok: true, text });
});

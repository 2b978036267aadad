import { fileText } from './file-text.js';

const TEXT = 'name: Zürich\ndata-dir: /数据/😀\n';

function utf16(text: string, isBig: boolean): Uint8Array {
  const bytes = Buffer.from(text, 'utf16le');
  return isBig ? bytes.swap16() : bytes;
}

test.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a BOM', Buffer.from(`\ufeff${TEXT}`)],
  ['lines ended by CR LF', Buffer.from(TEXT.replaceAll('\n', '\r\n'))],
  ['lines ended by CR', Buffer.from(TEXT.replaceAll('\n', '\r'))],
  ['UTF-16 with a BOM', utf16(`\ufeff${TEXT}`, false)],
  ['big-endian UTF-16 with a BOM', utf16(`\ufeff${TEXT}`, true)],
])('decodes %s', (_, bytes) => {
  expect(fileText(bytes)).toEqual({ ok: true, text: TEXT });
});

test('accepts the replacement character and an empty file', () => {
  expect(fileText(Buffer.from('\ufffd'))).toEqual({ ok: true, text: '\ufffd' });
  expect(fileText(new Uint8Array(0))).toEqual({ ok: true, text: '' });
});

test.each([
  ['a Windows code page', Buffer.from(TEXT.slice(0, 13), 'latin1'), 'line 1 is not valid UTF-8'],
  [
    'an invalid byte in line 3',
    Buffer.from('a: 1\r\nb: 2\r\nc: \x80', 'latin1'),
    'line 3 is not valid UTF-8',
  ],
  ['a character cut at the end', Buffer.from('é').subarray(0, 1), 'line 1 is not valid UTF-8'],
  ['half of a pair in UTF-16', utf16('\ufeffa\n\ud800b', false), 'line 2 is not valid UTF-16LE'],
  ['UTF-16 cut in a character', utf16('\ufeffa', true).subarray(0, 3), 'not valid UTF-16BE'],
  ['UTF-16 without a BOM', utf16('a: 1', false), 'UTF-16 without a byte order mark'],
  ['big-endian UTF-16 without a BOM', utf16('a: 1', true), 'UTF-16 without a byte order mark'],
  ['UTF-32', Uint8Array.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0), 'UTF-32'],
  ['binary data', Uint8Array.of(1, 2, 0, 3), 'NUL bytes'],
])('rejects %s and explains the fix', (_, bytes, reason) => {
  const read = fileText(bytes);
  expect(read).toMatchObject({ ok: false, reason: expect.stringContaining(reason) });
  expect(read).toMatchObject({ reason: expect.stringContaining('save the file as UTF-8') });
});

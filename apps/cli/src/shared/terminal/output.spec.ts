import { CapturedOutput } from '../../testing/cli.js';
import { ErrorOutput, coloursFor } from './output.js';

test('uses colors only on a terminal, and respects NO_COLOR', () => {
  const terminal = new CapturedOutput(true);
  terminal.text(coloursFor(true, { TERM: 'xterm' }).bad('no\x1b[32m'));
  expect(terminal.captured).toBe('\x1b[31mno\\x1b[32m\x1b[0m');
  const plain = [
    coloursFor(false, { TERM: 'xterm' }),
    coloursFor(true, { NO_COLOR: '1' }),
    coloursFor(true, { TERM: 'dumb' }),
  ];
  expect(plain.map((colours) => colours.bad('no'))).toEqual(['no', 'no', 'no']);
});

test.each([
  ['\x1b]0;title\x07', '\\x1b]0;title\\x07'],
  ['a\rb\b\x7f\u009b2J\u202e', 'a\\rb\\x08\\x7f\\x9b2J\\u202e'],
  // The second half of 🐀 is the mark of a color.
  ['a\tb\nü 🐀 👩\u200d💻', 'a\tb\nü 🐀 👩\u200d💻'],
])('%j is escaped on a terminal, and unchanged in a pipe', (text, shown) => {
  for (const isTerminal of [true, false]) {
    const output = new CapturedOutput(isTerminal);
    output.print(text);
    output.bytes(Buffer.from(text));
    const expected = isTerminal ? shown : text;
    expect(output.captured).toBe(`${expected}\n${expected}`);
  }
});

test('invalid UTF-8 is escaped on a terminal, without affecting other lines', () => {
  const terminal = new CapturedOutput(true);
  terminal.bytes(Buffer.concat([Buffer.from('ü\x1b\n'), Buffer.of(0x9b, 0x41, 10)]));
  expect(terminal.captured).toBe('ü\\x1b\n\\x9bA\n');
});

test('standard error omits the credentials of URLs, including a malformed one from a flag', () => {
  let written = '';
  class Captured extends ErrorOutput {
    protected override write(bytes: Uint8Array): void {
      written += Buffer.from(bytes).toString();
    }
  }
  new Captured(['--from', 's3://key:a/b@bucket'], {}).print('s3://key:a/b@bucket, http://a:b@c');
  expect(written).toBe('s3://...@bucket, http://...@c\n');
});

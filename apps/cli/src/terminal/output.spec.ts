import { coloursFor } from './output.js';

test('uses colors only on a terminal, and respects NO_COLOR', () => {
  expect(coloursFor(true, { TERM: 'xterm' }).bad('no')).toBe('\x1b[31mno\x1b[0m');
  const plain = [
    coloursFor(false, { TERM: 'xterm' }),
    coloursFor(true, { NO_COLOR: '1' }),
    coloursFor(true, { TERM: 'dumb' }),
  ];
  expect(plain.map((colours) => colours.bad('no'))).toEqual(['no', 'no', 'no']);
});

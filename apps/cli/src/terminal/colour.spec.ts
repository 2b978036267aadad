import { coloursFor } from './colour.js';

test('colours are for terminals whose user has not refused them', () => {
  expect(coloursFor(true, { TERM: 'xterm' }).bad('no')).toBe('\x1b[31mno\x1b[0m');
  const plain = [
    coloursFor(false, { TERM: 'xterm' }),
    coloursFor(true, { NO_COLOR: '1' }),
    coloursFor(true, { TERM: 'dumb' }),
  ];
  expect(plain.map((colours) => colours.bad('no'))).toEqual(['no', 'no', 'no']);
});

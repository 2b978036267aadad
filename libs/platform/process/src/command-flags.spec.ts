import { readFlags } from './command-flags.js';
import { parseWaitMs } from './flag-values.js';

describe('flags', () => {
  const spec = { values: ['rev'], switches: ['all'], short: { r: 'rev' } };

  test('values, switches and words stand in any order, and the last one wins', () => {
    const flags = readFlags(['a', '--rev=1', '-all', 'b', '-r', '2', '--', '--c'], spec);
    expect(flags).toEqual({
      values: new Map([['rev', '2']]),
      every: new Map([['rev', ['1', '2']]]),
      switches: new Set(['all']),
      switchedOff: new Set(),
      words: ['a', 'b', '--c'],
    });
  });

  test('a switch may be said to be off, and the last word on it counts', () => {
    const read = (...args: string[]) => readFlags(args, spec);
    expect(read('--all', '--all=false')).toMatchObject({ switchedOff: new Set(['all']) });
    expect(read('--all=false', '--all')).toMatchObject({ switchedOff: new Set() });
  });

  test.each([
    [['--what'], 'unknown flag --what'],
    [['--rev'], '--rev needs a value'],
    [['--all=maybe'], '--all must be true or false, got maybe'],
    [['--1'], 'unexpected --1'],
    // What may be a password is not repeated.
    [['--pasword=secret'], 'unknown flag --pasword'],
    [['-psecret'], 'unknown flag -p'],
  ])('%j is refused', (args, text) => {
    expect(readFlags(args, spec)).toBe(text);
  });

  test('durations are as Go writes them', () => {
    expect(['5s', '1m30s', '250ms', '1.5h'].map(parseWaitMs)).toEqual([5e3, 9e4, 250, 5.4e6]);
    expect(['', '5', 's', '5x', '5s '].map(parseWaitMs)).toEqual([null, null, null, null, null]);
  });
});

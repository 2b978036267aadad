import { readLogDump } from './log-dump-command.js';

const read = (text: string): ReturnType<typeof readLogDump> =>
  readLogDump(text === '' ? [] : text.split(' '));

describe('the arguments of log dump', () => {
  it.each(['--data-dir d --from 3 --to 9 --decode', '-data-dir=d -to=9 -from=3 -decode'])(
    'parses %s',
    (text) => {
      expect(read(text)).toEqual({ dataDir: 'd', from: 3, to: 9, decode: true, all: false });
    },
  );

  it('selects the whole log by default, and uses the last value of a repeated flag', () => {
    expect(read('--data-dir a --data-dir b --decode --decode=false')).toEqual({
      dataDir: 'b',
      from: 0,
      to: Number.MAX_SAFE_INTEGER,
      decode: false,
      all: false,
    });
  });

  it.each([
    ['', '--data-dir is required'],
    ['--data-dir', '--data-dir needs a value'],
    ['--data-dir d --from x', '--from must be a log index, got x'],
    ['--data-dir d --to -1', '--to must be a log index, got -1'],
    ['--data-dir d --from 99999999999999999', '--from must be a log index, got 99999999999999999'],
    ['--data-dir d --from 5 --to 4', '--from 5 is greater than --to 4'],
    ['--data-dir d extra', 'unexpected argument: extra'],
    ['--data-dir d --fast', 'unknown flag --fast'],
    ['--data-dir d --decod', 'unknown flag --decod, did you mean --decode?'],
    ['--data-dir d --all=maybe', '--all must be true or false, got maybe'],
  ])('rejects %p', (text, error) => {
    expect(read(text)).toBe(error);
  });
});

import { UsageError, defineCommand } from './command.js';

const FLAGS = {
  podBytes: [10, ''],
  seconds: [1, ''],
  faults: [null, ''],
  quick: [false, ''],
} as const;

async function parse(line: string): Promise<unknown> {
  let parsed: unknown;
  await defineCommand('', FLAGS, async (options) => void (parsed = options)).run(
    '',
    line.split(' '),
  );
  return parsed;
}

test('converts flags to the types of their defaults', async () => {
  expect(await parse('--pod-bytes 5 --seconds=0.5 --quick')).toEqual({
    podBytes: 5,
    seconds: 0.5,
    faults: null,
    quick: true,
  });
});

test.each(['--pod-bytes=0', '--pod-bytes=1.5', '--seconds=1s', '--faults=', '--what=x'])(
  'rejects %s',
  (line) => expect(parse(line)).rejects.toThrow(UsageError),
);

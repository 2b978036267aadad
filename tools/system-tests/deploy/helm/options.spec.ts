import { parseFlags } from '../../../command.js';
import { FLAGS, checkOptions } from './options.js';

const parse = (line: string) => checkOptions(parseFlags(FLAGS, line.split(' ')), ['wipe', 'scale']);

test('selects every profile and scenario unless some are named', () => {
  expect(
    parse('--helm --context test --image registry:5000/conclave:1 --set a=1 --set b=2'),
  ).toMatchObject({
    profiles: ['plain', 'secure', 'default'],
    scenarios: ['wipe', 'scale'],
    set: ['a=1', 'b=2'],
    upgradeImage: 'registry:5000/conclave:1',
  });
  expect(parse('--kubeconfig file --image a:1 --scenarios scale').scenarios).toEqual(['scale']);
});

test.each([
  ['--image a:1', 'never uses the default cluster'],
  ['--context= --image a:1', 'never uses the default cluster'],
  ['--context test --image registry:5000/conclave', 'must be NAME:TAG'],
  ['--context test --image a:1 --scenarios wipe,x', '--scenarios must be among wipe, scale'],
  ['--context test --image a:1 --large-megabytes 0', 'positive integer, got 0'],
])('rejects %s', (line, message) => {
  expect(() => parse(line)).toThrow(message);
});

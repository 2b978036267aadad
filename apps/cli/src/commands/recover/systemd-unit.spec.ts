import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseUnit } from './systemd-unit.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-unit-'));
afterAll(() => rmSync(directory, { recursive: true }));

test('a host without the unit has no settings', () => {
  expect([parseUnit(''), parseUnit('LoadState=not-found\n')]).toEqual([null, null]);
});

test('files override the variables of the unit, and both expand in its arguments', () => {
  const file = join(directory, 'my settings');
  const lines = [
    '# ETCD_NAME=comment',
    'ETCD_NAME = n1 \r',
    `A='it "is"'`,
    'B="two',
    'lines \\"x\\""',
    'C=a,\\',
    'b',
    'ARGS=--x 1',
  ];
  writeFileSync(file, lines.join('\n'));
  const shown = [
    'ExecStart={ path=conclave-node ; argv[]=conclave-node $ARGS --name=${ETCD_NAME} ; ignore_errors=no ; pid=0 }',
    'Environment=ETCD_NAME=host "ETCD_DATA_DIR=/my data" EMPTY=',
    `EnvironmentFiles=${directory}/missing (ignore_errors=yes)`,
    `EnvironmentFiles=${file} (ignore_errors=no)`,
    'WorkingDirectory=/var/lib/conclave',
    'User=conclave',
    'LoadState=loaded',
  ];
  expect(parseUnit(shown.join('\n'))).toEqual({
    args: ['--x', '1', '--name=n1'],
    environment: {
      ETCD_NAME: 'n1',
      ETCD_DATA_DIR: '/my data',
      EMPTY: '',
      A: 'it "is"',
      B: 'two\nlines "x"',
      C: 'a,b',
      ARGS: '--x 1',
    },
    user: 'conclave',
    directory: '/var/lib/conclave',
    doubt: null,
  });
});

const unitWith = (...lines: string[]) => parseUnit(['LoadState=loaded', ...lines].join('\n'));

test.each([
  [`'--name "n 1" --x=""'`, ['--name', 'n 1', '--x=']],
  [`"--name='it\\"s' ''"`, ['--name=it"s', '']],
  [`'a\\ b "c\\"d" "e f'`, ['a b', 'c"d', 'e f']],
  [`--name "n1"`, ['--name', 'n1']],
  [`"/data"/n1`, ['/data/n1']],
])('ARGS=%s has the arguments %j', (value, expected) => {
  writeFileSync(join(directory, 'args'), `ARGS=${value}\n`);
  const unit = unitWith(
    'ExecStart={ argv[]=conclave-node $ARGS $${ARGS} ; ignore_errors=no }',
    `EnvironmentFiles=${directory}/args (ignore_errors=no)`,
  );
  expect(unit?.args).toEqual([...expected, '${ARGS}']);
});

test.each([
  ['conf.d/*.env', '2.env'],
  ['c*/[!2].en?', '1.env'],
  ['conf.d/*3*', undefined],
  ['missing/*', undefined],
])('the last environment file of %s is %s', (pattern, expected) => {
  mkdirSync(join(directory, 'conf.d'), { recursive: true });
  for (const name of ['2.env', '1.env', '.3.env', '4-env', '5.env.old'])
    writeFileSync(join(directory, 'conf.d', name), `FILE=${name}`);
  const unit = unitWith(`EnvironmentFiles=${directory}/${pattern} (ignore_errors=yes)`);
  expect(unit?.environment['FILE']).toBe(expected);
});

test.each([
  ['missing* (ignore_errors=no)', 'does not exist'],
  ['[[:digit:]] (ignore_errors=yes)', 'cannot expand'],
])('the environment file %s is an error', (setting, error) => {
  expect(() => unitWith(`EnvironmentFiles=${directory}/${setting}`)).toThrow(error);
});

test('UnsetEnvironment removes variables', () => {
  const unit = unitWith('Environment=A=1 B=2 C=3', 'UnsetEnvironment=A B=2 C=4');
  expect(unit?.environment).toEqual({ C: '3' });
});

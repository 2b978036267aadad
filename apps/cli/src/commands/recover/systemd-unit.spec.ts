import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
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
  });
});

/** The shell scripts of the Compose deployments, with stubs for the programs that they run. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse } from 'yaml';
import { DEPLOY } from './testing/test-host.js';

const DOCKER = `#!/bin/sh
case "$*" in
  *'config --services') echo certs ;;
  *'-T certs') echo issued ;;
  *'revoke /certs app') [ -z "$ERROR" ] || { echo "$ERROR" >&2; exit 1; } ;;
esac`;

test.each([
  ['', 0],
  ['finalize the upgrade, and repeat this command', 0],
  ['/certs/ca.key not found', 0],
  ['no leader', 1],
])('stack.sh revoke: if the commit reports "%s", the exit code is %d', (ERROR, status) => {
  const cwd = fs.mkdtempSync(join(tmpdir(), 'conclave-stack-'));
  fs.writeFileSync(join(cwd, 'docker'), DOCKER, { mode: 0o755 });
  const env = { ERROR, PATH: `${cwd}:${process.env['PATH']}` };
  const result = spawnSync('sh', [join(DEPLOY, 'stack.sh'), 'revoke', 'app'], {
    cwd,
    env,
    encoding: 'utf8',
  });
  fs.rmSync(cwd, { recursive: true });
  expect(result).toMatchObject({
    status,
    stdout: `issued\nissued\n${status === 0 ? 'revoked app\n' : ''}`,
  });
});

test.each([true, false])(
  'the member runs, and is healthy only if init-access succeeds (%s)',
  (succeeds) => {
    const cwd = fs.mkdtempSync(join(tmpdir(), 'conclave-member-'));
    const { services } = parse(fs.readFileSync(join(DEPLOY, 'three-hosts/compose.yml'), 'utf8'));
    const script = (services.member.command[2] as string)
      .replace(/\/tmp|\/secrets\/access/g, '.')
      .replace('conclavectl', `${succeeds}`)
      .replace('conclave-node', 'echo running');
    const { stdout } = spawnSync('sh', ['-c', script], { cwd, encoding: 'utf8' });
    const files = fs.readdirSync(cwd);
    fs.rmSync(cwd, { recursive: true });
    expect([stdout, files]).toEqual(['running\n', succeeds ? [] : ['starting']]);
  },
);

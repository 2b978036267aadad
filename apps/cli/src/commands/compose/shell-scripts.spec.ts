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

/** Runs a script of `deploy` with `docker` as a stub. */
function runScript(docker: string, [script = '', ...args]: string[], variables = {}) {
  const cwd = fs.mkdtempSync(join(tmpdir(), 'conclave-stack-'));
  fs.writeFileSync(join(cwd, 'docker'), docker, { mode: 0o755 });
  const env = { ...variables, PATH: `${cwd}:${process.env['PATH']}` };
  const result = spawnSync('sh', [join(DEPLOY, script), ...args], { cwd, env, encoding: 'utf8' });
  fs.rmSync(cwd, { recursive: true });
  return result;
}

test.each([
  ['', 0],
  ['no leader', 1],
])('stack.sh revoke: if the commit reports "%s", the exit code is %d', (ERROR, status) => {
  expect(runScript(DOCKER, ['stack.sh', 'revoke', 'app'], { ERROR })).toMatchObject({
    status,
    stdout: `issued\nissued\n${status === 0 ? 'revoked app\n' : ''}`,
  });
});

const DOCKER_WITH_FAILING_MEMBER = `#!/bin/sh
case "$*" in
  *'config --services') printf '%s\\n' node1 node2 node3 gateway1 ;;
  *'{{.Health}}'*) printf '%s healthy id\\n' $HEALTHY ;;
  *"--wait $FAILING") exit 1 ;;
esac`;

test.each([
  ['at first', { HEALTHY: 'node1 node2 node3', FAILING: 'node1' }],
  ['when it is run again', { HEALTHY: 'node1 node3', FAILING: 'node2' }],
])('rolling-update.sh stops at a member that exits, %s', (_, variables) => {
  expect(runScript(DOCKER_WITH_FAILING_MEMBER, ['rolling-update.sh'], variables)).toMatchObject({
    status: 1,
    stdout: `updating ${variables.FAILING}\n`,
    stderr: expect.stringContaining(`docker compose logs --tail 20 ${variables.FAILING}`),
  });
});

const DOCKER_WITH_REFUSAL = `#!/bin/sh
case "$*" in
  *'config --services') printf '%s\\n' discovery node1 node2 node3 gateway1 ;;
  *'{{.Health}}'*) printf '%s healthy id\\n' node1 node2 node3 ;;
  *--help) echo "\${HELP:---dry-run}" ;;
  *"DRY_RUN=true $REFUSING") echo "$OUTPUT"; exit 1 ;;
esac`;

test.each([
  { REFUSING: 'node3', OUTPUT: 'plan: refuse' },
  { REFUSING: 'gateway1', OUTPUT: 'invalid value' },
])('rolling-update.sh restarts nothing if $REFUSING would not start', (variables) => {
  expect(runScript(DOCKER_WITH_REFUSAL, ['rolling-update.sh'], variables)).toMatchObject({
    status: 1,
    stdout: 'checking the new image and settings\n',
    stderr: expect.stringContaining(variables.OUTPUT),
  });
});

test.each([
  ['a member would wait', { REFUSING: 'node3', OUTPUT: 'plan: wait' }],
  ['the image is the previous release', { REFUSING: 'gateway1', HELP: '--name' }],
])('rolling-update.sh continues if %s', (_, variables) => {
  expect(runScript(DOCKER_WITH_REFUSAL, ['rolling-update.sh'], variables)).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('updating gateway1'),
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

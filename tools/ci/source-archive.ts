/** Runs `npm test` as a user would who is not root and has downloaded the sources without Git. */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import type { Pipeline } from './pipeline.js';

/** `.ci/run` sets these, and a user does not. */
const CI_VARIABLES = ['CI', 'FRESH_SEED', 'REQUIRE_PREREQUISITES', 'SLOW'];
const USER = 'nobody';

/** Tests the last commit. The user gets a copy of Node.js, which may be in root's home directory. */
export function testSourceArchive(pipeline: Pipeline): boolean {
  const home = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-archive-'));
  const isRoot = process.getuid?.() === 0;
  const environment = [
    ...CI_VARIABLES.map((name) => `-u ${name}`),
    'HOME="$WORK" TMPDIR="$WORK/tmp" npm_config_cache="$WORK/.npm" PATH="$WORK/bin:$PATH"',
  ].join(' ');
  const asUser = isRoot ? `setpriv --reuid=${USER} --regid="$(id -g ${USER})" --clear-groups` : '';
  const steps = [
    'mkdir "$WORK/bin" "$WORK/tmp" "$WORK/conclave"',
    'git archive HEAD | tar -x -C "$WORK/conclave"',
    'cp "$NODE" "$WORK/bin/node"',
    'cp -R "$(dirname "$(realpath "$(command -v npm)")")/.." "$WORK/npm"',
    'ln -s ../npm/bin/npm-cli.js "$WORK/bin/npm"',
    ...(isRoot ? [`chown -R ${USER} "$WORK"`] : []),
    'cd "$WORK/conclave"',
    `${asUser} env ${environment} npm test`,
  ];
  try {
    return pipeline.shell(steps.join(' && '), { WORK: home, NODE: process.execPath });
  } finally {
    fs.rmSync(home, { recursive: true, force: true });
  }
}

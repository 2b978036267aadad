// The `prepare` script. npm runs it before packing the repository. That includes an installation
// from a Git URL, for which npm clones the repository, installs its dependencies and packs the
// clone.
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const root = path.resolve(fileURLToPath(import.meta.url), '../../..');
const { npm_command: command, npm_config_global: isGlobal } = process.env;
/** True in a clone that npm made in its cache. */
const isNpmClone = path.basename(root).startsWith('git-clone');

if (isNpmClone && isGlobal === 'true') {
  // npm would install the clone globally, without its dependencies
  // (https://github.com/npm/cli/issues/8440).
  console.error('npm cannot build a git URL with --global. This does the same:');
  console.error('  npm install --global "$(npm pack --silent GIT-URL)"');
  process.exit(1);
}
// A plain `npm install` in a checkout also runs this script, but needs no build.
const isInstall = command === 'install' || command === 'ci';
if (!isInstall || isGlobal === 'true' || process.env.npm_config_local_prefix !== root) {
  if (!isNpmClone) run('tools/ensure-deps.mjs');
  run('tools/run.cjs', 'tools/build/bundle.ts');
  run('tools/run.cjs', 'tools/release/share-files.ts');
}

function run(...args) {
  const result = spawnSync(process.execPath, args, { cwd: root, stdio: 'inherit' });
  if (result.status !== 0) process.exit(result.status ?? 1);
}

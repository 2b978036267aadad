/**
 * Checks out a release so that its tests exercise the current build. The tests, their harness, the manual
 * and the examples are the release's own. The programs and the SDK are those in this repository's dist/.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { CURRENT_FEATURE } from '../../../apps/e2e/src/testing/release/features.js';
import { linkPackages } from '../../build/link-packages.js';
import { run, temporaryFolder } from '../../release/host.js';
import { ROOT } from '../../workspace/files.js';

/** The build, and the external programs that `.ci/run` installs. */
const SHARED_FOLDERS = ['dist', '.nx/checkers', '.nx/etcd', '.nx/nats', '.nx/schemathesis'];
/** Tests run these tools, whose released versions would build from the release's sources. */
const BUILD_TOOLS = [
  'tools/build/bundle.ts',
  'tools/build/client-package.ts',
  'tools/build/previous-release.ts',
  'tools/release/share-files.ts',
];
const START_WITHOUT_BUILD = "process.argv.splice(1, 1); await import('../' + process.argv[1]);";

/** Returns a temporary folder. It is a clone, because some tests require the Git history. */
export function checkOutWithCurrentBuild(release: string): string {
  const tree = fs.realpathSync(temporaryFolder());
  run('git', ['clone', '--quiet', '--shared', '--no-checkout', ROOT, tree]);
  run('git', ['-C', tree, 'checkout', '--quiet', release]);
  linkPackages(tree);
  fs.mkdirSync(path.join(tree, '.nx'));
  for (const folder of SHARED_FOLDERS) {
    fs.symlinkSync(path.join(ROOT, folder), path.join(tree, folder));
  }

  const client = path.join(ROOT, 'dist/client');
  fs.symlinkSync(client, path.join(tree, 'node_modules/@conclave/client'));
  const sdk = `module.exports = require(${JSON.stringify(client)});`;
  replaceFile(path.join(tree, 'libs/client/sdk/src/index.ts'), sdk);
  for (const tool of BUILD_TOOLS) replaceFile(path.join(tree, tool), forwardingScript(tool));
  // An npm script must neither install nor build, because both would change shared files.
  replaceFile(path.join(tree, 'tools/ensure-deps.mjs'), '');
  replaceFile(path.join(tree, 'tools/start.mjs'), START_WITHOUT_BUILD);
  // Tests wait until a new cluster has the build's feature number.
  const features = path.join(tree, 'apps/e2e/src/testing/release/features.ts');
  const source = fs.readFileSync(features, 'utf8');
  replaceFile(features, source.replace(/(?<=CURRENT_FEATURE = )\d+/, String(CURRENT_FEATURE)));
  return tree;
}

/** Throws if the release has no such file, because its tests would then silently use its own code. */
function replaceFile(file: string, text: string): void {
  fs.rmSync(file);
  fs.writeFileSync(file, text);
}

function forwardingScript(tool: string): string {
  const files = ['tools/run.cjs', tool].map((file) => path.join(ROOT, file));
  return `const args = [...${JSON.stringify(files)}, ...process.argv.slice(2)];
require('node:child_process').execFileSync(process.execPath, args, { stdio: 'inherit' });`;
}

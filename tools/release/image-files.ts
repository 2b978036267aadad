/**
 * Collects the files of the container image: the bundles, links to them in bin/, the health check, the
 * templates of `conclavectl compose`, and the packages with native addons, for this platform only.
 *
 *   node tools/run.cjs tools/release/image-files.ts FOLDER
 */
import * as fs from 'node:fs';
import { createRequire } from 'node:module';
import * as path from 'node:path';
import { ROOT } from '../workspace/files.js';
import { copy } from './host.js';
import { NATIVE_PACKAGES, PROGRAMS, copyProgramFiles } from './program-files.js';

const folder = process.argv[2] ?? '';
if (folder === '') {
  console.error('usage: node tools/run.cjs tools/release/image-files.ts FOLDER');
  process.exit(2);
}

copyProgramFiles(folder, process.arch);
fs.mkdirSync(path.join(folder, 'bin'), { recursive: true });
for (const name of PROGRAMS) fs.symlinkSync(`../dist/${name}.js`, path.join(folder, 'bin', name));
for (const file of ['healthcheck.js', 'make-certs.sh']) {
  copy(path.join(ROOT, 'deploy', file), path.join(folder, file));
}
for (const file of ['three-hosts', 'observe/alerts.yml', 'observe/grafana', 'wait-for-quorum.js']) {
  copy(path.join(ROOT, 'deploy', file), path.join(folder, 'deploy', file));
}
copy(path.join(ROOT, 'deploy/as-owner.sh'), path.join(folder, 'bin/as-owner'));
fs.chmodSync(path.join(folder, 'bin/as-owner'), 0o755);
// Fails the build if an addon does not load on this platform.
const requireFromImage = createRequire(path.resolve(folder, 'dist/conclave-node.js'));
for (const name of NATIVE_PACKAGES) requireFromImage(name);

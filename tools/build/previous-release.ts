/**
 * Builds the programs of an earlier commit, for upgrade tests and benchmarks, as
 * dist/conclave-node-COMMIT.js, dist/conclavectl-COMMIT.js and so on. It uses the installed
 * dependencies.
 *
 *   npm run build:release -- 5b6f9508 [node] [gateway] [discovery] [cli]      by default, all four
 */
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { ROOT, writeAtomically } from '../workspace/files.js';
import { buildOnce } from './build-once.js';
import { linkPackages } from './link-packages.js';
import type { bundleForNode } from './node-bundle.js';

const APPS = ['node', 'gateway', 'discovery', 'cli'];
/** Writing these files would take a large part of the build time. */
const UNUSED = ['docs', 'apps/e2e/src', '*/testdata/*', '*.spec.ts', '*.md'];

const [commit = '', ...named] = process.argv.slice(2);
const apps = named.length > 0 ? named : APPS;
const resolved = spawnSync('git', ['rev-parse', '--verify', `${commit}^{commit}`], { cwd: ROOT });
if (resolved.status !== 0) {
  console.error(`commit "${commit}" not found; in a shallow clone, run git fetch --unshallow`);
  process.exit(2);
}
if (!apps.every((app) => APPS.includes(app))) {
  console.error(`the programs must be among ${APPS.join(', ')}, got ${apps.join(', ')}`);
  process.exit(2);
}

const version = `${resolved.stdout.toString().trim()} ${apps.join()}`;
void buildOnce(path.join(ROOT, 'dist/stamps', `${commit}.json`), version, async () => {
  const tree = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-release-'));
  try {
    const args = ['archive', commit, '.', ...UNUSED.map((pattern) => `:!${pattern}`)];
    const archive = execFileSync('git', args, { cwd: ROOT, maxBuffer: 1 << 30 });
    execFileSync('tar', ['-x', '-C', tree], { input: archive });
    linkPackages(tree);
    await bundlePrograms(tree);
    const outputs = apps.flatMap((app) => copyToDist(tree, programName(app)));
    return [...outputs, path.join(ROOT, 'package-lock.json'), __filename];
  } finally {
    fs.rmSync(tree, { recursive: true, force: true });
  }
});

function programName(app: string): string {
  return app === 'cli' ? 'conclavectl' : `conclave-${app}`;
}

/** Uses the commit's own bundler settings. */
async function bundlePrograms(tree: string): Promise<void> {
  const entry = (app: string): string => path.join(tree, 'apps', app, 'src/main.ts');
  const bundler = path.join(tree, 'tools/build/node-bundle.ts');
  const own: { bundleForNode: typeof bundleForNode } = require(bundler);
  // The bundlers up to 0.7.0 require `featureMax`.
  const variant = { failpoints: false, featureMax: null, telemetry: true };
  for (const app of apps) {
    const output = path.join(tree, 'dist', programName(app));
    await own.bundleForNode(entry(app), `${output}.program.js`, variant);
    fs.copyFileSync(path.join(tree, 'tools/build/launcher.cjs'), `${output}.js`);
  }
}

/** From dist/, a bundle can resolve the installed packages that have native addons. */
function copyToDist(tree: string, name: string): string[] {
  return ['.program.js', '.js'].map((extension) => {
    const source = path.join(tree, 'dist', name + extension);
    const target = path.join(ROOT, 'dist', `${name}-${commit}${extension}`);
    writeAtomically(target, fs.readFileSync(source), 0o755);
    return target;
  });
}

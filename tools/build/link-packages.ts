/** Creates `node_modules` for the sources of an earlier commit, without an installation. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { ROOT } from '../workspace/files.js';
import { readPackages } from '../workspace/packages.js';

/** Links the installed third-party packages, and the commit's own workspace packages. */
export function linkPackages(tree: string): void {
  const own = path.join(tree, 'node_modules', '@conclave');
  fs.mkdirSync(own, { recursive: true });
  for (const name of fs.readdirSync(path.join(ROOT, 'node_modules'))) {
    if (name === '@conclave') continue;
    fs.symlinkSync(path.join(ROOT, 'node_modules', name), path.join(tree, 'node_modules', name));
  }
  for (const { directory, manifest } of readPackages(tree)) {
    fs.symlinkSync(path.join(tree, directory), path.join(tree, 'node_modules', manifest.name));
  }
}

// Finds the workspace packages.
import fs from 'node:fs';
import path from 'node:path';

/** Returns the package directories in `folder`, relative to `root`. Layer folders are searched too. */
export function packagesIn(root, folder) {
  return fs
    .readdirSync(path.join(root, folder), { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && entry.name !== 'node_modules')
    .map((entry) => `${folder}/${entry.name}`)
    .flatMap((directory) =>
      fs.existsSync(path.join(root, directory, 'package.json'))
        ? [directory]
        : packagesIn(root, directory),
    );
}

export function workspacePackages(root) {
  return [...packagesIn(root, 'libs'), ...packagesIn(root, 'apps')];
}

/**
 * Derives from each package.json what other files must repeat: the TypeScript project references, and the
 * workspace entries of package-lock.json. Only `npm install` changes the entries of third-party packages.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { formatJson, readJson } from '../workspace/files.js';
import {
  type WorkspacePackage,
  isPure,
  readPackages,
  workspaceDependencies,
} from '../workspace/packages.js';

export interface LockFile {
  version: string;
  packages: Record<string, { version?: string; resolved?: string; link?: boolean }>;
}

/** Returns the contents of the files, by path. */
export function workspaceFiles(root: string): Map<string, string> {
  const packages = readPackages(root);
  const references = packages.map(({ directory }) => ({ path: `./${directory}` }));
  return new Map([
    ['tsconfig.json', formatJson({ files: [], references })],
    ['package-lock.json', formatJson(lockFile(root, packages))],
    ...packages.map((one) => tsconfig(root, one, packages)),
  ]);
}

/** Keeps the settings of an existing file, other than `extends` and `references`. */
function tsconfig(
  root: string,
  owner: WorkspacePackage,
  packages: readonly WorkspacePackage[],
): [string, string] {
  const file = `${owner.directory}/tsconfig.json`;
  const relative = (target: string): string => path.posix.relative(owner.directory, target);
  const config = {
    ...(fs.existsSync(path.join(root, file)) ? readJson<object>(root, file) : {}),
    extends: relative(isPure(owner) ? 'tsconfig.pure.json' : 'tsconfig.package.json'),
    references: workspaceDependencies(owner, packages).map(({ directory }) => ({
      path: relative(directory),
    })),
  };
  return [file, formatJson(config)];
}

function lockFile(root: string, packages: readonly WorkspacePackage[]): LockFile {
  const lock = readJson<LockFile>(root, 'package-lock.json');
  const entries: [string, object][] = Object.entries(lock.packages).filter(
    ([key, { link }]) => key === '' || (key.includes('node_modules/') && link !== true),
  );
  const insertSorted = (key: string, entry: object): void => {
    const next = entries.findIndex(([other]) => other.localeCompare(key, 'en') > 0);
    entries.splice(next < 0 ? entries.length : next, 0, [key, entry]);
  };
  for (const { directory, manifest } of packages) {
    const { name, version, license, dependencies = {} } = manifest;
    const optional = Object.keys(dependencies).length > 0 ? { dependencies } : {};
    insertSorted(directory, { name, version, license, ...optional });
    insertSorted(`node_modules/${name}`, { resolved: directory, link: true });
  }
  return { ...lock, packages: Object.fromEntries(entries) };
}

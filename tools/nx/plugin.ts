/** Gives each workspace package its tags and targets. `targetDefaults` in nx.json configures the targets. */
import * as path from 'node:path';
import type { ProjectConfiguration } from 'nx/src/config/workspace-json-project-json';
import type { CreateNodes } from 'nx/src/project-graph/plugins/public-api';
import { readText } from '../workspace/files.js';
import {
  type WorkspacePackage,
  readPackages,
  workspaceDependencies,
} from '../workspace/packages.js';
import { isTestFile, listSources, packageName, parseImports } from '../workspace/sources.js';

export const name = 'conclave';

export const createNodes: CreateNodes = [
  '{libs,apps}/**/package.json',
  (_files, _options, { workspaceRoot }) => {
    const packages = readPackages(workspaceRoot);
    return packages.map((one) => [
      `${one.directory}/package.json`,
      { projects: { [one.directory]: inferProject(workspaceRoot, one, packages) } },
    ]);
  },
];

function inferProject(
  root: string,
  owner: WorkspacePackage,
  packages: readonly WorkspacePackage[],
): ProjectConfiguration {
  const testTarget = owner.directory === 'apps/e2e' ? 'e2e' : 'test';
  const app = testTarget === 'test' ? /^apps\/(.+)/.exec(owner.directory)?.[1] : undefined;
  // It takes about as long as restoring a cached result, and the apps share some output files.
  const build = { command: `node tools/run.cjs tools/build/bundle.ts --app ${app}`, cache: false };
  return {
    root: owner.directory,
    // The manifests of the apps set the same name, or `nx build gateway` would select the library.
    name: app ?? owner.manifest.name,
    tags: [...owner.tags],
    targets: { typecheck: {}, lint: {}, [testTarget]: {}, ...(app !== undefined && { build }) },
    namedInputs: {
      testImports: testImports(root, owner, packages).map(
        ({ directory }) => `{workspaceRoot}/${directory}/**/*`,
      ),
    },
  };
}

/**
 * Returns the packages that only the tests of `owner` load, directly or indirectly. They are inputs instead
 * of edges in the project graph, because tests may import higher layers, which would create cycles.
 */
function testImports(
  root: string,
  owner: WorkspacePackage,
  packages: readonly WorkspacePackage[],
): WorkspacePackage[] {
  const withDependencies = (start: WorkspacePackage[]): Set<WorkspacePackage> => {
    const found = new Set(start);
    for (const one of found)
      for (const next of workspaceDependencies(one, packages)) found.add(next);
    return found;
  };
  const targets = listSources(root, owner.directory)
    .filter(isTestFile)
    .flatMap((file) =>
      parseImports(readText(root, file)).map((specifier) =>
        specifier.startsWith('.') ? path.posix.join(file, '..', specifier) : packageName(specifier),
      ),
    );
  const imported = packages.filter(({ manifest, directory }) =>
    targets.some((target) => target === manifest.name || target.startsWith(`${directory}/`)),
  );
  const declared = withDependencies([owner]);
  return [...withDependencies(imported)].filter((one) => !declared.has(one));
}

/**
 * Enforces the boundary of the core, and the layers within it. A package's folder and tags limit the
 * dependencies that its package.json may declare, and its production code may import only those
 * dependencies. Tests may import any package.
 */
import { isBuiltin } from 'node:module';
import * as path from 'node:path';
import { readText } from '../workspace/files.js';
import {
  CORE_LAYERS,
  OUTER_LAYERS,
  type WorkspacePackage,
  isCore,
  isPure,
  layerOf,
  readPackages,
  workspaceDependencies,
} from '../workspace/packages.js';
import {
  isTestFile,
  listSources,
  packageName,
  parseImports,
  stripComments,
} from '../workspace/sources.js';
import { findCycles } from './cycles.js';

/** Its table of dependencies gives the reason for each third-party package. */
const ARCHITECTURE_PAGE = 'docs/internals/architecture.md';

/** The libraries that pure packages may use: their results depend only on their arguments. */
const DETERMINISTIC_LIBRARIES = ['@exodus/bytes', '@noble/hashes'];

/** The only file of the core that may import packages outside the core. */
const ASSEMBLY_FILE = 'apps/node/src/features.ts';

/** The layer of `conclavectl` below its subcommands. */
const CLI_SHARED = 'apps/cli/src/shared/';

export function checkBoundaries(root: string): string[] {
  const packages = readPackages(root);
  const documented = documentedDependencies(root);
  const cycles = findCycles(packages, (one) => workspaceDependencies(one, packages));
  return [
    ...packages.flatMap((one) => checkManifest(one, packages, documented)),
    ...packages.flatMap((one) => checkSources(root, one, packages)),
    ...cycles.map((cycle) => `dependency cycle: ${cycle.map((p) => p.directory).join(' -> ')}`),
  ];
}

/** Returns the names in the first column of the page's tables. `@scope/*` covers a whole scope. */
function documentedDependencies(root: string): Set<string> {
  const cells = readText(root, ARCHITECTURE_PAGE).match(/^\|[^|]*/gm) ?? [];
  return new Set(cells.join().match(/(?<=`)[@\w][^`\s]*(?=`)/g));
}

function checkManifest(
  owner: WorkspacePackage,
  packages: readonly WorkspacePackage[],
  documented: ReadonlySet<string>,
): string[] {
  const file = `${owner.directory}/package.json`;
  const layers = owner.directory.startsWith('libs/core/') ? CORE_LAYERS : OUTER_LAYERS;
  if (!layers.includes(layerOf(owner))) {
    return [`${file}: ${layerOf(owner)} is not a layer; use one of ${layers.join(', ')}`];
  }
  return Object.entries(owner.manifest.dependencies ?? {}).flatMap(([name, version]) => {
    const dependency = packages.find(({ manifest }) => manifest.name === name);
    const problem = dependency
      ? checkWorkspaceDependency(owner, dependency)
      : checkThirdPartyDependency(owner, name, version, documented);
    return problem === null ? [] : [`${file}: ${name} ${problem}`];
  });
}

function checkWorkspaceDependency(from: WorkspacePackage, to: WorkspacePackage): string | null {
  const [fromLayer, toLayer] = [layerOf(from), layerOf(to)];
  if (toLayer === 'apps') return 'is an app, not a library';
  if (toLayer === 'test-support' && fromLayer !== toLayer) return 'is only for tests';
  const rank = CORE_LAYERS.indexOf(fromLayer);
  if (rank >= 0 && !isCore(to)) return 'is not part of the core, but this package is';
  if (rank >= 0 && CORE_LAYERS.indexOf(toLayer) > rank) {
    return `is in layer ${toLayer}, which is above ${fromLayer}`;
  }
  return isPure(from) && !isPure(to) ? 'is not pure, but this package is' : null;
}

function checkThirdPartyDependency(
  owner: WorkspacePackage,
  name: string,
  version: string,
  documented: ReadonlySet<string>,
): string | null {
  if (isPure(owner) && !DETERMINISTIC_LIBRARIES.includes(name)) {
    return 'is not in DETERMINISTIC_LIBRARIES (tools/checks/boundaries.ts), but this package is pure';
  }
  if (!/^\d+\.\d+\.\d+(-[\w.]+)?$/.test(version)) return `must be pinned exactly, got ${version}`;
  const isDocumented = documented.has(name) || documented.has(name.replace(/\/.*/, '/*'));
  return isDocumented ? null : `is missing from the dependency tables in ${ARCHITECTURE_PAGE}`;
}

function checkSources(
  root: string,
  owner: WorkspacePackage,
  packages: readonly WorkspacePackage[],
): string[] {
  const outside = packages.filter((one) => !isCore(one)).map(({ manifest }) => manifest.name);
  return listSources(root, `${owner.directory}/src`).flatMap((file) => {
    const source = readText(root, file);
    const imports = isTestFile(file) ? [] : parseImports(source);
    const forbidden = isCore(owner) && file !== ASSEMBLY_FILE ? outside : [];
    const problems = imports.map(
      (specifier) =>
        checkImport(owner, file, specifier) ??
        (forbidden.includes(packageName(specifier))
          ? `imports ${specifier}, which is not part of the core; attach it in ${ASSEMBLY_FILE}`
          : null),
    );
    problems.push(checkMemberAssembly(owner, file, source));
    return problems.flatMap((problem) => (problem === null ? [] : [`${file}: ${problem}`]));
  });
}

function checkImport(owner: WorkspacePackage, file: string, specifier: string): string | null {
  if (specifier.startsWith('.')) {
    const target = path.posix.join(path.posix.dirname(file), specifier);
    if (file.startsWith(CLI_SHARED) && !target.startsWith(CLI_SHARED)) {
      return `imports ${specifier}, which is above the shared layer`;
    }
    const isInside = target.startsWith(`${owner.directory}/src/`);
    return isInside ? null : `imports ${specifier}, which is outside its package`;
  }
  if (isBuiltin(specifier)) return isPure(owner) ? `a pure package imports ${specifier}` : null;
  const name = packageName(specifier);
  if (owner.manifest.dependencies?.[name] !== undefined) return null;
  return `imports ${name}, which is not a dependency in its package.json`;
}

/** Ensures that tests and simulators run the member that ships. They may open a standalone log. */
function checkMemberAssembly(owner: WorkspacePackage, file: string, source: string): string | null {
  if (['@conclave/member', '@conclave/log'].includes(owner.manifest.name)) return null;
  const isTest = isTestFile(file) || layerOf(owner) === 'test-support';
  const pattern = isTest ? /\bnew Replica(?=\()/ : /\b(new Replica|createLogSync|openLog)(?=\()/;
  const call = pattern.exec(stripComments(source))?.[0];
  return call === undefined ? null : `calls ${call}; only @conclave/member may assemble a member`;
}

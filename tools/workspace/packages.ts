/** The workspace packages and their Nx tags. The Nx plugin and the boundary check both read this model. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { readJson } from './files.js';

/** The folders of `libs/core`, from lowest to highest. */
export const CORE_LAYERS = [
  'base',
  'protocol',
  'memory',
  'raft',
  'state',
  'server',
  'transport',
  'platform',
  'node',
];

/** The other folders of `libs`, and `apps`. */
export const OUTER_LAYERS = ['gateway', 'discovery', 'optional', 'client', 'test-support', 'apps'];

/** Packages in these layers always have the tag `pure`. Others can add it in their package.json. */
const PURE_LAYERS = ['base', 'protocol', 'memory', 'raft', 'state', 'server'];

export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
  readonly engines?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly nx?: { readonly tags?: readonly string[] };
}

export interface WorkspacePackage {
  /** Relative to the repository root. */
  readonly directory: string;
  readonly manifest: Manifest;
  /** `layer:NAME`, from the folder that holds the package, and possibly `pure`. */
  readonly tags: readonly string[];
}

export function readPackages(root: string): WorkspacePackage[] {
  return ['libs', 'apps']
    .flatMap((folder) => findPackages(root, folder))
    .map((directory) => {
      const manifest = readJson<Manifest>(root, `${directory}/package.json`);
      const [top, part = '', coreLayer = ''] = directory.split('/');
      const layer = top === 'apps' ? top : part === 'core' ? coreLayer : part;
      const purity = PURE_LAYERS.includes(layer) ? ['pure'] : [];
      const tags = [`layer:${layer}`, ...purity, ...(manifest.nx?.tags ?? [])];
      return { directory, manifest, tags };
    });
}

export function layerOf({ tags }: WorkspacePackage): string {
  return tags.find((tag) => tag.startsWith('layer:'))?.slice('layer:'.length) ?? '';
}

/** The member's program counts as core, although it is also where the optional features are attached. */
export function isCore({ directory }: WorkspacePackage): boolean {
  return directory.startsWith('libs/core/') || directory === 'apps/node';
}

export function isPure({ tags }: WorkspacePackage): boolean {
  return tags.includes('pure');
}

/** Returns the workspace packages among the direct dependencies of `dependent`. */
export function workspaceDependencies(
  dependent: WorkspacePackage,
  packages: readonly WorkspacePackage[],
): WorkspacePackage[] {
  return packages.filter(({ manifest }) => dependent.manifest.dependencies?.[manifest.name]);
}

function findPackages(root: string, folder: string): string[] {
  if (fs.existsSync(path.join(root, folder, 'package.json'))) return [folder];
  return fs
    .readdirSync(path.join(root, folder), { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && entry.name !== 'node_modules')
    .map((entry) => `${folder}/${entry.name}`)
    .sort()
    .flatMap((directory) => findPackages(root, directory));
}

/** Finds source files and their imports. */
import { listFiles } from './files.js';

const IMPORT =
  /^\s*(?:import|export)\s[^'"]*?from\s*['"]([^'"]+)['"]|^\s*import\s*['"]([^'"]+)['"]|\b(?:import|require)\(\s*['"]([^'"]+)['"]\s*\)/gm;

export function listSources(root: string, folder: string): string[] {
  return listFiles(root, folder).filter((file) => /\.([cm]?[jt]s|tsx)$/.test(file));
}

export function isTestFile(file: string): boolean {
  return /\.spec\.[cm]?[jt]s$|\/(testing|testdata)\//.test(file);
}

/** Removes the comments that start a line. A comment marker elsewhere may be part of a string. */
export function stripComments(source: string): string {
  return source.replace(/^\s*(\/\*[\s\S]*?\*\/|\/\/.*)/gm, '');
}

/** Returns the specifiers of all static, dynamic and type-only imports. */
export function parseImports(source: string): string[] {
  return [...stripComments(source).matchAll(IMPORT)].map((m) => m[1] ?? m[2] ?? m[3] ?? '');
}

/** `@scope/name/file` -> `@scope/name` */
export function packageName(specifier: string): string {
  return specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/');
}

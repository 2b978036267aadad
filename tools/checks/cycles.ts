/** Finds import cycles between files, including cycles through type-only and dynamic imports. */
import * as path from 'node:path';
import { readText } from '../workspace/files.js';
import { listSources, parseImports } from '../workspace/sources.js';

export function checkImportCycles(root: string): string[] {
  const files = new Set(['libs', 'apps', 'tools'].flatMap((folder) => listSources(root, folder)));
  const importedFiles = (file: string): string[] =>
    parseImports(readText(root, file))
      .filter((specifier) => specifier.startsWith('.'))
      .map((specifier) => path.posix.join(path.posix.dirname(file), specifier))
      .flatMap((target) => ['.js', '.ts', '.tsx'].map((to) => target.replace(/\.js$/, to)))
      .filter((target) => target !== file && files.has(target));
  return findCycles(files, importedFiles).map((cycle) => `import cycle: ${cycle.join(' -> ')}`);
}

/** Returns one cycle for each back edge of a depth-first search. A cycle ends with its first node. */
export function findCycles<T>(nodes: Iterable<T>, successors: (node: T) => T[]): T[][] {
  const cycles: T[][] = [];
  const visited = new Set<T>();
  const visit = (node: T, stack: T[]): void => {
    if (stack.includes(node)) cycles.push([...stack.slice(stack.indexOf(node)), node]);
    if (visited.has(node)) return;
    visited.add(node);
    for (const next of new Set(successors(node))) visit(next, [...stack, node]);
  };
  for (const node of nodes) visit(node, []);
  return cycles;
}

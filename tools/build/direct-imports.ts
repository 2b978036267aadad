/**
 * Rewrites each import from a package's index into imports from the files that define the names.
 *
 * esbuild evaluates the files behind `import()` on demand. An index, however, evaluates every file that any
 * part of the program uses, so each command of `conclavectl` would initialize the code of all the others.
 * Only packages that declare `"sideEffects": false` are bypassed. An import that this file does not
 * recognize stays as it is.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { Plugin } from 'esbuild';

const PACKAGE_IMPORT = /^import \{([^}]*)\} from '(@conclave\/[^']+)';/gm;
const NAMED_REEXPORT = /^export \{([^}]*)\} from '(\.[^']+)\.js';/gm;
const FULL_REEXPORT = /^export \* from '(\.[^']+)\.js';/gm;
const DECLARATION = /^export (?:abstract |async )?(?:class|const|enum|function\*?) (\w+)/gm;

/** The file that defines an export, and its name there. */
interface Definition {
  readonly file: string;
  readonly name: string;
}

export function directImports(): Plugin {
  return {
    name: 'direct-imports',
    setup({ onLoad, resolve }) {
      const exportsOf = exportReader();
      onLoad({ filter: /\.ts$/ }, async ({ path: file }) => {
        const source = await fs.promises.readFile(file, 'utf8');
        const from = { resolveDir: path.dirname(file), kind: 'import-statement' } as const;
        let contents = source;
        for (const [statement, list = '', specifier = ''] of source.matchAll(PACKAGE_IMPORT)) {
          const index = await resolve(specifier, from);
          if (index.sideEffects || index.errors.length > 0) continue;
          const imports = bindingsOf(list).map(([name, local]) => {
            const found = exportsOf(index.path).get(name) ?? { file: specifier, name };
            return `import { ${found.name} as ${local} } from ${JSON.stringify(found.file)};`;
          });
          // The source map needs the same line numbers.
          const lineEnds = statement.replace(/[^\n]/g, '');
          contents = contents.replace(statement, () => imports.join('') + lineEnds);
        }
        return { contents, loader: 'ts' };
      });
    },
  };
}

/** Returns a function that finds the definitions of a file's exports, and caches them. */
function exportReader(): (file: string) => ReadonlyMap<string, Definition> {
  const cache = new Map<string, ReadonlyMap<string, Definition>>();
  return function exportsOf(file) {
    const cached = cache.get(file);
    if (cached !== undefined) return cached;
    const source = fs.readFileSync(file, 'utf8');
    const sibling = (stem: string): string => path.resolve(path.dirname(file), `${stem}.ts`);
    const found = new Map<string, Definition>();
    for (const [, stem = ''] of source.matchAll(FULL_REEXPORT)) {
      for (const [name, definition] of exportsOf(sibling(stem))) found.set(name, definition);
    }
    for (const [, list = '', stem = ''] of source.matchAll(NAMED_REEXPORT)) {
      const other = sibling(stem);
      for (const [name, alias] of bindingsOf(list)) {
        found.set(alias, exportsOf(other).get(name) ?? { file: other, name });
      }
    }
    for (const [, name = ''] of source.matchAll(DECLARATION)) found.set(name, { file, name });
    cache.set(file, found);
    return found;
  };
}

/** Parses `a, b as c, type D` into pairs of a name and its alias, without the types. */
function bindingsOf(list: string): (readonly [string, string])[] {
  const bindings = list.split(',').map((binding) => binding.trim());
  return bindings
    .filter((binding) => binding !== '' && !binding.startsWith('type '))
    .map((binding) => {
      const [name = '', alias = name] = binding.split(' as ');
      return [name, alias];
    });
}

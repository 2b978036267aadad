/** Generates the API reference of @conclave/client from the compiler's declaration files. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { compileSdk } from '../build/sdk-declarations.js';
import { ROOT } from '../workspace/files.js';

const entry = path.join(ROOT, 'libs/client/sdk/dist/index.d.ts');

/** Yields `[file, names]` for each re-export in a file. */
function* exportsOf(file: string): Generator<[string, string[]]> {
  for (const [, names = '', from = ''] of read(file).matchAll(
    /export (?:type )?\{([^}]+)\} from '([^']+)'/g,
  )) {
    const list = names.split(',').map((name) => name.replace('type ', '').trim());
    yield [resolve(file, from), list.filter((name) => name !== '')];
  }
}

const read = (file: string): string => fs.readFileSync(file, 'utf8');

const resolve = (file: string, name: string): string =>
  path.resolve(path.dirname(file), name).replace(/\.js$/, '.d.ts');

/** Returns `{doc, code}` for a declaration and its overloads, or null if the file has none of that name. */
function declarationOf(file: string, name: string): { doc: string; code: string } | null {
  const comment = String.raw`(?:/\*\*((?:(?!\*/)[^])*)\*/\n)?`;
  const start = String.raw`(?:export )?(?:declare )?(?:abstract )?(?:class|interface|type|const|function) ${name}\b`;
  // The compiler indents the inside of a declaration. So it ends at the first unindented line that ends
  // with a semicolon or is a lone brace; a line such as `} | {` continues it.
  const rest = String.raw`(?:.*;$|[^]*?^(?:\}|\S.*;)$)`;
  const matches = [...read(file).matchAll(new RegExp(`^${comment}(${start}${rest})`, 'gm'))];
  if (matches.length === 0) return null;
  return {
    doc: matches.map(([, doc = '']) => plain(doc)).join('\n\n'),
    code: matches.map(([, , code]) => code).join('\n'),
  };
}

/** Strips the leading asterisks from a doc comment. */
function plain(doc: string): string {
  return doc.replace(/^[ \t]*\* ?/gm, '').trim();
}

/** Removes internal members, and inlines the members of a base class that is not exported. */
function publicLines(file: string, code: string, isExported: (name: string) => boolean): string[] {
  const lines = code.replace(/^export (declare )?/gm, '').split('\n');
  const lineAt = (i: number): string => lines[i] as string;
  const out: string[] = [];
  for (let i = 0; i < lines.length; i++) {
    if (lineAt(i).trim() === '#private;') continue;
    if (!isInternal(lines, i)) {
      out.push(lineAt(i));
      continue;
    }
    while (!lineAt(i).endsWith('*/')) i++;
    // Skip the member too, up to the semicolon at its own indentation.
    do i++;
    while (!/^ {4}\S.*;$|^ {4}\}.*;$/.test(lineAt(i)));
  }
  const [first = ''] = out;
  const base = / extends (\w+)/.exec(first)?.[1];
  if (base === undefined || isExported(base) || !first.startsWith('class')) return out;
  const from = new RegExp(`import (?:type )?\\{[^}]*\\b${base}\\b[^}]*\\} from '(\\.[^']+)'`).exec(
    read(file),
  );
  if (from?.[1] === undefined) return out;
  const declared = declarationOf(resolve(file, from[1]), base);
  if (declared === null) return out;
  const members = publicLines(resolve(file, from[1]), declared.code, isExported).slice(1, -1);
  const own = members.filter((line) => !/^ {4}(?:constructor\(|protected |abstract )/.test(line));
  return [first.replace(` extends ${base}`, ''), ...out.slice(1, -1), ...own, '}'];
}

function isInternal(lines: string[], i: number): boolean {
  if (!lines[i]?.trimStart().startsWith('/**')) return false;
  const end = lines.findIndex((line, k) => k >= i && line.endsWith('*/'));
  return lines.slice(i, end + 1).some((line) => line.includes('@internal'));
}

export function sdkPage(): string {
  compileSdk();
  // The RPC tables come from another package and are only mentioned in the introduction.
  const all = [...exportsOf(entry)].filter(([file]) => file.endsWith('.d.ts'));
  const names = new Set(all.flatMap(([, list]) => list));
  const parts = all.flatMap(([file, list]) =>
    list.map((name) => {
      const declared = declarationOf(file, name);
      if (declared === null) throw new Error(`${path.relative(ROOT, file)} has no ${name}`);
      const code = publicLines(file, declared.code, (base) => names.has(base));
      const body = code
        .join('\n')
        .replaceAll('[dispose]', '[Symbol.dispose]')
        .replaceAll('[asyncDispose]', '[Symbol.asyncDispose]')
        .replaceAll('    ', '  ');
      if (body.split('{').length !== body.split('}').length) {
        throw new Error(`the declaration of ${name} was cut off:\n${body}`);
      }
      const doc = declared.doc === '' ? [] : [declared.doc, ''];
      return { name, lines: [`## ${name}`, '', ...doc, '```ts', body, '```', ''] };
    }),
  );
  // The entry points come first, and the rest is alphabetical.
  parts.sort((a, b) => rank(a.name) - rank(b.name) || (a.name < b.name ? -1 : 1));
  const head = [
    '# SDK API reference',
    '',
    'This page lists the exports of `@conclave/client`. It is generated from the source by `npm run generate`.',
    'The package also exports `KvService`, `LeaseService`, `ClusterService`, `MaintenanceService` and `AuthService`. They hold',
    'a `MethodDescriptor` for each etcd RPC, such as `MaintenanceService.status`, for use with `client.request()`.',
    '`QuotaService` does the same for [quotas by prefix](../guides/operators/quotas.md).',
    '',
    parts.map(({ name }) => `[${name}](#${name.toLowerCase()})`).join(' · '),
    '',
  ];
  return `${[...head, ...parts.flatMap(({ lines }) => lines)].join('\n').trimEnd()}\n`;
}

const FIRST = ['Client', 'ClientOptions', 'Kv', 'ClientError'];
const rank = (name: string): number => (FIRST.includes(name) ? FIRST.indexOf(name) : FIRST.length);

// Builds the npm package @conclave/client from libs/client/sdk into dist/packages/client (or `--out FOLDER`):
// an ES module and a CommonJS bundle for Node, a browser bundle, and type declarations. Fails if the browser
// bundle exceeds its size limit. `--pack` also writes the tarball, next to the folder.
import * as fs from 'node:fs';
import { isBuiltin } from 'node:module';
import * as path from 'node:path';
import { gzipSync } from 'node:zlib';
import { minifySync } from '@swc/core';
import { type Metafile, type Plugin, build } from 'esbuild';
import { ROOT, formatJson } from '../workspace/files.js';
import { BROWSER_PLUGIN } from './browser-plugin.js';
import { BUNDLE, NODE_BUNDLE, pack, readPackageFlags, writePackageFiles } from './npm-package.js';
import { compileSdk } from './sdk-declarations.js';

/** Size limit of the browser bundle after gzip. */
const BROWSER_BYTES_MAX = 50_000;

const { out, shouldPack } = readPackageFlags('client');
const sdk = path.join(ROOT, 'libs/client/sdk');

const entryPoints = ['libs/client/sdk/src/index.ts'];
const NODE = { ...NODE_BUNDLE, entryPoints };

/**
 * Turns each `require` of a Node built-in (`ws` is CommonJS) into a static import. The usual alternative,
 * `createRequire(import.meta.url)`, throws when an application bundles the ES module into CommonJS.
 */
const BUILTINS_AS_IMPORTS: Plugin = {
  name: 'builtins-as-imports',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^[^.]/ }, ({ path: name, kind, namespace }) => {
      if (kind !== 'require-call' || !isBuiltin(name)) return null;
      const next = namespace === 'required-builtin' ? 'imported-builtin' : 'required-builtin';
      return { path: name.replace(/^(node:)?/, 'node:'), namespace: next };
    });
    onLoad({ filter: /./, namespace: 'required-builtin' }, ({ path: name }) => ({
      contents: `module.exports = require('${name}').default;`,
    }));
    onLoad({ filter: /./, namespace: 'imported-builtin' }, ({ path: name }) => ({
      contents: `export { default } from '${name}';`,
    }));
  },
};

async function bundles(): Promise<Metafile[]> {
  const built = await Promise.all([
    build({ ...NODE, format: 'cjs', outfile: path.join(out, 'cjs/index.js') }),
    build({
      ...NODE,
      format: 'esm',
      outfile: path.join(out, 'esm/index.js'),
      plugins: [BUILTINS_AS_IMPORTS],
    }),
    build({
      ...BUNDLE,
      entryPoints,
      platform: 'browser',
      target: 'es2022',
      format: 'esm',
      minify: true,
      plugins: [BROWSER_PLUGIN],
      outfile: path.join(out, 'esm/browser.js'),
    }),
  ]);
  return built.map(({ metafile }) => metafile);
}

/** Each source file's uncompressed size in a bundle, largest first. */
function largestInputs(metafile: Metafile): string[] {
  return Object.values(metafile.outputs)
    .flatMap(({ inputs }) => Object.entries(inputs))
    .map(([file, { bytesInOutput }]) => `${String(bytesInOutput).padStart(8)} ${file}`)
    .sort()
    .reverse();
}

/**
 * Copies the declaration files that the entry point needs, into one folder per workspace package, and
 * replaces imports of workspace packages with relative paths.
 */
function declarations(folder: string): void {
  const left = [path.join(sdk, 'dist/index.d.ts')];
  const seen = new Set(left);
  for (let file = left.pop(); file !== undefined; file = left.pop()) {
    const find = (name: string): string => {
      const own = /^@conclave\/([\w-]+)$/.exec(name);
      if (own === null && !name.startsWith('.')) {
        throw new Error(
          `${path.relative(ROOT, file)}: the published types must not import ${name}`,
        );
      }
      const target = own
        ? path.join(fs.realpathSync(path.join(ROOT, 'node_modules', name)), 'dist/index.d.ts')
        : path.resolve(path.dirname(file), name).replace(/\.js$/, '.d.ts');
      if (!seen.has(target)) left.push(target);
      seen.add(target);
      const to = path.relative(path.dirname(typesAt(file)), typesAt(target));
      return (to.startsWith('.') ? to : `./${to}`).replace(/\.d\.ts$/, '.js');
    };
    const text = fs
      .readFileSync(file, 'utf8')
      .replace(/(\bfrom |\bimport\()(['"])([^'"]+)\2/g, (_all, by, quote, name) => {
        return `${by}${quote}${find(name)}${quote}`;
      });
    const target = path.join(folder, typesAt(file));
    fs.mkdirSync(path.dirname(target), { recursive: true });
    fs.writeFileSync(target, text);
  }
}

/** `libs/core/protocol/wire/dist/a/b.d.ts` -> `wire/a/b.d.ts` */
function typesAt(file: string): string {
  const parts = path.relative(ROOT, file).split(path.sep);
  const dist = parts.indexOf('dist');
  return path.join(parts[dist - 1] as string, ...parts.slice(dist + 1));
}

function manifest() {
  const of = (kind: string, file = 'index'): object => ({
    types: `./${kind}/types/sdk/index.d.ts`,
    default: `./${kind}/${file}.js`,
  });
  return {
    name: '@conclave/client',
    description: 'Client for Conclave and etcd, for Node.js and browsers',
    keywords: ['conclave', 'etcd', 'etcd3', 'lock', 'leader election', 'service discovery'],
    sideEffects: false,
    main: './cjs/index.js',
    module: './esm/index.js',
    browser: './esm/browser.js',
    types: './cjs/types/sdk/index.d.ts',
    exports: {
      '.': { browser: of('esm', 'browser'), import: of('esm'), require: of('cjs') },
      './browser': of('esm', 'browser'),
      './package.json': './package.json',
    },
  };
}

const write = (name: string, text: string): void => fs.writeFileSync(path.join(out, name), text);

async function main(): Promise<void> {
  compileSdk();
  fs.rmSync(out, { recursive: true, force: true });
  const metafiles = await bundles();
  for (const [kind, type] of [
    ['esm', 'module'],
    ['cjs', 'commonjs'],
  ] as const) {
    declarations(path.join(out, kind, 'types'));
    write(`${kind}/package.json`, formatJson({ type }));
  }
  writePackageFiles(out, sdk, manifest(), metafiles);

  // swc's pass makes esbuild's minified output about 8% smaller after gzip.
  const { code } = minifySync(fs.readFileSync(path.join(out, 'esm/browser.js'), 'utf8'), {
    module: true,
    ecma: 2022,
    compress: { passes: 3 },
  });
  write('esm/browser.js', code);
  const bytes = gzipSync(code, { level: 9 }).length;
  console.log(`${path.relative(process.cwd(), out)}: ${bytes} bytes for browsers (gzip)`);
  if (bytes > BROWSER_BYTES_MAX) {
    console.error(`the limit is ${BROWSER_BYTES_MAX} bytes; largest inputs before compression:`);
    console.error(
      largestInputs(metafiles.at(-1) as Metafile)
        .slice(0, 40)
        .join('\n'),
    );
    process.exit(1);
  }

  if (shouldPack) pack(out, 'npm install');
}

void main();

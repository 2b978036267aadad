// Builds the npm package @conclave/client from libs/sdk into dist/packages/client (or `--out FOLDER`): an ES
// module and a CommonJS bundle for Node, a browser bundle, and type declarations. Fails if the browser
// bundle exceeds its size limit. `--pack` also writes the tarball, next to the folder.
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { isBuiltin } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { FOR_BROWSERS } from './for-browsers.mjs';
import { linkRooms } from './link-rooms.mjs';
import { noticesOf } from './notices.mjs';

/** Size limit of the browser bundle after gzip. */
const BROWSER_BYTES_MAX = 40_000;

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const out = path.resolve(valueOf('--out') ?? path.join(root, 'dist/packages/client'));
const sdk = path.join(root, 'libs/sdk');
linkRooms(root);

function valueOf(option) {
  const at = process.argv.indexOf(option);
  return at < 0 ? null : (process.argv[at + 1] ?? null);
}

const SHARED = {
  absWorkingDir: root,
  entryPoints: ['libs/sdk/src/index.ts'],
  bundle: true,
  metafile: true,
  conditions: ['@conclave/source'],
  logLevel: 'warning',
  legalComments: 'none',
};
const NODE = {
  ...SHARED,
  platform: 'node',
  target: 'node20',
  // Removes the `require` calls for the optional native add-ons of `ws`.
  define: { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' },
};

/**
 * Turns each `require` of a Node built-in (`ws` is CommonJS) into a static import. The usual alternative,
 * `createRequire(import.meta.url)`, throws when an application bundles the ES module into CommonJS.
 */
const BUILTINS_AS_IMPORTS = {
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

async function bundles() {
  const built = await Promise.all([
    build({ ...NODE, format: 'cjs', outfile: path.join(out, 'cjs/index.js') }),
    build({
      ...NODE,
      format: 'esm',
      outfile: path.join(out, 'esm/index.js'),
      plugins: [BUILTINS_AS_IMPORTS],
    }),
    build({
      ...SHARED,
      platform: 'browser',
      target: 'es2022',
      format: 'esm',
      minify: true,
      plugins: [FOR_BROWSERS],
      outfile: path.join(out, 'esm/browser.js'),
    }),
  ]);
  return built.map(({ metafile }) => metafile);
}

/** Each source file's uncompressed size in a bundle, largest first. */
function shares(metafile) {
  const [{ inputs }] = Object.values(metafile.outputs);
  return Object.entries(inputs)
    .map(([file, { bytesInOutput }]) => `${String(bytesInOutput).padStart(8)} ${file}`)
    .sort()
    .reverse();
}

/**
 * Copies the declaration files that the entry point needs, into one folder per workspace package, and
 * replaces imports of workspace packages with relative paths.
 */
function declarations(folder) {
  const left = [path.join(sdk, 'dist/index.d.ts')];
  const seen = new Set(left);
  for (let file = left.pop(); file !== undefined; file = left.pop()) {
    const find = (name) => {
      const own = /^@conclave\/([\w-]+)$/.exec(name);
      if (own === null && !name.startsWith('.')) {
        throw new Error(
          `${path.relative(root, file)}: the published types must not import ${name}`,
        );
      }
      const target = own
        ? path.join(fs.realpathSync(path.join(root, 'node_modules', name)), 'dist/index.d.ts')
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

/** `libs/protocol/wire/dist/a/b.d.ts` -> `wire/a/b.d.ts` */
function typesAt(file) {
  const parts = path.relative(root, file).split(path.sep);
  const dist = parts.indexOf('dist');
  return path.join(parts[dist - 1], ...parts.slice(dist + 1));
}

function manifest() {
  const { version, license, engines } = JSON.parse(
    fs.readFileSync(path.join(root, 'package.json'), 'utf8'),
  );
  const of = (kind, file = 'index') => ({
    types: `./${kind}/types/sdk/index.d.ts`,
    default: `./${kind}/${file}.js`,
  });
  return {
    name: '@conclave/client',
    version,
    description: 'Client for Conclave and etcd, for Node.js and browsers',
    license,
    keywords: ['conclave', 'etcd', 'etcd3', 'lock', 'leader election', 'service discovery'],
    engines,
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

const write = (name, text) => fs.writeFileSync(path.join(out, name), text);
const json = (value) => `${JSON.stringify(value, null, 2)}\n`;

const compiler = path.join(root, 'node_modules/.bin/tsc');
const compiled = spawnSync(compiler, ['-b', 'libs/sdk'], { cwd: root, stdio: 'inherit' });
if (compiled.status !== 0) process.exit(1);
fs.rmSync(out, { recursive: true, force: true });
const metafiles = await bundles();
for (const [kind, type] of [
  ['esm', 'module'],
  ['cjs', 'commonjs'],
]) {
  declarations(path.join(out, kind, 'types'));
  write(`${kind}/package.json`, json({ type }));
}
write('package.json', json(manifest()));
write(
  'THIRD-PARTY-NOTICES.txt',
  noticesOf(
    root,
    metafiles.flatMap(({ inputs }) => Object.keys(inputs)),
  ),
);
fs.copyFileSync(path.join(root, 'LICENSE'), path.join(out, 'LICENSE'));
fs.copyFileSync(path.join(sdk, 'package-readme.md'), path.join(out, 'README.md'));

const bytes = gzipSync(fs.readFileSync(path.join(out, 'esm/browser.js')), { level: 9 }).length;
console.log(`${path.relative(process.cwd(), out)}: ${bytes} bytes for browsers (gzip)`);
if (bytes > BROWSER_BYTES_MAX) {
  console.error(`the limit is ${BROWSER_BYTES_MAX} bytes; largest inputs before compression:`);
  console.error(shares(metafiles.at(-1)).slice(0, 40).join('\n'));
  process.exit(1);
}

if (process.argv.includes('--pack')) {
  const packed = spawnSync('npm', ['pack', '--silent', '--pack-destination', '..'], {
    cwd: out,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    shell: process.platform === 'win32',
  });
  if (packed.status !== 0) {
    console.error(`npm pack failed in ${out}`);
    process.exit(1);
  }
  const tarball = path.join(path.dirname(out), packed.stdout.trim());
  console.log(`To install the client in your project, run: npm install ${tarball}`);
}

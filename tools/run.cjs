// Runs a tool that is written in TypeScript, which Node.js 20 cannot load by itself:
//
//   node tools/run.cjs FILE.ts [ARGUMENTS]
//
// Requiring this file only installs the loader. Types are checked by the `typecheck` target, not here.
const { execFileSync } = require('node:child_process');
const { hash, randomUUID } = require('node:crypto');
const fs = require('node:fs');
const Module = require('node:module');
const path = require('node:path');
const esbuild = require('esbuild');

const CACHE = path.join(__dirname, '../.nx/compiled');

/** Mutation tests replace this function to change a source before it is compiled. */
exports.transform = (_file, source) => source;
/** `jest --coverage` replaces this function to change the compiled code. */
exports.instrument = (_file, code) => code;

Module._extensions['.ts'] = (module, file) => {
  module._compile(exports.instrument(file, compile(file)), file);
  // esbuild exports each name through a chain of getters, which V8 cannot inline. A copy of the values is
  // equivalent, because the workspace has no import cycles and no exported variables.
  module.exports = Object.defineProperty({ ...module.exports }, '__esModule', { value: true });
};

/** Starting esbuild and calling it for every file takes longer than most tools do, hence the cache. */
function compile(file) {
  const source = exports.transform(file, fs.readFileSync(file, 'utf8'));
  const options = {
    loader: 'ts',
    format: 'cjs',
    target: 'node20',
    supported: { 'dynamic-import': false },
    sourcefile: file,
    sourcemap: process.sourceMapsEnabled ? 'inline' : false,
    sourcesContent: false,
  };
  const cached = path.join(CACHE, hash('sha1', JSON.stringify([esbuild.version, options, source])));
  if (fs.existsSync(cached)) return fs.readFileSync(cached, 'utf8');
  const { code } = esbuild.transformSync(source, options);
  fs.mkdirSync(CACHE, { recursive: true });
  // Other processes may read the entry at any time.
  const temporary = `${cached}.${randomUUID()}`;
  fs.writeFileSync(temporary, code);
  fs.renameSync(temporary, cached);
  return code;
}

const resolveFilename = Module._resolveFilename;
Module._resolveFilename = function (request, parent, ...rest) {
  const source = parent?.filename?.endsWith('.ts') ? toSource(request) : request;
  return resolveFilename.call(this, source, parent, ...rest);
};

/** Maps an import in a TypeScript file to the source file, so that no build is needed. */
function toSource(request) {
  if (request.startsWith('.')) return request.replace(/\.js$/, '.ts');
  const [, name, subpath] = /^(@conclave\/[\w-]+)(.*)$/.exec(request) ?? [];
  if (name === undefined) return request;
  const folder = path.join(__dirname, '../node_modules', name);
  // After a checkout that adds or moves a package, its link is missing or outdated.
  if (!fs.existsSync(`${folder}/package.json`))
    execFileSync(process.execPath, [path.join(__dirname, 'ensure-deps.mjs')]);
  const source = require(`${folder}/package.json`).exports?.[`.${subpath}`]?.['@conclave/source'];
  return source === undefined ? request : path.join(folder, source);
}

if (require.main === module) {
  process.setSourceMapsEnabled(true);
  process.argv.splice(1, 2, path.resolve(process.argv[2]));
  require(process.argv[1]);
}

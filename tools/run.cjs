// Runs a tool that is written in TypeScript, which Node.js 20 cannot load by itself:
//
//   node tools/run.cjs FILE.ts [ARGUMENTS]
//
// Requiring this file only installs the loader. Types are checked by the `typecheck` target, not here.
const fs = require('node:fs');
const Module = require('node:module');
const path = require('node:path');
const { transformSync } = require('esbuild');

Module._extensions['.ts'] = (module, file) => {
  const { code } = transformSync(fs.readFileSync(file, 'utf8'), {
    loader: 'ts',
    format: 'cjs',
    target: 'node20',
    supported: { 'dynamic-import': false },
    sourcefile: file,
    sourcemap: process.sourceMapsEnabled ? 'inline' : false,
  });
  module._compile(code, file);
};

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
  const source = require(`${folder}/package.json`).exports?.[`.${subpath}`]?.['@conclave/source'];
  return source === undefined ? request : path.join(folder, source);
}

if (require.main === module) {
  process.argv.splice(1, 2, path.resolve(process.argv[2]));
  require(process.argv[1]);
}

/** Bundles an entry point for Node.js, with several adjustments that shorten the start-up time. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type Plugin, type StdinOptions, build } from 'esbuild';
import { ROOT, readJson, writeAtomically } from '../workspace/files.js';
import type { Manifest } from '../workspace/packages.js';
import { buildCommit } from './commit.js';
import { directImports } from './direct-imports.js';

/** The values of the compile-time constants that select a test build. */
export interface BuildVariant {
  readonly failpoints: boolean;
  readonly telemetry: boolean;
}

const COMMIT = buildCommit(ROOT, process.env);

const LOAD_ROCKSDB_ADDON = `
  const folder = require('node:path').dirname(require.resolve('rocksdb-native/package'));
  const platform = process.platform + '-' + process.arch;
  module.exports = require(folder + '/prebuilds/' + platform + '/rocksdb-native.node');
`;

/**
 * Bundles the JavaScript part of the RocksDB binding, which saves loading about 40 small files at each
 * start. The native addon is still loaded from the installed package.
 */
const INLINE_ROCKSDB: Plugin = {
  name: 'inline-rocksdb',
  setup({ onLoad, onResolve }) {
    const index = require.resolve('rocksdb-native');
    onResolve({ filter: /^rocksdb-native$/ }, () => ({ path: index }));
    onLoad({ filter: /rocksdb-native[/\\]binding\.js$/ }, () => ({ contents: LOAD_ROCKSDB_ADDON }));
  },
};

/** AWS's SDK is a separate bundle, which a program reads only if it uses an `s3://` URL. */
export const S3_CLIENT_BUNDLE = 's3-client.program.js';

const EXTERNAL_S3_CLIENT: Plugin = {
  name: 'external-s3-client',
  setup({ onResolve }) {
    onResolve({ filter: /^\.\/s3-client\.js$/ }, () => ({
      path: `./${S3_CLIENT_BUNDLE}`,
      external: true,
    }));
  },
};

/**
 * The libraries of optional features are a third of a member's code. They are a separate bundle, which a
 * program reads when it first evaluates an import of one of them.
 */
export const LIBRARIES_BUNDLE = 'libraries.program.js';
const LIBRARIES = [
  '@nats-io/jetstream',
  '@nats-io/transport-node',
  '@opentelemetry/api',
  '@opentelemetry/exporter-metrics-otlp-http',
  '@opentelemetry/otlp-exporter-base/node-http',
  '@opentelemetry/resources',
  '@opentelemetry/sdk-metrics',
  '@peculiar/x509',
  'node-forge',
  'pprof-format',
  'reflect-metadata',
  'yaml',
];

const EXTERNAL_LIBRARIES: Plugin = {
  name: 'external-libraries',
  setup({ onLoad, onResolve }) {
    const bundle = `./${LIBRARIES_BUNDLE}`;
    onResolve({ filter: /./, namespace: 'library' }, () => ({ path: bundle, external: true }));
    onResolve({ filter: new RegExp(`^(${LIBRARIES.join('|')})$`) }, ({ path: name }) => ({
      path: name,
      namespace: 'library',
    }));
    onLoad({ filter: /./, namespace: 'library' }, ({ path: name }) => ({
      contents: `module.exports = require('${bundle}')['${name}']();`,
    }));
  },
};

/** Writes `LIBRARIES_BUNDLE` into `folder`. Returns the input files. */
export function bundleLibraries(folder: string, variant: BuildVariant): Promise<string[]> {
  const loaders = LIBRARIES.map((name) => `'${name}': () => require('${name}')`);
  const stdin = { contents: `module.exports = { ${loaders.join()} };`, resolveDir: ROOT };
  return bundleForNode(stdin, path.join(folder, LIBRARIES_BUNDLE), variant);
}

/** Many processes never use these modules, and most `conclavectl` commands use none of them. */
const LAZY_MODULES =
  /^(node:(child_process|crypto|dns|(dns|fs|inspector)\/promises|os|readline|tls)|pprof-format|yaml)$/;

/** Loads each of the LAZY_MODULES when one of its exports is first read. */
const LAZY_IMPORTS: Plugin = {
  name: 'lazy-imports',
  setup({ onLoad, onResolve }) {
    onResolve({ filter: LAZY_MODULES, namespace: 'file' }, ({ kind, path: name }) =>
      kind === 'import-statement' ? { path: name, namespace: 'late' } : null,
    );
    onLoad({ filter: LAZY_MODULES, namespace: 'late' }, ({ path: name }) => {
      const getters = Object.keys(require(name)).map(
        (key) => `get ${key}() { return (all ??= require('${name}')).${key}; }`,
      );
      return { contents: `let all; module.exports = { ${getters.join()} };`, resolveDir: ROOT };
    });
  },
};

/**
 * esbuild's `__toESM` copies a CommonJS module, with up to hundreds of getters, for each importing file.
 * The replacement makes one copy per module, except for transpiled ES modules (`__esModule`), whose copy
 * depends on the importer. It must stay on one line, to keep the source map valid.
 */
const TO_ESM = 'var __toESM = ';
const MEMOIZED_TO_ESM = [
  'var __copies = new Map(), __toESM = (mod, mode) => mod?.__esModule ? __copy(mod, mode) :',
  '__copies.get(mod) ?? __copies.set(mod, __copy(mod, mode)).get(mod), __copy = ',
].join(' ');

/**
 * esbuild wraps each module that is evaluated on demand in an object whose only method has the module's
 * path as its name. V8 creates a hidden class for each name at every start, so all get the same name.
 */
const MODULE_WRAPPER = /(?<== __(?:esm|commonJS)\(\{\n +)"[^"\n]+"(?=\()/g;

/** Unlike a server, a command uses a small part of its bundle. */
const CLI_BUNDLE = 'conclavectl.program.js';

/** Writes `outFile` and its source map, from a file or from source text. Returns the input files. */
export async function bundleForNode(
  entry: string | StdinOptions,
  outFile: string,
  variant: BuildVariant,
): Promise<string[]> {
  // The root's dependencies have native addons, so they are installed next to the bundles instead.
  const { dependencies = {} } = readJson<Manifest>(ROOT, 'package.json');
  const temporary = `${outFile}.${process.pid}.part.js`;
  const { metafile } = await build({
    // Keeps the paths in the output independent of the current directory.
    absWorkingDir: ROOT,
    metafile: true,
    ...(typeof entry === 'string' ? { entryPoints: [entry] } : { stdin: entry }),
    outfile: temporary,
    bundle: true,
    platform: 'node',
    target: 'node20',
    // `keepNames` is off because it costs about 250 ns for each closure that a request creates.
    format: 'cjs',
    // A script that is loaded from a code cache cannot use `import()`.
    supported: { 'dynamic-import': false },
    conditions: ['@conclave/source'],
    // With the SDK's ES modules, esbuild drops the unused S3 commands.
    ...(path.basename(outFile) === S3_CLIENT_BUNDLE && {
      conditions: ['module'],
      mainFields: ['module', 'main'],
    }),
    define: {
      CONCLAVE_BUILD_COMMIT: JSON.stringify(COMMIT),
      CONCLAVE_FAILPOINTS: String(variant.failpoints),
      CONCLAVE_TELEMETRY: String(variant.telemetry),
    },
    external: [...Object.keys(dependencies), 'bufferutil', 'utf-8-validate'],
    plugins: [INLINE_ROCKSDB, EXTERNAL_S3_CLIENT, LAZY_IMPORTS].concat(
      typeof entry === 'string' ? [EXTERNAL_LIBRARIES] : [],
      path.basename(outFile) === CLI_BUNDLE ? [directImports()] : [],
    ),
    logLevel: 'warning',
    // An inline source map would double the bytes that each start reads.
    sourcemap: 'external',
    sourcesContent: false,
    legalComments: 'none',
  });
  const code = fs
    .readFileSync(temporary, 'utf8')
    .replace(TO_ESM, MEMOIZED_TO_ESM)
    .replace(MODULE_WRAPPER, 'evaluate');
  fs.rmSync(temporary);
  fs.renameSync(`${temporary}.map`, `${outFile}.map`);
  const text = `${code}//# sourceMappingURL=${path.basename(outFile)}.map\n`;
  // A single non-Latin-1 character would make V8 store the whole source with two bytes per character.
  writeAtomically(outFile, text.replace(/[\u0080-\uffff]/g, unicodeEscape));
  return Object.keys(metafile.inputs);
}

function unicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/**
 * Builds the web console and the discovery service's page into dist/console. Scripts and styles have a
 * content hash in their names, and every file is precompressed, so that servers only send bytes.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import { type Metafile, build } from 'esbuild';
import { writeAtomically } from '../workspace/files.js';
import { BROWSER_PLUGIN } from './browser-plugin.js';

/** For each page, the limit on the gzipped bytes that it loads before it is usable. */
const FIRST_LOAD_BYTES_MAX = { console: 300_000, discovery: 25_000 };
const PAGES = Object.keys(FIRST_LOAD_BYTES_MAX);

/** Returns the input files. */
export async function bundleConsole(root: string, outDir: string): Promise<string[]> {
  const source = path.join(root, 'apps/console/src');
  const folder = path.join(outDir, 'console');
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    metafile: true,
    entryPoints: PAGES.map((name) => `apps/console/src/${name}.tsx`),
    outdir: folder,
    write: false,
    bundle: true,
    splitting: true,
    minify: true,
    platform: 'browser',
    format: 'esm',
    target: 'es2022',
    conditions: ['@conclave/source'],
    plugins: [BROWSER_PLUGIN],
    jsx: 'automatic',
    jsxImportSource: 'preact',
    entryNames: '[name]-[hash]',
    chunkNames: 'part-[hash]',
    logLevel: 'warning',
    legalComments: 'none',
  });
  const files = new Map(outputFiles.map((file) => [path.basename(file.path), file.contents]));
  files.set('icon.svg', fs.readFileSync(path.join(source, 'icon.svg')));
  for (const [name, bytesMax] of Object.entries(FIRST_LOAD_BYTES_MAX)) {
    const [scripts, styles] = firstLoad(metafile, `apps/console/src/${name}.tsx`);
    const html = renderPage(
      fs.readFileSync(path.join(source, `${name}.html`), 'utf8'),
      scripts,
      styles,
    );
    files.set(`${name}.html`, Buffer.from(html));
    const loaded = [...scripts, ...styles].map((file) => files.get(file) as Uint8Array);
    const bytes = loaded.reduce((sum, file) => sum + gzipSync(file, { level: 9 }).length, 0);
    if (bytes > bytesMax) {
      throw new Error(
        `page ${name}: the first load is ${bytes} bytes after gzip; the limit is ${bytesMax}`,
      );
    }
  }
  const written = new Set();
  // Write the pages last, so that the files that they reference already exist.
  for (const [name, bytes] of [...files].sort(([a], [b]) => writeOrder(a) - writeOrder(b))) {
    for (const [ending, compressed] of encodings(bytes)) {
      writeAtomically(path.join(folder, name + ending), compressed);
      written.add(name + ending);
    }
  }
  for (const name of fs.readdirSync(folder)) {
    if (!written.has(name)) fs.rmSync(path.join(folder, name));
  }
  return Object.keys(metafile.inputs);
}

function writeOrder(name: string): number {
  return name.endsWith('.html') ? 1 : 0;
}

function encodings(bytes: Uint8Array): [extension: string, bytes: Uint8Array][] {
  const params = { [constants.BROTLI_PARAM_QUALITY]: 9 };
  return [
    ['', bytes],
    ['.br', brotliCompressSync(bytes, { params })],
    ['.gz', gzipSync(bytes, { level: 9 })],
  ];
}

/** Returns the output of an entry point, including everything that it imports statically. */
function firstLoad({ outputs }: Metafile, entry: string): [scripts: string[], styles: string[]] {
  const own = Object.keys(outputs).find((file) => outputs[file]?.entryPoint === entry) as string;
  const scripts = new Set([own]);
  for (const file of scripts) {
    for (const { path: needed, kind } of outputs[file]?.imports ?? []) {
      if (kind === 'import-statement') scripts.add(needed);
    }
  }
  const cssBundle = outputs[own]?.cssBundle;
  const names = (list: string[]): string[] => list.map((file) => path.basename(file));
  return [names([...scripts]), cssBundle === undefined ? [] : names([cssBundle])];
}

function renderPage(html: string, [script, ...parts]: string[], styles: string[]): string {
  const lines = [
    ...styles.map((name) => `<link rel="stylesheet" href="./${name}">`),
    ...parts.map((name) => `<link rel="modulepreload" href="./${name}">`),
    `<script type="module" src="./${script}"></script>`,
  ];
  return html.replace('<!-- scripts -->', lines.join('\n'));
}

/**
 * `npm run generate [-- NAME...]`: rewrites the generated files. With `--check`, it writes nothing and fails
 * if a file is out of date.
 */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT, readText } from '../workspace/files.js';
import { workspaceFiles } from './workspace-files.js';

type Generator = () => Promise<Iterable<[file: string, text: string]>>;

const page = (name: string, text: string): [string, string][] => [
  [`docs/reference/${name}.md`, `${text.trimEnd()}\n`],
];

/** Pages are loaded lazily, because the sources that they import may need the workspace files first. */
const GENERATORS: Readonly<Record<string, Generator>> = {
  workspace: async () => workspaceFiles(ROOT),
  protobuf: async () => (await import('./protobuf/files.js')).protobufFiles(ROOT),
  flags: async () => page('flags', (await import('./flags-page.js')).flagsPage()),
  compose: async () => [(await import('./compose-settings.js')).composeSettings()],
  metrics: async () => page('metrics', (await import('./metrics-page.js')).metricsPage()),
  errors: async () => page('errors', (await import('./errors-page.js')).errorsPage()),
  sdk: async () => page('sdk', (await import('./sdk-page.js')).sdkPage()),
};

function isCurrent(file: string, text: string): boolean {
  if (!fs.existsSync(path.join(ROOT, file))) return false;
  // The formatter decides the layout of JSON files.
  const normalize = (content: string): string =>
    file.endsWith('.json') ? JSON.stringify(JSON.parse(content)) : content;
  return normalize(readText(ROOT, file)) === normalize(text);
}

async function runGenerator(name: string, checkOnly: boolean): Promise<void> {
  const generator = GENERATORS[name];
  if (generator === undefined) {
    throw new Error(`unknown generator; use one of ${Object.keys(GENERATORS).join(', ')}`);
  }
  const stale = [...(await generator())].filter(([file, text]) => !isCurrent(file, text));
  if (checkOnly && stale.length > 0) {
    throw new Error(`out of date: ${stale.map(([file]) => file).join(', ')}; run npm run generate`);
  }
  for (const [file, text] of stale) {
    fs.writeFileSync(path.join(ROOT, file), text);
    console.log(`wrote ${file}`);
    // Links a new package into node_modules.
    if (file === 'package-lock.json')
      execFileSync(process.execPath, ['tools/ensure-deps.mjs'], { cwd: ROOT });
  }
}

async function main(): Promise<void> {
  const { values, positionals } = parseArgs({
    options: { check: { type: 'boolean', default: false } },
    allowPositionals: true,
  });
  for (const name of positionals.length > 0 ? positionals : Object.keys(GENERATORS)) {
    await runGenerator(name, values.check).catch((error: Error) => {
      console.error(`${name}: ${error.message}`);
      process.exitCode = 1;
    });
  }
}

void main();

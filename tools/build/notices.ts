/** Lists the third-party packages in the bundles, with their licenses, from the bundler's inputs. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { readJson, readText } from '../workspace/files.js';
import type { Manifest } from '../workspace/packages.js';

const LICENSE_FILE = /^(licen[cs]e|copying|notice)/i;
/** Generated sources that are derived from third-party work. Each has a NOTICE.txt next to it. */
const DERIVED_SOURCES = ['libs/client/diff-export/src/kubernetes/generated/schema.ts'];

/** `inputs`: the source files of all bundles, relative to the repository, as is the result. */
export function bundledPackages(inputs: readonly string[]): string[] {
  return [...new Set(inputs.map(packageFolder).filter((folder) => folder !== null))].sort();
}

/** `inputs`: the source files of all bundles, relative to `root`. `others` are further sections. */
export function thirdPartyNotices(
  root: string,
  inputs: readonly string[],
  ...others: string[]
): string {
  const packagesByText = new Map<string, Set<string>>();
  for (const { title, text } of bundledPackages(inputs).map((folder) =>
    readLicense(path.join(root, folder)),
  )) {
    packagesByText.set(text, new Set([...(packagesByText.get(text) ?? []), title]));
  }
  const parts = [...packagesByText]
    .map(([text, titles]) => `${[...titles].sort().join('\n')}\n\n${text}\n`)
    .sort();
  for (const file of DERIVED_SOURCES.filter((source) => inputs.includes(source))) {
    parts.push(readText(root, path.join(path.dirname(file), 'NOTICE.txt')));
  }
  const line = `\n${'='.repeat(80)}\n\n`;
  return [
    "Conclave's programs include third-party packages under the following licenses.\n",
    ...parts,
    ...others,
  ].join(line);
}

/** `node_modules/a/node_modules/@b/c/lib/x.js` -> `node_modules/a/node_modules/@b/c`; null for our own files. */
function packageFolder(input: string): string | null {
  return /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(input)?.[0] ?? null;
}

function readLicense(folder: string): { title: string; text: string } {
  const { name, version, license } = readJson<Manifest>(folder, 'package.json');
  const texts = fs
    .readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isFile() && LICENSE_FILE.test(entry.name))
    .map((entry) => fs.readFileSync(path.join(folder, entry.name), 'utf8').trim())
    .sort();
  if (license === undefined && texts.length === 0) {
    throw new Error(`${name} ${version} has no license and must not be bundled`);
  }
  return { title: `${name} ${version} (${license})`, text: texts.join('\n\n') };
}

// What comments and documents point to must be there for whoever reads the repository: a file of it, or
// something public. Finds paths that lead nowhere, and sections and rules of papers that are not here.
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const FOLDERS = ['libs', 'apps', 'tools', 'docs', 'deploy'];
const SKIPPED = new Set(['node_modules', 'dist', 'generated', 'testdata']);
/** Names what it refuses. */
const OWN = fileURLToPath(import.meta.url);
const TEXT = /\.(tsx?|[cm]?js|md|ya?ml|sh)$/;
/** Sections of a specification or design, and numbered rules, unless it is an RFC or the Raft thesis. */
const OUTSIDE = [
  /\bspec(ification)?,? (§ ?)?\d/i,
  /\b(DESIGN|RELIABILITY)\b/,
  /\breliability,? (rules?|[A-Z]?\d)/i,
  /\((see )?rules? \d/i,
  /(?<!(?:RFC \d+|thesis),? )§/,
];
/** A line of a comment. What code names may be made by it. */
const PROSE = /^\s*(\*|\/\/|\/\*|#)/;
const PATH = /(?<![\w./@:$}-])(?:docs|libs|apps|tools|deploy)\/[\w/-]+(?:\.\w+)*/g;

export function referenceFaults(root) {
  const faults = [];
  for (const file of textFiles(root)) {
    const relative = path.relative(root, file);
    fs.readFileSync(file, 'utf8')
      .split('\n')
      .forEach((line, i) => {
        const at = `${relative}:${i + 1}`;
        if (OUTSIDE.some((pattern) => pattern.test(line))) {
          faults.push(`${at}: cites what no reader has; say why here, or cite a public source`);
        }
        if (!PROSE.test(line) && !file.endsWith('.md')) return;
        for (const [target] of line.matchAll(PATH)) {
          if (!exists(root, target)) faults.push(`${at}: there is no ${target}`);
        }
      });
  }
  return faults;
}

/**
 * A file, a folder, or the beginning of a file's name, as in `docs/internals/adr/0007` and
 * `src/feed*.spec.ts`.
 */
function exists(root, target) {
  if (target.includes('/dist') || fs.existsSync(path.join(root, target))) return true;
  const folder = path.join(root, path.dirname(target));
  const begins = (name) => name.startsWith(path.basename(target));
  return fs.existsSync(folder) && fs.readdirSync(folder).some(begins);
}

function* textFiles(root) {
  for (const entry of fs.readdirSync(root, { withFileTypes: true })) {
    if (entry.isFile() && TEXT.test(entry.name)) yield path.join(root, entry.name);
  }
  for (const folder of FOLDERS) yield* below(path.join(root, folder));
}

function* below(folder) {
  if (!fs.existsSync(folder)) return;
  for (const entry of fs.readdirSync(folder, { withFileTypes: true })) {
    const file = path.join(folder, entry.name);
    if (entry.isDirectory() && !SKIPPED.has(entry.name)) yield* below(file);
    else if (entry.isFile() && TEXT.test(entry.name) && file !== OWN) yield file;
  }
}

/** Finds comments and documents that refer to a missing file, or to a document that is not public. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { listFiles, readText } from '../workspace/files.js';

const FOLDERS = ['libs', 'apps', 'tools', 'docs', 'deploy'];
/** Includes this file, which contains the patterns that it rejects. */
const EXEMPT = /\/(generated|testdata)\/|^tools\/checks\/references\.ts$/;
const TEXT_FILE = /\.(tsx?|[cm]?js|md|ya?ml|sh)$/;
/** Sections and numbered rules of any document other than an RFC or the Raft thesis. */
const PRIVATE_CITATIONS = [
  /\bspec(ification)?,? (§ ?)?\d/i,
  /\b(DESIGN|RELIABILITY)\b/,
  /\breliability,? (rules?|[A-Z]?\d)/i,
  /\((see )?rules? \d/i,
  /(?<!(?:RFC \d+|thesis),? )§/,
];
/** Paths in code are not checked, because the code may create them. */
const COMMENT_LINE = /^\s*(\*|\/\/|\/\*|#)/;
/** `apps/v1` is a Kubernetes API version. */
const REPOSITORY_PATH =
  /(?<![\w./@:$}-])(?!apps\/v1\b)(?:docs|libs|apps|tools|deploy)\/[\w/-]+(?:\.\w+)*/g;

export function checkReferences(root: string): string[] {
  return [...fs.readdirSync(root), ...FOLDERS.flatMap((folder) => listFiles(root, folder))]
    .filter((file) => TEXT_FILE.test(file) && !EXEMPT.test(file))
    .flatMap((file) =>
      readText(root, file)
        .split('\n')
        .flatMap((line, i) => checkLine(root, file, line).map((p) => `${file}:${i + 1}: ${p}`)),
    );
}

function checkLine(root: string, file: string, line: string): string[] {
  const isProse = file.endsWith('.md') || COMMENT_LINE.test(line);
  const targets: string[] = (isProse ? line.match(REPOSITORY_PATH) : null) ?? [];
  const problems = targets.filter((to) => !exists(root, to)).map((to) => `${to} does not exist`);
  if (PRIVATE_CITATIONS.some((pattern) => pattern.test(line))) {
    problems.push('cites a private document; give the reason here, or cite a public source');
  }
  return problems;
}

/** Also accepts build output, and a prefix of a file name, such as `docs/internals/adr/0007`. */
function exists(root: string, target: string): boolean {
  if (target.includes('/dist') || fs.existsSync(path.join(root, target))) return true;
  const folder = path.join(root, path.dirname(target));
  const hasPrefix = (name: string): boolean => name.startsWith(path.basename(target));
  return fs.existsSync(folder) && fs.readdirSync(folder).some(hasPrefix);
}

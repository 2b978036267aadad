/**
 * Rejects nonstandard words in the text that users read: the manual, the deployment files, and the string
 * literals and JSX text of the programs. The list holds only phrases that have no ordinary use here.
 */
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { parseSync } from '@swc/core';

const ROOT = join(__dirname, '../..');

/** Each pattern, and what to write instead. */
const REPLACEMENTS: readonly (readonly [RegExp, string])[] = [
  [/\banew\b/i, 'again'],
  [/\b(whoever|who asks|who asked|somebody)\b/i, 'the caller, the client, a user'],
  [/\b(is|are) told\b/i, 'receives, is notified'],
  [/\b(stands?|stood) still\b/i, 'is blocked, stalled'],
  [/\bunder way\b/i, 'in progress, in flight'],
  [/\bwants a look\b/i, 'has warnings'],
  [/\b(rooms|newcomers?)\b/i, 'packages, new member'],
  [/\bplanted bugs?\b/i, 'mutant'],
  [/\bmend(s|ed)?\b/i, 'fix, repair'],
  [/(?<!there )\bis no (JSON|number|key|URL)\b/i, 'is not a valid ...'],
  [/\baudit (logs?|trails?)\b/i, 'revision metadata, access log'],
  [/\blineages?\b/i, 'timeline, epochs'],
  [/\brollback detection\b|\brolled-back (disk|data|member)/i, 'reverted'],
  [/\b(disks?|data|directory)( that)? (was|were) rolled back\b/i, 'was reverted'],
  [/\broll back (an|the) upgrade\b|\bupgrade (can |cannot )be rolled back\b/i, 'downgrade'],
  [/\b(another|different|diverged|forked) histor(y|ies)\b/i, 'timeline, fork'],
];

const TEXT_FILE = /\.(md|ya?ml|json|service|sh|[cm]?js|env)$/;
const TEST_CODE = /\.spec\.ts$|\/(testing|generated)\/|^(apps\/e2e|libs\/test-support)\//;

function filesIn(folder: string): string[] {
  const names = readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' });
  return names.map((name) => `${folder}/${name}`);
}

function problemsIn(text: string): string[] {
  return REPLACEMENTS.flatMap(([pattern, instead]) => {
    const found = pattern.exec(text.replace(/\s+/g, ' '));
    return found === null ? [] : [`"${found[0]}" (write: ${instead})`];
  });
}

/** String literals and JSX text, except relative paths and assertion labels, which only developers read. */
function stringsIn(source: string, tsx: boolean): string[] {
  const strings: string[] = [];
  const visit = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return;
    const node = value as { type?: string; raw?: string; callee?: { value?: string } };
    if (node.callee?.value?.startsWith('assert') || node.raw?.startsWith("'.")) return;
    if (/^(StringLiteral|TemplateElement|JSXText)$/.test(node.type ?? '')) {
      strings.push(node.raw ?? '');
    } else Object.values(node).forEach(visit);
  };
  visit(parseSync(source, { syntax: 'typescript', tsx }));
  return strings;
}

function report(files: readonly string[], textOf: (content: string, file: string) => string) {
  expect(files.length).toBeGreaterThan(20);
  return files.flatMap((file) => {
    const content = readFileSync(join(ROOT, file), 'utf8');
    // Most files have no match at all, and need not be parsed.
    if (problemsIn(content).length === 0) return [];
    return problemsIn(textOf(content, file)).map((problem) => `${file}: ${problem}`);
  });
}

test('finds a phrase in a string, a template or JSX, but not in a comment or an assertion', () => {
  const source =
    "// anew\nassert(a, 'whoever'); f('x is no URL', `${a} is told`, <p>under\n way</p>);";
  expect(problemsIn(stringsIn(source, true).join('|'))).toEqual([
    expect.stringContaining('"is told"'),
    expect.stringContaining('"under way"'),
    expect.stringContaining('"is no URL"'),
  ]);
});

test.each([
  ['the audit\nlog', 1],
  ['its lineage', 1],
  ['a rolled-back disk', 1],
  ['the upgrade can be rolled back', 1],
  ['a member with another history', 1],
  ['helm rollback, or roll back a prefix to a point in its history', 0],
  ['--allow-other-history, member.rolled-back-1', 0],
])('finds retired terms, and accepts ordinary uses: %j', (text, count) => {
  expect(problemsIn(text)).toHaveLength(count);
});

test('the manual, the examples and the deployment files use standard terms', () => {
  const files = [...readdirSync(ROOT), ...['docs', 'deploy', 'examples'].flatMap(filesIn)];
  const texts = files.filter((file) => TEXT_FILE.test(file));
  expect(report(texts, (content) => content)).toEqual([]);
});

test('the messages of the programs use standard terms', () => {
  const sources = ['apps', 'libs']
    .flatMap(filesIn)
    .filter(
      (file) =>
        /\/src\/.*\.tsx?$/.test(file) && !file.includes('node_modules') && !TEST_CODE.test(file),
    );
  const strings = (content: string, file: string): string =>
    stringsIn(content, file.endsWith('x')).join('|');
  expect(report(sources, strings)).toEqual([]);
});

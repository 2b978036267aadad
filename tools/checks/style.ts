/**
 * Enforces the rules of docs/internals/coding-style.md that the linter does not cover. Generated code is
 * exempt, and tests may be long.
 */
import * as path from 'node:path';
import { readText } from '../workspace/files.js';
import { isPure, readPackages } from '../workspace/packages.js';
import { isTestFile, listSources } from '../workspace/sources.js';

const FILE_LINES_MAX = 600;
const COLUMNS_MAX = 100;
const COMMENT_COLUMNS_MAX = 110;
const COMMENT_LINE = /^\s*(\*|\/\/|\/\*)/;
/** A line that the formatter cannot break: a URL, an import, or a long string or pattern. */
const UNBREAKABLE_LINE =
  /https?:|import |from '|"[^"]{40,}"|'[^']{40,}'|`[^`]{40,}(`|$)|^\s*\/.*\/[a-z]*;$/;
const KEBAB_CASE = /^[a-z0-9]+(-[a-z0-9]+)*(\.[a-z0-9]+)+$/;
const GENERIC_NAME = /(^|[-/])(utils?|helpers?|common|misc)(\.|$|\/)/;
const FILE_START = /^(?:'use strict';\n)?(\/\/|#!|\/\*|import |export )/;

type LineRule = readonly [pattern: RegExp, problem: string];

const LINE_RULES: readonly LineRule[] = [
  [/^\s*export default\b/, 'default export; use a named export'],
  [/^\s*export \* from (?!'\.\/generated\/)/, 'export *; list the names'],
  [/\b(?:TO(?:DO)|FIX(?:ME)|X{3})\b/, 'to-do note; file an issue instead'],
];
const PURITY_RULES: readonly LineRule[] = [
  [/\bMath\.random\b/, 'Math.random in a pure package; use the Random port'],
  [/\bnew Date\b|\bDate\.now\b/, 'Date in a pure package; use the Clock port'],
  [/\bset(Timeout|Interval|Immediate)\b/, 'timer in a pure package; use the Clock port'],
  [/\basync\s|\bawait\s|\bnew Promise\b|Promise</, 'promise in a pure package; use a callback'],
];
/** The kernel's files are small. */
const READ_RULE: LineRule = [
  /(?:\breadFileSync|\.readFile|await readFile)\((?!['`]\/(?:proc|etc)\/)/,
  "unbounded read; read a user's file with readSettingFile",
];
/** These read the kernel's files, or what a release has written, which must open at any size. */
const UNBOUNDED_READERS = [
  'tools/',
  'apps/e2e/',
  'libs/test-support/',
  'libs/core/platform/storage/',
  'libs/optional/migration/',
  'libs/optional/backups/backup/src/backup-directory.ts',
  'libs/optional/console/console-server/src/page-files.ts',
  'libs/core/node/src/auth/member-revocations.ts',
  'libs/core/node/src/auth/root-password-record.ts',
  'libs/core/node/src/config/derived-identity.ts',
  'libs/core/node/src/startup/data-directory.ts',
  'libs/core/platform/process/src/memory/',
  'libs/core/platform/telemetry/src/metrics/process-metrics.ts',
  'apps/node/src/image-layout.ts',
  'apps/cli/src/commands/certs/issued-serials.ts',
  'apps/cli/src/commands/data/edit.ts',
  'apps/cli/src/commands/recover/survey-member.ts',
  'apps/cli/src/shared/container-memory.ts',
  'apps/cli/src/shared/flags/parse-flags.ts',
];

export function checkStyle(root: string): string[] {
  const checkFolder = (folder: string, pure: boolean): string[] =>
    listSources(root, folder)
      .filter((file) => !file.includes('/generated/'))
      .flatMap((file) => checkFile(file, readText(root, file), pure));
  return [
    ...readPackages(root).flatMap((one) => checkFolder(`${one.directory}/src`, isPure(one))),
    ...checkFolder('tools', false),
  ];
}

function checkFile(file: string, text: string, pure: boolean): string[] {
  const problems: string[] = [];
  const report = (line: number, problem: string): void => {
    problems.push(`${file}:${line}: ${problem}`);
  };
  const lines = text.trimEnd().split('\n');
  const isTest = isTestFile(file);
  if (!KEBAB_CASE.test(path.basename(file))) report(1, 'the file name must be kebab-case');
  if (GENERIC_NAME.test(file)) report(1, 'generic name; name the file after its responsibility');
  if (!isTest && !FILE_START.test(text)) report(1, 'start the file with its purpose');
  if (!isTest && lines.length > FILE_LINES_MAX) {
    report(1, `${lines.length} lines; the limit is ${FILE_LINES_MAX}`);
  }
  const codeRules = [...LINE_RULES, ...(pure ? PURITY_RULES : [])];
  if (!UNBOUNDED_READERS.some((start) => file.startsWith(start))) codeRules.push(READ_RULE);
  lines.forEach((line, i) => {
    const isComment = COMMENT_LINE.test(line);
    const columnsMax = isComment ? COMMENT_COLUMNS_MAX : COLUMNS_MAX;
    if (!isTest && line.length > columnsMax && !UNBREAKABLE_LINE.test(line)) {
      report(i + 1, `${line.length} columns; the limit is ${columnsMax}`);
    }
    const rules = isTest || isComment ? LINE_RULES : codeRules;
    for (const [pattern, problem] of rules) if (pattern.test(line)) report(i + 1, problem);
  });
  return problems;
}

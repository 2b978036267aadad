/** The command line of `.ci/run`. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { UsageError } from '../command.js';
import { ROOT } from '../workspace/files.js';
import { GATE_PARTS } from './gate.js';
import { PARTS, type Part, filesPart } from './parts.js';
import { SEARCHES } from './searches.js';
import { savedSeeds } from './seeds.js';

export interface Selection {
  readonly parts: readonly Part[];
  readonly isSearch: boolean;
  readonly isGate: boolean;
  /** The commands of the other parts, which a complete regular run lists as skipped. */
  readonly omitted: readonly string[];
  /** False if CI's own parts run, which need neither older etcd releases nor Schemathesis. */
  readonly needsAllPrograms: boolean;
}

const FLAGS = ['--gate', '--search', '--no-skip', '--help'];

const OTHER_PARTS = [
  ...GATE_PARTS.slice(PARTS.length).map(({ name }) => `.ci/run --gate ${name}`),
  ...SEARCHES.map(({ name }) => `.ci/run --search ${name}`),
];

/** Returns null for `--help`. */
export function selectParts(args: readonly string[], env = process.env): Selection | null {
  if (args.includes('--help')) return null;
  const isSearch = args.includes('--search');
  const isGate = args.includes('--gate');
  const words = args.filter((arg) => !FLAGS.includes(arg));
  const files = words.filter((word) => word.endsWith('.spec.ts'));
  const missingFile = files.find((file) => !fs.existsSync(path.resolve(ROOT, file)));
  if (missingFile !== undefined) throw new UsageError(`${missingFile} does not exist`);

  if (isGate && (isSearch || files.length > 0))
    throw new UsageError('--gate accepts only its own parts');
  const all = isSearch ? SEARCHES : isGate ? GATE_PARTS : PARTS;
  const find = (name: string): Part => {
    const found = all.find((part) => part.name === name);
    if (found === undefined)
      throw new UsageError(`unknown ${isSearch ? 'search' : 'part'} "${name}"`);
    return found;
  };
  const named = words.filter((word) => !files.includes(word)).map(find);
  if (files.length > 0) named.push(filesPart(files, isSearch));
  const isComplete = words.length === 0;
  const mustRun = isGate || args.includes('--no-skip');
  return {
    parts: (isComplete ? all : named).map((part) => orSkipped(part, env, mustRun)),
    isSearch,
    isGate,
    omitted: isComplete && all === PARTS ? OTHER_PARTS : [],
    needsAllPrograms: all !== PARTS || files.length > 0 || savedSeeds(ROOT).length > 0,
  };
}

/** Adjacent parts that run in pairs form one group. Any other part runs alone. */
export function groupParts(parts: readonly Part[]): Part[][] {
  const groups: Part[][] = [];
  for (const part of parts) {
    const last = groups.at(-1);
    if (part.runsInPairs && last?.[0]?.runsInPairs) last.push(part);
    else groups.push([part]);
  }
  return groups;
}

/** Replaces a part that lacks one of its variables with one that reports the reason. */
function orSkipped(part: Part, env: NodeJS.ProcessEnv, mustRun: boolean): Part {
  const reasons = Object.entries(part.variables ?? {})
    .filter(([variable]) => !env[variable])
    .map(([variable, meaning]) => `set ${variable} to ${meaning}`);
  if (reasons.length === 0) return part;
  const reason = `${part.name}: ${reasons.join(', and ')}`;
  return {
    ...part,
    needsTestPrograms: false,
    run: (pipeline) =>
      mustRun ? pipeline.step(reason, () => false) : pipeline.skip(part.name, [reason]),
  };
}

export function usage(): string {
  const rows = (parts: readonly Part[]): string[] =>
    parts.map(({ name, summary }) => `  ${name.padEnd(16)}${summary}`);
  return [
    'Usage: .ci/run [--gate | --search] [--no-skip] [PART | FILE.spec.ts]...',
    '',
    'Runs the given parts and test files, or else all parts. With --no-skip, a part that cannot',
    'run on this machine fails.',
    '',
    'Parts:',
    ...rows(PARTS),
    '',
    'Further parts of --gate, which resumes on the same commit and skips no part:',
    ...rows(GATE_PARTS.slice(PARTS.length)),
    '',
    'Parts of --search:',
    ...rows(SEARCHES),
  ].join('\n');
}

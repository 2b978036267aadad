/** Parses a comparison of `txn`, such as `mod("key") > "0"`. All strings here are byte strings. */
import { fromByteString } from '@conclave/base';
import { Compare, CompareResult, CompareTarget } from '@conclave/wire';
import { parseGoInt } from '../flags/go-int.js';
import { goQuote } from '../print/go-quote.js';
import { inputError, unquote } from './split-input-line.js';

const RESULTS: Readonly<Record<string, CompareResult>> = {
  '=': CompareResult.EQUAL,
  '!=': CompareResult.NOT_EQUAL,
  '>': CompareResult.GREATER,
  '<': CompareResult.LESS,
};

type Union = NonNullable<Compare['targetUnion']>;
type Target = readonly [CompareTarget, 10 | 16 | null, (value: bigint) => Union];

const number = (value: bigint): number => Number(BigInt.asIntN(64, value));
const VERSION: Target = [
  CompareTarget.VERSION,
  10,
  (value) => ({ $case: 'version', version: number(value) }),
];
const CREATE: Target = [
  CompareTarget.CREATE,
  10,
  (value) => ({ $case: 'createRevision', createRevision: number(value) }),
];
const MOD: Target = [
  CompareTarget.MOD,
  10,
  (value) => ({ $case: 'modRevision', modRevision: number(value) }),
];
const LEASE: Target = [CompareTarget.LEASE, 16, (lease) => ({ $case: 'lease', lease })];
const NUMBERS: Readonly<Record<string, Target>> = {
  ...{ ver: VERSION, version: VERSION, c: CREATE, create: CREATE, m: MOD, mod: MOD },
  lease: LEASE,
};

export function readCompare(line: string): Compare {
  const open = line.indexOf('(');
  if (open < 0) throw inputError(`malformed comparison: ${line}`);
  const target = line.slice(0, open);
  const [key, sign, value] = scanned(line.slice(open + 1));
  if (key === null || sign === null || value === null) {
    const got = `${target}(${goQuote(fromByteString(key ?? ''))}) ${sign ?? ''} ""`;
    throw inputError(`malformed comparison: ${line}; got ${got}`);
  }
  const compare = { key: fromByteString(key), result: RESULTS[sign] ?? -1 };
  const of = NUMBERS[target];
  const isValue = target === 'val' || target === 'value';
  if (of === undefined && !isValue) {
    throw inputError(`malformed comparison: ${line} (unknown target ${target})`);
  }
  if (compare.result < 0) {
    throw inputError(
      `malformed comparison: ${line} (unknown operator ${sign}; expected =, !=, < or >)`,
    );
  }
  if (of === undefined) {
    const targetUnion = { $case: 'value' as const, value: fromByteString(value) };
    return Compare.create({ ...compare, target: CompareTarget.VALUE, targetUnion });
  }
  const [kind, base, union] = of;
  const operand = parseGoInt(value, base ?? 10);
  if (typeof operand === 'string') throw inputError(`invalid txn compare request: ${line}`);
  return Compare.create({ ...compare, target: kind, targetUnion: union(operand) });
}

/**
 * Scans like Go's `%q) %s %q`. Returns the parts before the first mismatch, and ignores trailing
 * text.
 */
function scanned(text: string): readonly [string | null, string | null, string | null] {
  const first = /^[\t\n\v\f\r ]*("(?:[^"\\]|\\[\s\S])*"|`[^`]*`)/.exec(text);
  const key = first === null ? null : unquote(first[1] as string);
  if (first === null || key === null) return [null, null, null];
  const second = /^\)[\t\v\f\r ]+([^\t\n\v\f\r ]+)/.exec(text.slice(first[0].length));
  if (second === null) return [key, null, null];
  const rest = text.slice(first[0].length + second[0].length);
  const third = /^[\t\v\f\r ]+("(?:[^"\\]|\\[\s\S])*"|`[^`]*`)/.exec(rest);
  return [key, second[1] as string, third === null ? null : unquote(third[1] as string)];
}

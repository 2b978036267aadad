/** Compares the outcome of an area's mutants with its explanations or its recorded score. */
import type { Area } from './areas.js';

/** The keys of the mutants that may survive, by file and reason. */
export type Explanations = Readonly<Record<string, Readonly<Record<string, readonly string[]>>>>;

export interface Outcome {
  readonly file: string;
  readonly line: number;
  readonly key: string;
  /** The test that failed, or null if the mutant survived. */
  readonly killer: string | null;
}

/** Returns the percentage of killed mutants, rounded down to one decimal. */
export function scoreOf(outcomes: readonly Outcome[]): number {
  const killed = outcomes.filter(({ killer }) => killer !== null).length;
  return Math.floor((1_000 * killed) / outcomes.length) / 10;
}

function formatOutcome({ file, line, key }: Outcome): string {
  return `${file}:${line} ${key}`;
}

export function findProblems(
  { name, scoreMin }: Pick<Area, 'name' | 'scoreMin'>,
  outcomes: readonly Outcome[],
  explanations: Explanations,
): string[] {
  if (outcomes.length === 0) return [`${name} has no mutants`];
  if (scoreMin !== undefined) {
    const score = scoreOf(outcomes);
    return score < scoreMin ? [`the score of ${name} fell from ${scoreMin}% to ${score}%`] : [];
  }
  return [...new Set(outcomes.map(({ file }) => file))].flatMap((file) => {
    const explained = Object.values(explanations[file] ?? {}).flat();
    const survivors = outcomes.filter((one) => one.file === file && one.killer === null);
    const unexplained = survivors.filter(({ key }) => !explained.includes(key));
    const stale = explained.filter((key) => !survivors.some((one) => one.key === key));
    return [
      ...unexplained.map((one) => `unexplained survivor: ${formatOutcome(one)}`),
      ...stale.map((key) => `stale explanation: ${file} ${key}`),
    ];
  });
}

/** Formats figures and tables, and writes them into the generated sections of the manual. */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { ROOT } from '../workspace/files.js';
import { type Options, UsageError } from '../command.js';
import {
  type Figures,
  type Point,
  type Results,
  ResultsFile,
  type Spread,
  readComparable,
  readResults,
  writeResults,
} from './results.js';

export const SUMMARY_PAGE = 'docs/reference/benchmarks.md';
export const DETAILS_PAGE = 'tools/bench/RESULTS.md';
export const RESULTS_FOLDER = 'tools/bench/results';

export const RESULT_FLAGS = {
  json: ['', 'The results file, which is updated after each round; a new one by default'],
  from: ['', 'Measure nothing; update the manual from this results file'],
  root: ['.', 'The checkout whose pages are updated'],
} as const;

export type Format = (n: number) => string;

export const whole: Format = (n) => Math.round(n).toLocaleString('en-US');
export const digits: Format = (n) => (n >= 99.95 ? whole(n) : n.toFixed(n >= 9.995 ? 1 : 2));
export const hundredths: Format = (n) => n.toFixed(2);

export const row = (...cells: string[]): string => `| ${cells.join(' | ')} |`;
export const head = (...cells: string[]) => [row(...cells), `|${'---|'.repeat(cells.length)}`];

/** Formats the median and, if the runs differ, their range. */
export function cell(value: Spread | null, format: Format): string {
  if (value === null) return '';
  const range = value.min === value.max ? '' : ` (${format(value.min)} to ${format(value.max)})`;
  return format(value.median) + range;
}

/** Formats the figures of one run for the progress log. */
export function figuresText(figures: Figures): string {
  const texts = Object.entries(figures).flatMap(([figure, value]) => {
    return value === null ? [] : [`${figure} ${Number.isInteger(value) ? value : digits(value)}`];
  });
  return texts.join(', ');
}

/** Separates the blocks that are not empty with blank lines. */
export const paragraphs = (...blocks: string[][]): string[] =>
  blocks.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])).slice(1);

export function machineLine({ machine }: Pick<Results, 'machine'>): string[] {
  const { cpus, model, memoryGib, node, conclave } = machine;
  return [
    `Conclave ${conclave} on Node.js ${node}, ${cpus} cores (${model}) and ${memoryGib} GiB.`,
  ];
}

/** The lines between `<!-- MARKER: ... -->` and `<!-- end of MARKER -->` on a page. */
export interface Section {
  readonly marker: string;
  /** Defaults to `DETAILS_PAGE`. */
  readonly page?: string;
  readonly lines: readonly string[];
}

/** How the manual presents the results of a command. */
export interface Publication<P extends Point> {
  /** The name of the JSON file in which the manual stores the results. */
  readonly name: string;
  sections(results: Results<P>): Section[];
  /** Returns SVG sources by file name. */
  plots?(results: Results<P>): Record<string, string>;
}

/** Returns a publication that is one table, in the section of `page` with the marker `name`. */
export function tablePublication<P extends Point>(
  name: string,
  page: string,
  table: (results: Results<P>) => string[],
): Publication<P> {
  return {
    name,
    sections: (all) => [{ marker: name, page, lines: paragraphs(machineLine(all), table(all)) }],
  };
}

/**
 * Merges `measured` into the results that the manual stores, and rewrites its sections and plots. Results of
 * another machine or version are deleted, because a table has one label.
 */
export function publish<P extends Point>(how: Publication<P>, measured: Results<P>, root: string) {
  const folder = path.resolve(ROOT, root, RESULTS_FOLDER);
  const stored = path.join(folder, `${how.name}.json`);
  const scenarios = {
    ...readComparable<P>(stored, measured.machine).scenarios,
    ...measured.scenarios,
  };
  const results = { ...measured, scenarios };
  writeResults(stored, results);
  for (const [name, svg] of Object.entries(how.plots?.(results) ?? {})) {
    fs.writeFileSync(path.join(folder, name), svg);
  }
  for (const { marker, page = DETAILS_PAGE, lines } of how.sections(results)) {
    const file = path.resolve(ROOT, root, page);
    const text = fs.readFileSync(file, 'utf8');
    const section = new RegExp(`(?<=<!-- ${marker}: .*-->\n)[^]*(?=<!-- end of ${marker} -->)`);
    if (!section.test(text)) throw new Error(`${file} has no section with the marker ${marker}`);
    const generated = `\n${lines.join('\n')}\n\n`;
    fs.writeFileSync(
      file,
      text.replace(section, () => generated),
    );
  }
}

/** Publishes the results of `--from`, or runs `measure` and prints the table that it returns. */
export async function measureOrPublish<P extends Point>(
  how: Publication<P>,
  { json, from, root }: Options<typeof RESULT_FLAGS>,
  measure: (file: ResultsFile<P>) => Promise<readonly string[]>,
): Promise<void> {
  if (from !== '') {
    if (!fs.existsSync(from)) throw new UsageError(`--from: ${from} does not exist`);
    return publish(how, readResults(from), root);
  }
  const file = json || path.join(os.tmpdir(), `conclave-${how.name}-${Date.now()}.json`);
  const table = await measure(new ResultsFile(file));
  console.log(['', ...table, '', `Saved in ${file}`].join('\n'));
}

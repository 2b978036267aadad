/** Generates the continuous backup section of the benchmarks page. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { cell } from '../kubernetes/report.js';
import { digits, head, machineLine, putPart, row, whole } from '../report/page.cjs';
import { type Point, type Results, figureOf, ratioOf, textOf } from '../report/results.cjs';
import { STEADY_RATE } from './load-settings.js';

const BEGIN = '<!-- backup: written by `npm run bench -- backup --from FILE` -->';
const END = '<!-- end of backup -->';
export const WITH_BACKUP = 'With backup';
export const WITHOUT_BACKUP = 'Without backup';

/** `x` is the number of revisions for a replay, and the number of members otherwise. */
export interface BackupPoint extends Point {
  /** The scheme of the URL, and whether the archive is encrypted. */
  store: string;
}

type Row = readonly [scenario: string, figure: string, title: string, format: typeof whole];

const ROWS: readonly Row[] = [
  ['writes', 'perSecond', 'Puts per second, 1,000 clients', whole],
  ['writes', 'p99Ms', 'p99 (ms), 1,000 clients', digits],
  ['writes', 'steadyP99Ms', `p99 (ms), ${whole(STEADY_RATE)} puts per second`, digits],
  ['writes', 'requestsPerSecond', 'Requests per second to the store', digits],
  ['replay', 'seconds', 'Time to restore (s)', digits],
  ['loss', 'windowMs', 'Loss window (ms)', whole],
  ['loss', 'lostWrites', 'Acknowledged writes lost', whole],
];

export function table({ scenarios }: Results<BackupPoint>): string[] {
  const lines = head('Measurement', 'Setup', WITHOUT_BACKUP, WITH_BACKUP, 'With / without');
  for (const [scenario, figure, title, format] of ROWS) {
    const point = scenarios[scenario]?.[0];
    if (point === undefined) continue;
    const unit = scenario === 'replay' ? 'revision' : 'member';
    const setup = `${whole(point.x)} ${unit}${point.x === 1 ? '' : 's'}, ${point.store}`;
    const measured = cell(figureOf(point, WITH_BACKUP, figure), format);
    const base = figureOf(point, WITHOUT_BACKUP, figure);
    if (base === null || base.max === 0) lines.push(row(title, setup, '', measured, ''));
    else {
      const ratio = ratioOf(
        point,
        { system: WITH_BACKUP, figure },
        { system: WITHOUT_BACKUP, figure },
      );
      const ratioText = cell(ratio, (value) => value.toFixed(2));
      lines.push(row(title, setup, cell(base, format), measured, ratioText));
    }
  }
  return lines;
}

/** Stores `results` in the manual in `docs`, and rewrites the table. */
export function publish(results: Results<BackupPoint>, docs: string): void {
  fs.writeFileSync(path.join(docs, 'reference/benchmarks/backup.json'), textOf(results));
  const page = path.join(docs, 'reference/benchmarks.md');
  const part = [machineLine(results), '', ...table(results)];
  fs.writeFileSync(page, putPart(fs.readFileSync(page, 'utf8'), part, BEGIN, END));
}

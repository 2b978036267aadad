/** `-w table`. */
import { MemberListResponse } from '@conclave/wire';
import { MEMBER_HEADERS, memberCells } from './member-cells.js';
import { type Writers, on } from './print-buffer.js';

/** Headers are centered and cells are right-aligned. */
export function tableLines(
  headers: readonly string[],
  rows: readonly (readonly string[])[],
): readonly string[] {
  const widths = headers.map((text, i) =>
    Math.max(widthOf(text), ...rows.map((row) => widthOf(row[i] ?? ''))),
  );
  const rule = `+${widths.map((width) => '-'.repeat(width + 2)).join('+')}+`;
  const line = (cells: readonly string[]): string => `|${cells.map((c) => ` ${c} `).join('|')}|`;
  const padding = (text: string, i: number): number => (widths[i] ?? 0) - widthOf(text);
  const centred = headers.map((text, i) => {
    const left = Math.floor(padding(text, i) / 2);
    return ' '.repeat(left) + text + ' '.repeat(padding(text, i) - left);
  });
  const cells = rows.map((row) => line(row.map((text, i) => ' '.repeat(padding(text, i)) + text)));
  return [rule, line(centred), rule, ...cells, rule];
}

/** Counts code points, which approximates the width on a terminal. */
function widthOf(text: string): number {
  return [...text].length;
}

export const TABLES: Writers = new Map([
  on(MemberListResponse, ({ members }, buffer) => {
    for (const line of tableLines(MEMBER_HEADERS, members.map(memberCells))) buffer.line(line);
  }),
]);

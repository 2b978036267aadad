/** `-w table`. */
import { MemberListResponse } from '@conclave/wire';
import { MEMBER_HEADS, memberCells } from './member-cells.js';
import { type Writers, on } from './print-buffer.js';

/** Headers are centered and cells are right-aligned. */
export function tableLines(
  heads: readonly string[],
  rows: readonly (readonly string[])[],
): readonly string[] {
  const widths = heads.map((text, i) =>
    Math.max(widthOf(text), ...rows.map((row) => widthOf(row[i] ?? ''))),
  );
  const rule = `+${widths.map((width) => '-'.repeat(width + 2)).join('+')}+`;
  const line = (cells: readonly string[]): string => `|${cells.map((c) => ` ${c} `).join('|')}|`;
  const roomIn = (text: string, i: number): number => (widths[i] ?? 0) - widthOf(text);
  const centred = heads.map((text, i) => {
    const left = Math.floor(roomIn(text, i) / 2);
    return ' '.repeat(left) + text + ' '.repeat(roomIn(text, i) - left);
  });
  const cells = rows.map((row) => line(row.map((text, i) => ' '.repeat(roomIn(text, i)) + text)));
  return [rule, line(centred), rule, ...cells, rule];
}

/** Counts code points, which approximates the width on a terminal. */
function widthOf(text: string): number {
  return [...text].length;
}

export const TABLES: Writers = new Map([
  on(MemberListResponse, ({ members }, page) => {
    for (const line of tableLines(MEMBER_HEADS, members.map(memberCells))) page.line(line);
  }),
]);

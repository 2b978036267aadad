/** `-w table`. */
import { hexId } from '@conclave/base';
import { type Member, MemberListResponse } from '@conclave/wire';
import { type Writers, on } from './print-buffer.js';

// The columns of a member, in a table or separated by commas.

export const MEMBER_HEADERS = ['ID', 'STATUS', 'NAME', 'PEER ADDRS', 'CLIENT ADDRS', 'IS LEARNER'];

export function memberCells(member: Member): readonly string[] {
  return [
    hexId(member.ID),
    member.name === '' ? 'unstarted' : 'started',
    member.name,
    member.peerURLs.join(','),
    member.clientURLs.join(','),
    String(member.isLearner),
  ];
}

/** Left-aligned columns without borders. */
export function columnLines(rows: readonly (readonly string[])[]): readonly string[] {
  const width = (i: number): number => Math.max(...rows.map((row) => row[i]?.length ?? 0));
  const widths = (rows[0] ?? []).map((_, i) => width(i));
  return rows.map((row) =>
    row
      .map((cell, i) => cell.padEnd(widths[i] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}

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

/** Returns a table for `-w table`, and otherwise one line of comma-separated cells per row. */
export function rowLines(
  format: string,
  headers: readonly string[],
  rows: readonly (readonly string[])[],
): readonly string[] {
  return format === 'table' ? tableLines(headers, rows) : rows.map((cells) => cells.join(', '));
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

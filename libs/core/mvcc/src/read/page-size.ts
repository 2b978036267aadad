import type { EngineRow } from '@conclave/base';

/** The row limit of a scan's first page, when the size of the rows is still unknown. */
export const FIRST_PAGE_ROWS = 8;

/**
 * Returns the row limit for the page after `rows`, so that it has about `targetBytes`. The engine
 * limits scans by rows only, and a row holds from a few bytes to megabytes.
 */
export function nextPageRows(
  rows: readonly EngineRow[],
  targetBytes: number,
  rowsMax: number,
): number {
  let bytes = 1;
  for (const row of rows) bytes += row.key.length + row.value.length;
  const fitting = Math.ceil((targetBytes / bytes) * rows.length);
  return Math.max(1, Math.min(fitting, 4 * rows.length, rowsMax));
}

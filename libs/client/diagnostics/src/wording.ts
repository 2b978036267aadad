/** Formatting helpers for findings and advice. */
export { listOf, plural } from '@conclave/base';

const BINARY_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** Formats a size in the units that `quota set --bytes` accepts: `4 MiB`, `1.5 GiB`. */
export function formatBinaryBytes(bytes: number): string {
  const power = BINARY_UNITS.findLastIndex((_, i) => i === 0 || bytes >= 1024 ** i);
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${BINARY_UNITS[power]}`;
}

/** Formats a count with thousands separators and, if given, its noun: `1 key`, `3,999 keys`. */
export function countText(count: number, noun?: string): string {
  const digits = String(count).replace(/\B(?=(\d{3})+$)/g, ',');
  return noun === undefined ? digits : `${digits} ${noun}${count === 1 ? '' : 's'}`;
}

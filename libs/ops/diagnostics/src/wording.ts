/** Formatting helpers for findings and advice. */

/** `1 member`, `5,000 entries` */
export function plural(count: number, one: string, many = `${one}s`): string {
  return `${count.toLocaleString('en')} ${count === 1 ? one : many}`;
}

/** Formats sizes and counts for people. */

const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];

/** Formats a size as etcdctl does, in powers of 1,000. */
export function formatBytes(bytes: number): string {
  let value = Math.max(0, bytes);
  let unit = 0;
  while (value >= 1_000 && unit < UNITS.length - 1) {
    value /= 1_000;
    unit++;
  }
  const digits = unit > 0 && value < 9.95 ? 1 : 0;
  return `${value.toFixed(digits)} ${UNITS[unit]}`;
}

/** Formats a count with thousands separators and, if given, its noun: `1 key`, `3,999 keys`. */
export function formatCount(count: number, noun?: string): string {
  const digits = String(count).replace(/\B(?=(\d{3})+$)/g, ',');
  return noun === undefined ? digits : `${digits} ${noun}${count === 1 ? '' : 's'}`;
}

/** Accepts only binary units, because `M` is decimal in Kubernetes and binary in Docker. */
export function parseBytes(text: string): number | null {
  const [, amount, prefix] = /^(\d+(?:\.\d+)?)(?: ?([KMGT])iB?)?$/.exec(text) ?? [];
  const power = prefix === undefined ? 0 : 'KMGT'.indexOf(prefix) + 1;
  const bytes = Math.floor(Number(amount) * 1024 ** power);
  return Number.isSafeInteger(bytes) ? bytes : null;
}

/** Formats counts, durations and times for display. */
export { formatBytes } from '@conclave/base';

const STEPS: readonly (readonly [ms: number, unit: string])[] = [
  [86_400_000, 'day'],
  [3_600_000, 'hour'],
  [60_000, 'minute'],
  [1_000, 'second'],
];

/** `1,234,567` */
export function countText(count: number): string {
  return count.toLocaleString('en', { maximumFractionDigits: count < 10 ? 1 : 0 });
}

/** `1 key`, `3 keys` */
export function countOf(count: number, one: string, many = `${one}s`): string {
  return `${countText(count)} ${count === 1 ? one : many}`;
}

/** Formats a short duration: `0.3 ms`, `12 ms`, `1.2 s`, `3 minutes`. */
export function durationText(ms: number): string {
  if (ms < 9.95) return `${ms.toFixed(1)} ms`;
  if (ms < 999.5) return `${Math.round(ms)} ms`;
  if (ms < 99_950) return `${(ms / 1_000).toFixed(ms < 9_950 ? 1 : 0)} s`;
  return spanText(ms);
}

/** Formats a long duration in its largest unit: `3 hours`. */
export function spanText(ms: number): string {
  for (const [size, unit] of STEPS) {
    if (ms >= size) return countOf(Math.floor(ms / size), unit);
  }
  return 'less than a second';
}

/** Returns `3 minutes ago`, or `just now` for a recent or future time. */
export function agoText(timeMs: number, nowMs = Date.now()): string {
  const ms = nowMs - timeMs;
  return ms < 2_000 ? 'just now' : `${spanText(ms)} ago`;
}

/** Formats a date and time in the local time zone, with a 24-hour clock. */
export function timeText(timeMs: number): string {
  const style = { dateStyle: 'medium', timeStyle: 'medium', hourCycle: 'h23' } as const;
  return new Date(timeMs).toLocaleString(undefined, style);
}

/** Formats a countdown in its two largest units, such as `4 min 12 s`. */
const UNITS: readonly (readonly [seconds: number, unit: string])[] = [
  [86_400, 'd'],
  [3_600, 'h'],
  [60, 'min'],
  [1, 's'],
];

export function countdownText(seconds: number): string {
  const first = UNITS.findIndex(([size]) => seconds >= size);
  if (first === -1) return '0 s';
  let rest = Math.floor(seconds);
  const parts: string[] = [];
  for (const [size, unit] of UNITS.slice(first, first + 2)) {
    const count = Math.floor(rest / size);
    rest -= count * size;
    if (count > 0) parts.push(`${count} ${unit}`);
  }
  return parts.join(' ');
}

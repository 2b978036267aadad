/** The `grpc-timeout` header: one to eight digits, followed by a unit (H, M, S, m, u or n). */

const UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
};

/** Returns milliseconds, possibly fractional, or null if the text is invalid. */
export function parseTimeout(text: string): number | null {
  const digits = text.length - 1;
  if (digits < 1 || digits > 8) return null;
  const unit = Object.hasOwn(UNIT_MS, text[digits] as string)
    ? (UNIT_MS[text[digits] as string] as number)
    : null;
  if (unit === null) return null;
  let value = 0;
  for (let i = 0; i < digits; i++) {
    const digit = text.charCodeAt(i) - 48;
    if (digit < 0 || digit > 9) return null;
    value = value * 10 + digit;
  }
  return value * unit;
}

const DIGITS_MAX = 99_999_999;

/** Formats a timeout, rounded up and capped at eight digits of seconds. */
export function timeoutText(ms: number): string {
  const roundedMs = Math.max(1, Math.ceil(ms));
  if (roundedMs <= DIGITS_MAX) return `${roundedMs}m`;
  return `${Math.min(DIGITS_MAX, Math.ceil(ms / 1000))}S`;
}

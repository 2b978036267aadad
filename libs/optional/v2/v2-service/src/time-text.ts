/**
 * Converts between Unix nanoseconds and RFC 3339 times with up to nine fractional digits, as Go
 * formats them. Dates are computed from the Gregorian calendar's 400-year cycle.
 */
const NS_PER_S = 1_000_000_000n;
const NS_PER_MS = 1_000_000n;
const S_PER_DAY = 86_400;
const DAYS_PER_ERA = 146_097;
/** From 0000-03-01 to 1970-01-01. */
const DAYS_TO_1970 = 719_468;
const TEXT = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/;

/** Formats a time in UTC. */
export function timeText(ns: bigint): string {
  let seconds = Number(ns / NS_PER_S);
  let fraction = Number(ns % NS_PER_S);
  if (fraction < 0) {
    fraction += 1_000_000_000;
    seconds--;
  }
  const days = Math.floor(seconds / S_PER_DAY);
  const rest = seconds - days * S_PER_DAY;
  const minutes = Math.floor(rest / 60);
  const time = `${two(Math.floor(minutes / 60))}:${two(minutes % 60)}:${two(rest % 60)}`;
  return `${dateText(days)}T${time}${fractionText(fraction)}Z`;
}

function fractionText(ns: number): string {
  if (ns === 0) return '';
  let digits = 9;
  for (; ns % 10 === 0; ns /= 10) digits--;
  return `.${String(ns).padStart(digits, '0')}`;
}

/** Returns null if `text` is not a valid time. Go's zero time yields a negative value. */
export function parseTime(text: string): bigint | null {
  const [, time = '', fraction = '', zone = ''] = TEXT.exec(text) ?? [];
  const ms = Date.parse(time + zone);
  return Number.isNaN(ms) ? null : BigInt(ms) * NS_PER_MS + BigInt(fraction.padEnd(9, '0'));
}

/** Years start in March here, so that the leap day is the last day of the year. */
function dateText(daysFrom1970: number): string {
  const days = daysFrom1970 + DAYS_TO_1970;
  const era = Math.floor(days / DAYS_PER_ERA);
  const inEra = days - era * DAYS_PER_ERA;
  const leaps =
    Math.floor(inEra / 1_460) - Math.floor(inEra / 36_524) + Math.floor(inEra / 146_096);
  const year = Math.floor((inEra - leaps) / 365);
  const inYear = inEra - (365 * year + Math.floor(year / 4) - Math.floor(year / 100));
  const fromMarch = Math.floor((5 * inYear + 2) / 153);
  const day = inYear - Math.floor((153 * fromMarch + 2) / 5) + 1;
  const month = fromMarch < 10 ? fromMarch + 3 : fromMarch - 9;
  const full = year + era * 400 + (month <= 2 ? 1 : 0);
  return `${String(full).padStart(4, '0')}-${two(month)}-${two(day)}`;
}

function two(n: number): string {
  return n < 10 ? `0${n}` : String(n);
}

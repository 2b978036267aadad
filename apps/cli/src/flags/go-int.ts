/** Whole numbers as Go's `strconv.ParseInt` takes them, with its words for what is none. */

const MIN = -(2n ** 63n);
const MAX = 2n ** 63n - 1n;
/** Base 0: by the prefix, and with `_` between digits. */
const PATTERNS: Readonly<Record<number, RegExp>> = {
  0: /^(0[xX](_?[\da-fA-F])+|0[oO]?(_?[0-7])+|0[bB](_?[01])+|[1-9](_?\d)*|0)$/,
  10: /^\d+$/,
  16: /^[\da-fA-F]+$/,
};

/** A 64-bit number; a text is Go's reason why not. */
export function parseGoInt(text: string, base: 0 | 10 | 16): bigint | string {
  const [, sign = '', digits = ''] = /^([+-]?)([\s\S]*)$/.exec(text) ?? [];
  const fault = (why: string): string => {
    return `strconv.ParseInt: parsing ${JSON.stringify(text)}: ${why}`;
  };
  if (PATTERNS[base]?.test(digits) !== true) return fault('invalid syntax');
  const plain = digits.replaceAll('_', '');
  const isOctal = base === 0 && /^0\d/.test(plain);
  const size = BigInt(isOctal ? `0o${plain.slice(1)}` : base === 16 ? `0x${plain}` : plain);
  const value = sign === '-' ? -size : size;
  return value < MIN || value > MAX ? fault('value out of range') : value;
}

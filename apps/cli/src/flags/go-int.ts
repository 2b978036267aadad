/** Parses integers like Go's `strconv.ParseInt`, with the same error messages. */

const MIN = -(2n ** 63n);
const MAX = 2n ** 63n - 1n;
/** In base 0, the prefix selects the base, and `_` may separate digits. */
const PATTERNS: Readonly<Record<number, RegExp>> = {
  0: /^(0[xX](_?[\da-fA-F])+|0[oO]?(_?[0-7])+|0[bB](_?[01])+|[1-9](_?\d)*|0)$/,
  10: /^\d+$/,
  16: /^[\da-fA-F]+$/,
};

/** Returns a 64-bit integer, or Go's error message. */
export function parseGoInt(text: string, base: 0 | 10 | 16): bigint | string {
  const [, sign = '', digits = ''] = /^([+-]?)([\s\S]*)$/.exec(text) ?? [];
  const errorText = (reason: string): string => {
    return `strconv.ParseInt: parsing ${JSON.stringify(text)}: ${reason}`;
  };
  if (PATTERNS[base]?.test(digits) !== true) return errorText('invalid syntax');
  const plain = digits.replaceAll('_', '');
  const isOctal = base === 0 && /^0\d/.test(plain);
  const size = BigInt(isOctal ? `0o${plain.slice(1)}` : base === 16 ? `0x${plain}` : plain);
  const value = sign === '-' ? -size : size;
  return value < MIN || value > MAX ? errorText('value out of range') : value;
}

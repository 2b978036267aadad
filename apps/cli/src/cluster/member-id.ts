import { ArgumentError } from '../subcommand/errors.js';

/** Parses a hexadecimal member ID. `describe` turns Go's error text into the message to throw. */
export function readMemberId(word: string, describe: (reason: string) => string): bigint {
  const isHex = /^[\da-fA-F]+$/.test(word);
  const id = isHex ? BigInt(`0x${word}`) : 0n;
  if (isHex && id < 2n ** 64n) return id;
  const why = isHex ? 'value out of range' : 'invalid syntax';
  throw new ArgumentError(describe(`strconv.ParseUint: parsing ${JSON.stringify(word)}: ${why}`));
}

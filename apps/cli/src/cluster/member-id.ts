/** A member's id as it is written on a line: in hex, without a sign. */
import { TypedFault } from '../subcommand/errors.js';

/** Throws a `TypedFault`, whose text `told` makes of Go's reason. */
export function readMemberId(word: string, told: (reason: string) => string): bigint {
  const isHex = /^[\da-fA-F]+$/.test(word);
  const id = isHex ? BigInt(`0x${word}`) : 0n;
  if (isHex && id < 2n ** 64n) return id;
  const why = isHex ? 'value out of range' : 'invalid syntax';
  throw new TypedFault(told(`strconv.ParseUint: parsing ${JSON.stringify(word)}: ${why}`));
}

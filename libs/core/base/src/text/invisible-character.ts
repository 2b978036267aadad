/** Text from a web page or a word processor often has these. The two joiners belong to ordinary words. */
const INVISIBLE = /(?![ \u200c]|\u200d)[\p{Z}\p{Cf}]/u;

/** Returns the first character that looks like a space or like nothing, as in `U+00A0`, or null. */
export function invisibleCharacterIn(name: string): string | null {
  const code = INVISIBLE.exec(name)?.[0].codePointAt(0);
  return code === undefined ? null : `U+${code.toString(16).toUpperCase().padStart(4, '0')}`;
}

/** Splits a finding's advice into prose and commands. */

export interface AdvicePart {
  readonly text: string;
  /** The text can be pasted into a terminal. */
  readonly isCommand: boolean;
}

/** A command extends to the end of its clause. */
const COMMAND = /(?:conclavectl|timedatectl) (?:(?! shows )[^;,()])+/g;

export function splitAdvice(cure: string): readonly AdvicePart[] {
  const parts: AdvicePart[] = [];
  let at = 0;
  for (const { index, 0: text } of cure.matchAll(COMMAND)) {
    if (index > at) parts.push({ text: cure.slice(at, index), isCommand: false });
    parts.push({ text, isCommand: true });
    at = index + text.length;
  }
  if (at < cure.length) parts.push({ text: cure.slice(at), isCommand: false });
  return parts;
}

/** Terminal colors. They are disabled in pipes and files, and by NO_COLOR. */
import type { Environment } from '../commands/command.js';

export interface Colours {
  /** For headings and names. */
  strong(text: string): string;
  /** For errors. */
  bad(text: string): string;
  good(text: string): string;
  /** For secondary information. */
  faint(text: string): string;
}

function hasColours(isTerminal: boolean, environment: Environment): boolean {
  return isTerminal && !environment['NO_COLOR'] && environment['TERM'] !== 'dumb';
}

/** `isTerminal` refers to the stream that the text is written to. */
export function coloursFor(isTerminal: boolean, environment: Environment): Colours {
  const isOn = hasColours(isTerminal, environment);
  const paint = (code: number) => (text: string) => (isOn ? `\x1b[${code}m${text}\x1b[0m` : text);
  return { strong: paint(1), bad: paint(31), good: paint(32), faint: paint(2) };
}

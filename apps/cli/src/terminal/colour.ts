/** Colours where a human looks and wants them: not in a pipe or a file, nor with NO_COLOR. */
import type { Environment } from '../commands/command.js';

export interface Colours {
  /** A heading, or what a line is about. */
  strong(text: string): string;
  /** Trouble. */
  bad(text: string): string;
  good(text: string): string;
  /** What may be passed over. */
  faint(text: string): string;
}

export function hasColours(isTerminal: boolean, environment: Environment): boolean {
  return isTerminal && !environment['NO_COLOR'] && environment['TERM'] !== 'dumb';
}

/** `isTerminal`: of the output that the text is for. */
export function coloursFor(isTerminal: boolean, environment: Environment): Colours {
  const isOn = hasColours(isTerminal, environment);
  const paint = (code: number) => (text: string) => (isOn ? `\x1b[${code}m${text}\x1b[0m` : text);
  return { strong: paint(1), bad: paint(31), good: paint(32), faint: paint(2) };
}

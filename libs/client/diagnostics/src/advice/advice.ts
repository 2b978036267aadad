/** Advice is text that refers to actions. It becomes commands only for a given deployment (ADR 41). */
import type { ServiceCommands } from './service-commands.js';

/** A line that can be pasted into a shell. Upper-case words are placeholders. */
export interface ShellCommand {
  readonly command: string;
}

export interface Action {
  /** `restart`: the cluster must be able to spare a running member. */
  readonly requires?: 'quorum' | 'restart';
  /** `membership`: it changes the members, or gives up the data of one. */
  readonly discards?: 'history' | 'membership' | 'writes';
  steps(service: ServiceCommands): Advice;
}

export type Advice = string | ShellCommand | Action | readonly Advice[];

export interface AdvicePart {
  readonly text: string;
  readonly isCommand: boolean;
}

/** A template tag that retains the actions in a sentence. */
export function advice(texts: TemplateStringsArray, ...values: readonly Advice[]): Advice {
  return texts.flatMap((text, i) => [text, values[i] ?? '']);
}

export function actionsOf(given: Advice): Action[] {
  if (typeof given === 'string' || 'command' in given) return [];
  return 'steps' in given ? [given] : given.flatMap(actionsOf);
}

/** Commands that are joined by ` && ` become one. */
export function renderAdvice(given: Advice, service: ServiceCommands): AdvicePart[] {
  if (typeof given === 'string') return given === '' ? [] : [{ text: given, isCommand: false }];
  if ('command' in given) return [{ text: given.command, isCommand: true }];
  if ('steps' in given) return renderAdvice(given.steps(service), service);
  const parts: AdvicePart[] = [];
  for (const part of given.flatMap((one) => renderAdvice(one, service))) {
    const joined = part.isCommand && parts.at(-1)?.text === ' && ' ? parts.splice(-2) : [];
    parts.push({ ...part, text: [...joined, part].map(({ text }) => text).join('') });
  }
  return parts;
}

export function adviceText(given: Advice, service: ServiceCommands): string {
  return renderAdvice(given, service)
    .map(({ text }) => text)
    .join('');
}

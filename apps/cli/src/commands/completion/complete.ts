/** Determines the completions of a partial command line, from the command table alone. */
import type { ArgumentKind, Command } from '../../shared/command.js';
import { CONNECTION, type CliFlag } from '../../shared/flags/flag-table.js';

export interface Candidate {
  readonly text: string;
  readonly about: string;
}

export type Completion =
  | { readonly type: 'these'; readonly candidates: readonly Candidate[] }
  | { readonly type: 'file' | 'dir' }
  /** The subcommand has to be loaded, to find its output formats. */
  | { readonly type: 'format'; readonly command: Command; readonly typed: string }
  /** The cluster has to be queried. */
  | { readonly type: 'key' | 'member' | 'user' | 'role' | 'quota' | 'endpoint' };

/** Completions for flag values, by placeholder. */
const VALUES: Readonly<Record<string, ArgumentKind>> = {
  FILE: 'file',
  DIR: 'dir',
  ORDER: ['ASCEND', 'DESCEND'],
  FIELD: ['CREATE', 'KEY', 'MODIFY', 'VALUE', 'VERSION'],
};

const RANGE_FLAGS = ['prefix', 'from-key', 'glob'];

const NOTHING: Completion = { type: 'these', candidates: [] };
const HELP: CliFlag = {
  name: 'help',
  type: 'bool',
  value: '',
  fallback: '',
  help: 'show help for this command',
};

/** `words` excludes the program name. The last word is being completed, and may be empty. */
export function completionAt(words: readonly string[], commands: readonly Command[]): Completion {
  const shown = commands.filter(({ hidden }) => !hidden);
  const typed = words.at(-1) ?? '';
  const state = new LineState(shown);
  for (const word of words.slice(0, -1)) state.pass(word);
  if (state.flag !== null) return valuesFor(state, state.flag, typed);
  const [, name, value] = /^--([^=]+)=([\s\S]*)$/.exec(typed) ?? [];
  if (name !== undefined && value !== undefined && !state.isLiteral) {
    const flag = state.flagOf(name);
    return flag === null ? NOTHING : valuesFor(state, flag, value);
  }
  if (typed.startsWith('-') && !state.isLiteral) return flagsFor(state, typed);
  return state.next(typed);
}

/**
 * The state of parsing a partial command line: the subcommands that still match, and the arguments
 * seen.
 */
class LineState {
  #commands: readonly Command[];
  #depth = 0;
  /** The number of positional arguments after the subcommand's name. */
  #passed = 0;
  /** True after a flag such as `--prefix`, which excludes a range end. */
  #hasRangeFlag = false;
  /** The flag whose value comes next. */
  flag: CliFlag | null = null;
  /** True after `--`. */
  isLiteral = false;

  constructor(commands: readonly Command[]) {
    this.#commands = commands;
  }

  pass(word: string): void {
    if (this.flag !== null) {
      this.flag = null;
    } else if (this.isLiteral || !word.startsWith('-') || word === '-') this.#passWord(word);
    else if (word === '--') this.isLiteral = true;
    else if (!word.includes('=')) {
      const flag = this.flagOf(word.replace(/^--?/, ''));
      this.flag = flag !== null && flag.value !== '' ? flag : null;
      this.#hasRangeFlag ||= RANGE_FLAGS.includes(flag?.name ?? '');
    }
  }

  #passWord(word: string): void {
    const at = this.#depth;
    const under = this.#passed > 0 ? [] : this.#commands.filter((c) => wordAt(c, at) === word);
    if (under.length > 0) {
      this.#commands = under;
      this.#depth++;
    } else this.#passed++;
  }

  /** The subcommand that the words so far name, if any. */
  get called(): Command | null {
    return this.#commands.find(({ path }) => path.split(' ').length === this.#depth) ?? null;
  }

  flags(): readonly CliFlag[] {
    const called = this.called;
    if (called === null) {
      return [...(this.#commands.some(({ connects }) => connects) ? CONNECTION : []), HELP];
    }
    return [...(called.flags ?? []), ...(called.connects ? CONNECTION : []), HELP];
  }

  flagOf(name: string): CliFlag | null {
    return this.flags().find((flag) => flag.name === name || flag.short === name) ?? null;
  }

  next(typed: string): Completion {
    const called = this.called;
    const candidates = this.#passed > 0 ? [] : this.#subcommands(typed);
    if (candidates.length > 0 || called === null) return { type: 'these', candidates };
    const { words = ['none'] } = called;
    const kind = words[Math.min(this.#passed, words.length - 1)] ?? 'none';
    // After `watch KEY --`, the words are a command.
    const takesNoEnd = this.#hasRangeFlag || (this.isLiteral && called.usage.includes('[-- '));
    const isEnd = kind === 'key' && words[this.#passed - 1] === 'key';
    return isEnd && takesNoEnd ? NOTHING : ofKind(kind, typed);
  }

  #subcommands(typed: string): readonly Candidate[] {
    const abouts = new Map<string, string>();
    for (const command of this.#commands) {
      const word = wordAt(command, this.#depth);
      if (word === undefined || !word.startsWith(typed) || abouts.has(word)) continue;
      const isWhole = command.path.split(' ').length === this.#depth + 1;
      abouts.set(word, isWhole ? command.summary : this.#family(word));
    }
    return [...abouts].map(([text, about]) => ({ text, about }));
  }

  /**
   * Describes a word that is not a subcommand by itself, by listing the words that may follow it.
   */
  #family(word: string): string {
    const under = this.#commands.filter((command) => wordAt(command, this.#depth) === word);
    return [...new Set(under.map((command) => wordAt(command, this.#depth + 1)))].join(', ');
  }
}

function wordAt({ path }: Command, depth: number): string | undefined {
  return path.split(' ')[depth];
}

function flagsFor(state: LineState, typed: string): Completion {
  const candidates = state
    .flags()
    .filter(({ name }) => !state.called?.unusedFlags?.includes(name))
    .map(({ name, help }) => ({ text: `--${name}`, about: help }))
    .filter(({ text }) => text.startsWith(typed));
  return { type: 'these', candidates };
}

function valuesFor({ called }: LineState, flag: CliFlag, typed: string): Completion {
  if (flag.name !== 'write-out') return ofKind(valueKind(flag), typed);
  // Before the subcommand is known, these are the formats that apply to nearly all.
  return called === null
    ? ofKind(['simple', 'json'], typed)
    : { type: 'format', command: called, typed };
}

function valueKind({ name, value }: CliFlag): ArgumentKind | 'endpoint' {
  if (name === 'endpoints') return 'endpoint';
  // A placeholder such as `l|s` lists the values.
  return VALUES[value] ?? (value.includes('|') ? value.split('|') : 'none');
}

function ofKind(kind: ArgumentKind | 'endpoint', typed: string): Completion {
  if (kind === 'none') return NOTHING;
  if (typeof kind === 'string') return { type: kind };
  const candidates = kind.filter((text) => text.startsWith(typed));
  return { type: 'these', candidates: candidates.map((text) => ({ text, about: '' })) };
}

import { parseDurationMs } from '@conclave/process';

/**
 * The failpoints of a member, with etcd's names. `hooks.ts` defines where each one triggers.
 * `raftDropPeer` is Conclave's own: its value lists the members to drop traffic to and from, as
 * comma-separated hex IDs. So is `applyThrow`: applying an entry that contains its value throws.
 */
export const FAILPOINT_NAMES = [
  'applyAfterOpenSnapshot',
  'applyBeforeOpenSnapshot',
  'afterCommit',
  'applyThrow',
  'beforeApplyOneConfChange',
  'beforeApplyOneEntryNormal',
  'beforeCommit',
  'beforeSendWatchResponse',
  'commitAfterPreCommitHook',
  'commitBeforePreCommitHook',
  'compactAfterCommitBatch',
  'compactAfterCommitScheduledCompact',
  'compactAfterSetFinishedCompact',
  'compactBeforeCommitBatch',
  'compactBeforeCommitScheduledCompact',
  'compactBeforeSetFinishedCompact',
  'raftAfterApplySnap',
  'raftAfterSave',
  'raftAfterSaveSnap',
  'raftAfterWALRelease',
  'raftBeforeAdvance',
  'raftBeforeApplySnap',
  'raftBeforeFollowerSend',
  'raftBeforeLeaderSend',
  'raftBeforeSave',
  'raftBeforeSaveSnap',
  'raftDropPeer',
  'walAfterSync',
  'walBeforeSync',
] as const;

export type FailpointName = (typeof FAILPOINT_NAMES)[number];

/** These are gofail's error messages. */
export const NO_FAILPOINT = 'failpoint: failpoint does not exist';
const FAILPOINT_DISABLED = 'failpoint: failpoint is disabled';

/** The failpoints of this process and their current terms. */
export class Failpoints {
  readonly #terms = new Map<string, Terms | null>();
  readonly #ports: TermPorts;

  constructor(ports: TermPorts) {
    this.#ports = ports;
    for (const name of FAILPOINT_NAMES) this.#terms.set(name, null);
  }

  /** Evaluates the failpoint. Called when execution reaches it. */
  hit(name: FailpointName): FailpointValue {
    return this.#terms.get(name)?.evaluate() ?? null;
  }

  /** Returns false and changes nothing if the name or the terms are invalid. */
  enable(name: string, text: string): boolean {
    if (!this.#terms.has(name)) return false;
    const terms = Terms.parse(name, text, this.#ports);
    if (terms === null) return false;
    this.#terms.set(name, terms);
    return true;
  }

  /** Sets `name=terms;name=terms`. If any of them is invalid, none is set. */
  enableAll(text: string): boolean {
    const parsed = new Map<string, Terms>();
    for (const one of text.split(';')) {
      if (one === '') continue;
      const at = one.indexOf('=');
      const name = one.slice(0, Math.max(at, 0));
      const terms = Terms.parse(name, one.slice(at + 1), this.#ports);
      if (terms === null || !this.#terms.has(name)) return false;
      parsed.set(name, terms);
    }
    for (const [name, terms] of parsed) this.#terms.set(name, terms);
    return true;
  }

  /** Returns an error message, or null on success. */
  disable(name: string): string | null {
    const terms = this.#terms.get(name);
    if (terms === undefined) return NO_FAILPOINT;
    if (terms === null) return FAILPOINT_DISABLED;
    this.#terms.set(name, null);
    return null;
  }

  /** Returns the terms and how often they were triggered, or an error message. */
  status(name: string): { readonly text: string; readonly count: number } | string {
    const terms = this.#terms.get(name);
    if (terms === undefined) return NO_FAILPOINT;
    return terms ?? FAILPOINT_DISABLED;
  }

  /** Returns sorted `name=terms` lines. */
  list(): string[] {
    const names = [...this.#terms.keys()].sort();
    return names.map((name) => `${name}=${this.#terms.get(name)?.text ?? ''}`);
  }
}

/** The value that a failpoint returns to its caller, or null for none. */
export type FailpointValue = number | string | boolean | null;

/** The effects that terms can have on the process. */
export interface TermPorts {
  /** Uniform in [0, 1). */
  random(): number;
  /** Blocks the thread. */
  sleep(ms: number): void;
  /** Exits the process. */
  panic(message: string): never;
  print(line: string): void;
}

type Action = 'off' | 'return' | 'sleep' | 'panic' | 'break' | 'print';

interface Modifier {
  readonly kind: 'count' | 'chance';
  /** The remaining count, or the probability in [0, 1]. */
  left: number;
}

interface Term {
  readonly modifiers: readonly Modifier[];
  readonly action: Action;
  readonly value: FailpointValue;
}

const TERM =
  /^((?:\d+\*|\d+\.\d*%)*)(off|return|sleep|panic|break|print)(?:\((\d+|-\d+|true|false|"(?:[^"\\\n]|\\.)*"|)\))?/;
const MODIFIER = /(\d+)\*|(\d+\.\d*)%/g;
const TEXT_MAX = 4_096;

/**
 * Parses and evaluates gofail's terms (FreeBSD's fail(9)), such as `5*sleep(10)->50.0%panic`:
 *
 *     terms := term ("->" term)*
 *     term := (float "%" | int "*")* action ["(" value ")"]
 *     action := off | return | sleep | panic | break | print
 *     value := int | "text" | true | false | empty
 *
 * The first term whose modifiers all pass is triggered. A count is decremented only by an
 * evaluation that reaches it, and is never restored.
 */
export class Terms {
  readonly text: string;
  readonly #name: string;
  readonly #chain: readonly Term[];
  readonly #ports: TermPorts;
  /** The number of evaluations that triggered a term, as in gofail. */
  count = 0;

  private constructor(name: string, text: string, chain: readonly Term[], ports: TermPorts) {
    this.#name = name;
    this.text = text;
    this.#chain = chain;
    this.#ports = ports;
  }

  /** Returns null if `text` is invalid. */
  static parse(name: string, text: string, ports: TermPorts): Terms | null {
    if (text.length === 0 || text.length > TEXT_MAX) return null;
    const chain: Term[] = [];
    for (let rest = text; ;) {
      const found = TERM.exec(rest);
      if (found === null) return null;
      const [matched, modifiers = '', action, value] = found;
      const parsed = parseValue(value);
      if (parsed === undefined) return null;
      chain.push({
        modifiers: parseModifiers(modifiers),
        action: action as Action,
        value: parsed,
      });
      rest = rest.slice(matched.length);
      if (rest === '') return new Terms(name, text, chain, ports);
      if (!rest.startsWith('->')) return null;
      rest = rest.slice(2);
    }
  }

  evaluate(): FailpointValue {
    for (const term of this.#chain) {
      if (!term.modifiers.every((m) => this.#allows(m))) continue;
      this.count++;
      return this.#act(term);
    }
    return null;
  }

  #allows(modifier: Modifier): boolean {
    if (modifier.kind === 'chance') return this.#ports.random() < modifier.left;
    if (modifier.left === 0) return false;
    modifier.left--;
    return true;
  }

  #act({ action, value }: Term): FailpointValue {
    switch (action) {
      case 'off':
        return null;
      case 'return':
        // `true` stands for gofail's empty struct: triggered, without a value.
        return value ?? true;
      case 'panic':
        return this.#ports.panic(`failpoint panic: ${value ?? this.#name}`);
      case 'sleep':
        this.#sleep(value);
        return null;
      case 'break':
      case 'print':
        this.#ports.print(`failpoint print: ${this.#name}`);
        return null;
    }
  }

  #sleep(value: FailpointValue): void {
    const ms = typeof value === 'string' ? parseDurationMs(value) : value;
    if (typeof ms === 'number' && ms >= 0) this.#ports.sleep(ms);
    else this.#ports.print(`failpoint: ignoring sleep(${value ?? ''}) on ${this.#name}`);
  }
}

function parseModifiers(text: string): Modifier[] {
  return [...text.matchAll(MODIFIER)].map(([, count, percent]) =>
    count === undefined
      ? { kind: 'chance', left: Number(percent) / 100 }
      : { kind: 'count', left: Number(count) },
  );
}

/** Returns undefined for an invalid string literal. */
function parseValue(text: string | undefined): FailpointValue | undefined {
  if (text === undefined || text === '') return null;
  if (text === 'true' || text === 'false') return text === 'true';
  if (!text.startsWith('"')) return Number(text);
  try {
    return JSON.parse(text) as string;
  } catch {
    return undefined;
  }
}

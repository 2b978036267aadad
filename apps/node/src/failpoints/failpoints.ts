import { FAILPOINT_NAMES, type FailpointName } from './names.js';
import { type FailpointValue, type TermPorts, Terms } from './terms.js';

/** These are gofail's error messages. */
export const NO_FAILPOINT = 'failpoint: failpoint does not exist';
export const FAILPOINT_DISABLED = 'failpoint: failpoint is disabled';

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

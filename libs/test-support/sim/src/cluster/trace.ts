/**
 * Records a run as a hash, which must be the same for every run of a seed, and optionally as a
 * readable transcript.
 */
import { TraceHash } from '../trace-hash.js';
import type { Timeline } from './timeline.js';

export class Trace {
  readonly #hash = new TraceHash();
  readonly #timeline: Timeline;
  readonly #print: ((line: string) => void) | null;

  constructor(timeline: Timeline, print: ((line: string) => void) | null) {
    this.#timeline = timeline;
    this.#print = print;
  }

  get hash(): string {
    return this.#hash.toString();
  }

  /** Whether a transcript is being printed. If not, callers can skip formatting. */
  get isOn(): boolean {
    return this.#print !== null;
  }

  mix(n: number): void {
    this.#hash.mix(n);
  }

  /** Adds a line to the transcript and to the hash. Changing its text changes trace hashes. */
  note(who: string, what: string): void {
    for (let i = 0; i < who.length; i++) this.mix(who.charCodeAt(i));
    for (let i = 0; i < what.length; i++) this.mix(what.charCodeAt(i));
    this.#hash.mixTime(this.#timeline.now);
    this.line(who, what);
  }

  /** Adds a line to the transcript only. */
  line(who: string, what: string): void {
    if (this.#print === null) return;
    const { executed, nowMs } = this.#timeline;
    this.#print(
      `${String(executed).padStart(8)} ${nowMs.toFixed(3).padStart(10)} ${who.padEnd(4)} ${what}`,
    );
  }
}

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
  note(owner: string, text: string): void {
    for (let i = 0; i < owner.length; i++) this.mix(owner.charCodeAt(i));
    for (let i = 0; i < text.length; i++) this.mix(text.charCodeAt(i));
    this.#hash.mixTime(this.#timeline.now);
    this.line(owner, text);
  }

  /** Adds a line to the transcript only. */
  line(owner: string, text: string): void {
    if (this.#print === null) return;
    const { executed, nowMs } = this.#timeline;
    this.#print(
      `${String(executed).padStart(8)} ${nowMs.toFixed(3).padStart(10)} ${owner.padEnd(4)} ${text}`,
    );
  }
}

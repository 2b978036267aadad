/**
 * A glob pattern for keys, in Doozer's syntax:
 *
 *     ?    one character within a path segment
 *     *    zero or more characters within a segment
 *     **   zero or more characters in any segments
 *     \x   the literal character x
 *
 * Any other character matches itself. Segments are separated by slashes. Keys are bytes, and a
 * character is a byte followed by any UTF-8 continuation bytes (0x80 to 0xbf). In a binary key, a
 * stray continuation byte belongs to the preceding character.
 *
 * The pattern runs as a bit-parallel NFA with one bit per state, so a match takes one pass over the
 * key and never backtracks.
 */
import { type ByteString, prefixEnd } from '@conclave/base';
import type { KeyRange } from '../types.js';

const BYTES_MAX = 1_024;
/** Maximum characters from the first wildcard on, excluding `*`. The states fit in 8 words. */
const STEPS_MAX = 255;
/** Longer keys never match a pattern with wildcards. This bounds the time of a match. */
export const GLOB_KEY_BYTES_MAX = 4_096;

const SLASH = 0x2f;
const ASTERISK = 0x2a;
const QUESTION = 0x3f;
const BACKSLASH = 0x5c;

/** The NFA transitions for one input byte, as bit sets of states. */
interface Transitions {
  /** States that advance to the next state. */
  readonly onward: Int32Array;
  /** States that remain active because their wildcard consumes the byte. */
  readonly staying: Int32Array;
}

/** The input that advances a state: a specific byte, or any character. */
type Step = number | 'character';
/** The input that a state consumes without advancing. */
type Loop = 'none' | 'continuation' | 'segment' | 'everything';

export class KeyGlob {
  /** The literal prefix of every matching key. */
  readonly prefix: ByteString;
  readonly #steps: readonly Step[];
  readonly #loops: readonly Loop[];
  /** Indexed by byte, and built on the first match. Equivalent bytes share an entry. */
  #moves: readonly Transitions[] | null = null;
  readonly #states: Int32Array;
  /** Caches the last match, because a stream's watchers test the same key consecutively. */
  #key: ByteString | null = null;
  #isMatch = false;

  private constructor(prefix: ByteString, steps: readonly Step[], loops: readonly Loop[]) {
    this.prefix = prefix;
    this.#steps = steps;
    this.#loops = loops;
    this.#states = new Int32Array((steps.length >>> 5) + 1);
  }

  /** Returns an error message if the pattern is invalid. */
  static parse(pattern: ByteString): KeyGlob | string {
    if (pattern.length === 0) return 'the pattern is empty';
    if (pattern.length > BYTES_MAX) return `the pattern is longer than ${BYTES_MAX} bytes`;
    let prefix = '';
    const steps: Step[] = [];
    const loops: Loop[] = ['none'];
    for (let i = 0; i < pattern.length; i++) {
      const isInPrefix = steps.length === 0 && loops[0] === 'none';
      let byte = pattern.charCodeAt(i);
      if (byte === ASTERISK) {
        const isDouble = pattern.charCodeAt(i + 1) === ASTERISK;
        if (isDouble) i++;
        if (isDouble || loops[steps.length] !== 'everything') {
          loops[steps.length] = isDouble ? 'everything' : 'segment';
        }
        continue;
      }
      if (byte === QUESTION) {
        steps.push('character');
        loops.push('continuation');
        continue;
      }
      if (byte === BACKSLASH) {
        if (++i === pattern.length) return 'the pattern ends with an unescaped \\';
        byte = pattern.charCodeAt(i);
      }
      if (isInPrefix) prefix += String.fromCharCode(byte);
      else {
        steps.push(byte);
        loops.push('none');
      }
    }
    if (steps.length > STEPS_MAX) {
      return `the pattern has more than ${STEPS_MAX} characters after its first wildcard`;
    }
    return new KeyGlob(prefix, steps, loops);
  }

  /** True if the pattern has no wildcards and therefore matches only `prefix`. */
  get isLiteral(): boolean {
    return this.#steps.length === 0 && this.#loops[0] === 'none';
  }

  /** A range that contains every matching key. */
  get range(): KeyRange {
    const { prefix } = this;
    return { key: prefix, end: this.isLiteral ? `${prefix}\0` : prefixEnd(prefix) };
  }

  /** Returns the part of the range that can contain matches, or null if there is none. */
  within({ key, end }: KeyRange): KeyRange | null {
    const own = this.range;
    const lo = own.key > key ? own.key : key;
    const hi = end === null || (own.end !== null && own.end < end) ? own.end : end;
    return hi !== null && hi <= lo ? null : { key: lo, end: hi };
  }

  matches(key: ByteString): boolean {
    if (key !== this.#key) {
      this.#isMatch = this.isLiteral ? key === this.prefix : this.#run(key);
      this.#key = key;
    }
    return this.#isMatch;
  }

  #run(key: ByteString): boolean {
    if (key.length > GLOB_KEY_BYTES_MAX || !key.startsWith(this.prefix)) return false;
    const moves = (this.#moves ??= allMoves(this.#steps, this.#loops));
    const states = this.#states;
    states.fill(0);
    states[0] = 1;
    for (let i = this.prefix.length; i < key.length; i++) {
      const { onward, staying } = moves[key.charCodeAt(i)] as Transitions;
      let carry = 0;
      let any = 0;
      for (let word = 0; word < states.length; word++) {
        const before = states[word] as number;
        const moved = before & (onward[word] as number);
        const after = (moved << 1) | carry | (before & (staying[word] as number));
        carry = moved >>> 31;
        states[word] = after;
        any |= after;
      }
      if (any === 0) return false;
    }
    const end = this.#steps.length;
    return (((states[end >>> 5] as number) >>> (end & 31)) & 1) === 1;
  }
}

function allMoves(steps: readonly Step[], loops: readonly Loop[]): readonly Transitions[] {
  const named = new Set<Step>(steps).add(SLASH);
  /** Transitions for bytes that are not in the pattern, keyed by `isContinuation`. */
  const others = new Map<boolean, Transitions>();
  return Array.from({ length: 256 }, (_, byte) => {
    if (named.has(byte)) return movesOf(byte, steps, loops);
    const moves = others.get(isContinuation(byte)) ?? movesOf(byte, steps, loops);
    others.set(isContinuation(byte), moves);
    return moves;
  });
}

function movesOf(byte: number, steps: readonly Step[], loops: readonly Loop[]): Transitions {
  const isSlash = byte === SLASH;
  const onward = stateSet(steps, (step) =>
    step === 'character' ? !isSlash && !isContinuation(byte) : step === byte,
  );
  const staying = stateSet(loops, (loop) => {
    if (loop === 'segment') return !isSlash;
    return loop === 'everything' || (loop === 'continuation' && isContinuation(byte));
  });
  return { onward, staying };
}

function isContinuation(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}

function stateSet<T>(all: readonly T[], has: (one: T) => boolean): Int32Array {
  const words = new Int32Array((all.length >>> 5) + 1);
  all.forEach((one, at) => {
    if (has(one)) words[at >>> 5] = (words[at >>> 5] as number) | (1 << (at & 31));
  });
  return words;
}

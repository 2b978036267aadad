/**
 * A pattern for keys, in Doozer's notation:
 *
 *     ?    one character of a path segment
 *     *    any characters of a segment, none too
 *     **   any characters of any segments, none too
 *     \x   x itself, whatever it is
 *
 * All else is itself. A segment is what stands between slashes. Keys are bytes: a character is a
 * byte that begins one in UTF-8, with all that go on with it (0x80 to 0xbf). A stray one of
 * these, as binary keys have them, belongs to the character before it.
 *
 * The pattern is run as a set of places in it, one bit each, all moved on by each byte of the
 * key. So the time is that of one pass over the key, whatever the pattern, and nothing is ever
 * tried again.
 */
import type { ByteString } from '@conclave/base';
import { prefixEnd } from './key-range.js';
import type { KeyRange } from './types.js';

const BYTES_MAX = 1_024;
/** Characters of a pattern from its first wildcard on, these not counted: places fit into 8 words. */
const STEPS_MAX = 255;
/** No pattern with a wildcard matches a longer key: a match must not take long. */
export const GLOB_KEY_BYTES_MAX = 4_096;

const SLASH = 0x2f;
const ASTERISK = 0x2a;
const QUESTION = 0x3f;
const BACKSLASH = 0x5c;

/** What one byte of a key does to the places, word by word. */
interface Moves {
  /** Places that it takes one step further. */
  readonly onward: Int32Array;
  /** Places that it leaves where they are, for a wildcard there takes it. */
  readonly staying: Int32Array;
}

/** A step: a byte, or one character. */
type Step = number | 'character';
/** What a place takes without a step. */
type Loop = 'none' | 'rest of a character' | 'segment' | 'everything';

export class KeyGlob {
  /** What every matching key begins with. */
  readonly prefix: ByteString;
  readonly #steps: readonly Step[];
  readonly #loops: readonly Loop[];
  /** By byte; bytes that the pattern does not tell apart share theirs. Made at the first match. */
  #moves: readonly Moves[] | null = null;
  readonly #places: Int32Array;
  /** The last key asked about: all watchers of a stream ask in a row. */
  #key: ByteString | null = null;
  #isMatch = false;

  private constructor(prefix: ByteString, steps: readonly Step[], loops: readonly Loop[]) {
    this.prefix = prefix;
    this.#steps = steps;
    this.#loops = loops;
    this.#places = new Int32Array((steps.length >>> 5) + 1);
  }

  /** A text says what is wrong with the pattern. */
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
        loops.push('rest of a character');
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

  /** Without a wildcard: one key matches, `prefix`. */
  get isLiteral(): boolean {
    return this.#steps.length === 0 && this.#loops[0] === 'none';
  }

  /** All keys that can match are in it. */
  get range(): KeyRange {
    const { prefix } = this;
    return { key: prefix, end: this.isLiteral ? `${prefix}\0` : prefixEnd(prefix) };
  }

  /** The part of `range` in which keys can match; null: none. */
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
    const places = this.#places;
    places.fill(0);
    places[0] = 1;
    for (let i = this.prefix.length; i < key.length; i++) {
      const { onward, staying } = moves[key.charCodeAt(i)] as Moves;
      let carry = 0;
      let any = 0;
      for (let word = 0; word < places.length; word++) {
        const before = places[word] as number;
        const moved = before & (onward[word] as number);
        const after = (moved << 1) | carry | (before & (staying[word] as number));
        carry = moved >>> 31;
        places[word] = after;
        any |= after;
      }
      if (any === 0) return false;
    }
    const end = this.#steps.length;
    return (((places[end >>> 5] as number) >>> (end & 31)) & 1) === 1;
  }
}

function allMoves(steps: readonly Step[], loops: readonly Loop[]): readonly Moves[] {
  const named = new Set<Step>(steps).add(SLASH);
  /** Of bytes that the pattern does not name, by whether they go on with a character. */
  const others = new Map<boolean, Moves>();
  return Array.from({ length: 256 }, (_, byte) => {
    if (named.has(byte)) return movesOf(byte, steps, loops);
    const moves = others.get(isRest(byte)) ?? movesOf(byte, steps, loops);
    others.set(isRest(byte), moves);
    return moves;
  });
}

function movesOf(byte: number, steps: readonly Step[], loops: readonly Loop[]): Moves {
  const isSlash = byte === SLASH;
  const onward = places(steps, (step) =>
    step === 'character' ? !isSlash && !isRest(byte) : step === byte,
  );
  const staying = places(loops, (loop) => {
    if (loop === 'segment') return !isSlash;
    return loop === 'everything' || (loop === 'rest of a character' && isRest(byte));
  });
  return { onward, staying };
}

/** Whether the byte goes on with a character of UTF-8. */
function isRest(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}

function places<T>(all: readonly T[], has: (one: T) => boolean): Int32Array {
  const words = new Int32Array((all.length >>> 5) + 1);
  all.forEach((one, at) => {
    if (has(one)) words[at >>> 5] = (words[at >>> 5] as number) | (1 << (at & 31));
  });
  return words;
}

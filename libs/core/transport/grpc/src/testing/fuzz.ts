/** Seeded random data and mutations for fuzz tests. */
import { testSeed } from '@conclave/testkit';

/** A deterministic random number generator. */
export class FuzzRandom {
  #state: number;

  constructor(seed: number) {
    this.#state = seed >>> 0;
  }

  below(n: number): number {
    this.#state = (Math.imul(this.#state, 1664525) + 1013904223) >>> 0;
    return Math.floor((this.#state / 2 ** 32) * n);
  }

  /** Returns random bytes, which repeat after 1,009. */
  bytes(n: number): Buffer {
    const some = Buffer.alloc(Math.min(n, 1009));
    for (let i = 0; i < some.length; i++) some[i] = this.below(256);
    return n === some.length ? some : Buffer.alloc(n, some);
  }
}

/** Returns a generator and prints its seed. Set `SEED` to override it. */
export function seeded(): FuzzRandom {
  const seed = testSeed(process.env);
  console.info(`SEED=${seed}`);
  return new FuzzRandom(seed);
}

/** Applies up to four mutations after the first `preservedBytes`. */
export function mutate(random: FuzzRandom, bytes: Buffer, preservedBytes = 24): Buffer {
  let out = Buffer.from(bytes);
  for (let n = 1 + random.below(4); n > 0; n--) {
    const at = preservedBytes + random.below(out.length - preservedBytes);
    switch (random.below(6)) {
      case 0:
        out[at] = random.below(256);
        break;
      case 1:
        out[at] = (out[at] as number) ^ (1 << random.below(8));
        break;
      case 2:
        out = Buffer.concat([
          out.subarray(0, at),
          random.bytes(1 + random.below(8)),
          out.subarray(at),
        ]);
        break;
      case 3:
        out = Buffer.concat([out.subarray(0, at), out.subarray(at + 1 + random.below(8))]);
        break;
      case 4:
        out = Buffer.concat([out, out.subarray(at)]);
        break;
      default:
        out[at] = random.below(2) ? 0xff : 0;
    }
    if (out.length <= preservedBytes + 6) return Buffer.from(bytes);
  }
  return out;
}

import { Random, assert } from '@conclave/base';

const LOW_MAX = 0x1_0000_0000_0000;

/** The values that distinguish one run of a member from all other runs and members. */
export interface RequestIdSeed {
  readonly memberId: bigint;
  readonly incarnation: bigint;
  /** A random value that is chosen at every start. */
  readonly seed: number;
  readonly wallMs: number;
}

/**
 * Generates request IDs that are unique in the cluster: 16 bits of the member ID, and a 48-bit
 * counter with a random start. An entry from an earlier run with the same ID would complete the
 * wrong proposal. Unlike etcd's IDs, these therefore do not rely on the clock, which may be set
 * back. The ranges of two runs overlap with a probability of at most 2^-32.
 */
export class RequestIds {
  readonly #prefix: bigint;
  #low: number;

  constructor({ memberId, incarnation, seed, wallMs }: RequestIdSeed) {
    assert(Number.isSafeInteger(seed), 'RequestIds: the seed is an integer');
    this.#prefix = (memberId & 0xffffn) << 48n;
    const time = BigInt(Math.floor(wallMs));
    let mixed = seed;
    for (const part of [memberId, incarnation, time]) {
      mixed = new Random(mixed).uint32() ^ fold(part);
    }
    const random = new Random(mixed);
    this.#low = random.uint32() * 0x1_0000 + random.below(0x1_0000);
  }

  /** Never returns 0n. */
  next(): bigint {
    this.#low = this.#low + 1 < LOW_MAX ? this.#low + 1 : 1;
    return this.#prefix | BigInt(this.#low);
  }
}

function fold(bits64: bigint): number {
  return Number(bits64 & 0xffff_ffffn) ^ Number((bits64 >> 32n) & 0xffff_ffffn);
}

/**
 * A token-bucket rate limiter per client address. The number of buckets is bounded, and evicting
 * the least recently used one only resets its limit.
 */
const ADDRESSES_MAX = 10_000;

interface Bucket {
  tokens: number;
  atMs: number;
}

export class AddressLimiter {
  readonly #burst: number;
  readonly #perMs: number;
  readonly #buckets = new Map<string, Bucket>();

  /** A `perSecond` of 0 disables the limit. */
  constructor(perSecond: number, burst: number) {
    this.#burst = burst;
    this.#perMs = perSecond / 1_000;
  }

  /** Returns false if the address has exceeded its rate. */
  take(address: string, nowMs: number): boolean {
    if (this.#perMs === 0) return true;
    const known = this.#buckets.get(address);
    const bucket = known ?? { tokens: this.#burst, atMs: nowMs };
    const gained = Math.max(0, nowMs - bucket.atMs) * this.#perMs;
    bucket.tokens = Math.min(this.#burst, bucket.tokens + gained);
    bucket.atMs = nowMs;
    // Reinsert the bucket, so that the map's first entry is the least recently used.
    this.#buckets.delete(address);
    this.#buckets.set(address, bucket);
    if (this.#buckets.size > ADDRESSES_MAX) {
      const [oldest = address] = this.#buckets.keys();
      this.#buckets.delete(oldest);
    }
    if (bucket.tokens < 1) return false;
    bucket.tokens--;
    return true;
  }
}

'use strict';
// A latency histogram for values from 1 µs to about 35 minutes. A bucket is at most 1/64 of its
// value wide, so quantiles are accurate to 1.6%. Recording does not allocate.

const SUB_BITS = 6;
const SUB = 2 ** SUB_BITS;
const BUCKETS = SUB * 28;

class Histogram {
  count = 0;
  sum = 0;
  max = 0;
  #buckets = new Float64Array(BUCKETS);

  /** `ms` must not be negative. */
  record(ms) {
    this.count++;
    this.sum += ms;
    if (ms > this.max) this.max = ms;
    const us = Math.min(0x7fff_ffff, Math.max(0, Math.round(ms * 1000)));
    this.#buckets[bucketOf(us)]++;
  }

  /** Returns the `q` quantile in milliseconds, rounded up to the end of its bucket. */
  quantile(q) {
    if (this.count === 0) return 0;
    let left = Math.max(1, Math.ceil(q * this.count));
    for (let i = 0; i < BUCKETS; i++) {
      left -= this.#buckets[i];
      if (left <= 0) return Math.min(this.max, upperOf(i) / 1000);
    }
    return this.max;
  }

  get mean() {
    return this.count === 0 ? 0 : this.sum / this.count;
  }
}

function bucketOf(us) {
  if (us < 2 * SUB) return us;
  const shift = 31 - Math.clz32(us) - SUB_BITS;
  return (shift << SUB_BITS) + (us >>> shift);
}

/** Returns the largest value in the bucket. */
function upperOf(bucket) {
  if (bucket < 2 * SUB) return bucket;
  const shift = (bucket >> SUB_BITS) - 1;
  return ((bucket & (SUB - 1)) + SUB + 1) * 2 ** shift - 1;
}

/** `values` must not be empty. */
function median(values) {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
}

module.exports = { Histogram, median };

/** A key range as a request expresses it. */
export interface KeyRange {
  readonly key: Uint8Array;
  /** Empty for a single key. */
  readonly rangeEnd: Uint8Array;
}

/** As a key, the lowest possible key. As a range end, no upper bound. */
export const ZERO = Uint8Array.of(0);
export const ALL_KEYS: KeyRange = { key: ZERO, rangeEnd: ZERO };

/** What fills the quota, from what Insight.Top answers. */
import type { PrefixFacts } from '@conclave/diagnostics';

export interface Prefix extends PrefixFacts {
  /** What old versions of its keys take besides. */
  readonly oldBytes: number;
}

export interface Filling {
  /** The largest first. */
  readonly prefixes: readonly Prefix[];
  readonly keys: number;
  /** What a compaction would give back, about. */
  readonly oldBytes: number;
}

interface TopPage {
  readonly keys?: number;
  readonly prefixes?: readonly {
    readonly prefix: string;
    readonly keys: number;
    readonly versions: number;
    readonly bytesEstimate: number | null;
  }[];
}

export function fillingOf(json: string): Filling {
  const { keys = 0, prefixes = [] } = JSON.parse(json) as TopPage;
  const sized = prefixes.map((one): Prefix => {
    const bytesEstimate = one.bytesEstimate ?? 0;
    // Old versions are as large as new ones, as far as anybody knows.
    const each = one.keys === 0 ? 0 : bytesEstimate / one.keys;
    const oldBytes = Math.max(0, one.versions - one.keys) * each;
    return { prefix: one.prefix, keys: one.keys, bytesEstimate, oldBytes };
  });
  return {
    keys,
    prefixes: sized.toSorted((a, b) => sizeOf(b) - sizeOf(a)),
    oldBytes: sized.reduce((sum, one) => sum + one.oldBytes, 0),
  };
}

export function sizeOf({ bytesEstimate, oldBytes }: Prefix): number {
  return bytesEstimate + oldBytes;
}

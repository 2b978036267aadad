/** Computes storage usage by prefix from an `Insight.Top` response. */
import type { PrefixFacts } from '@conclave/diagnostics';

export interface PrefixUsage extends PrefixFacts {
  /** The estimated size of old key versions. */
  readonly historyBytes: number;
}

export interface KeyspaceUsage {
  /** Sorted by descending size. */
  readonly prefixes: readonly PrefixUsage[];
  readonly keys: number;
  /** An estimate of the space that a compaction would free. */
  readonly historyBytes: number;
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

export function parseKeyspaceUsage(json: string): KeyspaceUsage {
  const { keys = 0, prefixes = [] } = JSON.parse(json) as TopPage;
  const sized = prefixes.map((one): PrefixUsage => {
    const bytesEstimate = one.bytesEstimate ?? 0;
    // Assume that old versions are as large as current ones.
    const each = one.keys === 0 ? 0 : bytesEstimate / one.keys;
    const historyBytes = Math.max(0, one.versions - one.keys) * each;
    return { prefix: one.prefix, keys: one.keys, bytesEstimate, historyBytes };
  });
  return {
    keys,
    prefixes: sized.toSorted((a, b) => totalBytes(b) - totalBytes(a)),
    historyBytes: sized.reduce((sum, one) => sum + one.historyBytes, 0),
  };
}

export function totalBytes({ bytesEstimate, historyBytes }: PrefixUsage): number {
  return bytesEstimate + historyBytes;
}

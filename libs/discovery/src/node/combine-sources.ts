/**
 * Uses several independent discovery services as one. A member registers with all of them, and the leader
 * publishes to all of them, so any one is enough to bootstrap or to join.
 *
 * The services may disagree about the initial members. That delays a bootstrap but cannot split it, because
 * every initial member must consent to the same list (ADR 20).
 */
import type { MemberSource } from '@conclave/node';

export function combineSources(sources: readonly MemberSource[]): MemberSource {
  return {
    async resolve() {
      // A slow service may be the only one that knows the cluster, so every response is awaited.
      const results = await Promise.allSettled(sources.map((source) => source.resolve()));
      const found = results.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
      const best =
        found.find(({ publishedId }) => publishedId !== undefined) ??
        found.find(({ isComplete }) => isComplete) ??
        found[0];
      // If the services disagree about the size, the smallest applies.
      const limits = found.flatMap(({ votersMax }) => votersMax ?? []);
      if (best !== undefined)
        return limits.length === 0 ? best : { ...best, votersMax: Math.min(...limits) };
      throw (results[0] as PromiseRejectedResult).reason;
    },
    close() {
      for (const source of sources) source.close();
    },
  };
}

/**
 * Branded number types. A plain number is assignable to each, but a term is not assignable to an
 * index.
 *
 * All are safe integers, and decoders check the range of external values. Cluster, member and lease
 * IDs use all 64 bits and are `bigint`.
 */
export type Term = number & { readonly __flavour?: 'term' };
export type Index = number & { readonly __flavour?: 'index' };
export type Revision = number & { readonly __flavour?: 'revision' };

/** The largest term, index or revision. */
export const NUMBER_MAX = Number.MAX_SAFE_INTEGER;

/** Formats a 64-bit ID as etcd does: lowercase hexadecimal without padding. */
export function hexId(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

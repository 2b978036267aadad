/** Finds the time at which a set of TLS files stops working. */
import type { Certificate } from './certificate.js';
import { isSignedBy } from './signatures.js';
import { isAnchor } from './verify-chain.js';

/**
 * Returns the earliest expiry among the leaf of `chain`, its known issuers, and the last of `anchors` to
 * expire. A CA that has been replaced or reissued does not count. Returns `Infinity` without certificates.
 */
export function chainExpiryMs(
  chain: readonly Certificate[],
  anchors: readonly Certificate[],
): number {
  const latestFirst = (all: readonly Certificate[]): Certificate[] =>
    all.toSorted((a, b) => b.notAfterMs - a.notAfterMs);
  const issuers = latestFirst([...anchors, ...chain.slice(1)]);
  const path = chain.slice(0, 1);
  for (const child of path) {
    if (isAnchor(child, anchors)) break;
    const issuer = issuers.find(
      (one) =>
        one.subject === child.issuer &&
        !path.some(({ publicKey }) => publicKey.equals(one.publicKey)) &&
        isSignedBy(child, one),
    );
    if (issuer !== undefined) path.push(issuer);
  }
  return Math.min(...[...path, ...latestFirst(anchors).slice(0, 1)].map((one) => one.notAfterMs));
}

/**
 * Certificate policy processing (RFC 5280 section 6.1) for a verifier that accepts any policy.
 * The result then depends only on whether the deepest level of the policy tree is empty, so the
 * other levels are not stored.
 */
import type { Certificate } from './certificate.js';

const ANY_POLICY = '551d2000';

/** `chain` starts with the leaf and ends with the trust anchor, whose policies are ignored. */
export function hasValidPolicies(chain: readonly Certificate[]): boolean {
  const path = chain.slice(0, -1).reverse();
  // Each counts the certificates that may still follow before its restriction applies.
  let [explicitPolicy, policyMapping, anyPolicy] = [Infinity, Infinity, Infinity];
  /** The policies that the next certificate may assert. */
  let expected = new Set([ANY_POLICY]);
  for (const certificate of path) {
    const { policies, policyMappings } = certificate;
    const isLeaf = certificate === chain[0];
    const isSelfIssued = !isLeaf && certificate.issuer === certificate.subject;
    const inherits = policies.includes(ANY_POLICY) && (anyPolicy > 0 || isSelfIssued);
    const valid = new Set(inherits ? expected : []);
    for (const policy of policies) {
      if (policy === ANY_POLICY) continue;
      if (expected.has(policy) || expected.has(ANY_POLICY)) valid.add(policy);
    }
    if (isLeaf)
      return valid.size > 0 || (explicitPolicy > 1 && certificate.requireExplicitPolicy > 0);

    if (policyMappings.flat().includes(ANY_POLICY)) return false;
    expected = new Set(valid);
    for (const [from] of policyMappings) expected.delete(from);
    for (const [from, to] of policyMappings) {
      if (policyMapping > 0 && (valid.has(from) || valid.has(ANY_POLICY))) expected.add(to);
    }
    const step = isSelfIssued ? 0 : 1;
    explicitPolicy = Math.min(explicitPolicy - step, certificate.requireExplicitPolicy);
    policyMapping = Math.min(policyMapping - step, certificate.inhibitPolicyMapping);
    anyPolicy = Math.min(anyPolicy - step, certificate.inhibitAnyPolicy);
  }
  return true;
}

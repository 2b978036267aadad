/**
 * Certificate path building and validation with the rules of Go's crypto/x509.
 *
 * OpenSSL cannot do this for us. It selects one issuer by name and key identifier without trying
 * the others, so it fails if two CAs have the same name, and Node offers no way to make it verify
 * a path that we built. Here every candidate is tried, and every trusted certificate is an anchor.
 */
import { ConclaveError } from '@conclave/base';
import { pemBlocks } from './der.js';
import { forbiddenName } from './name-constraints.js';
import { hasSecureSignature, hasSupportedKey, isSignedBy } from './signatures.js';
import { type Certificate, parseCertificate } from './certificate.js';

/** The codes that `node:tls` uses for the same failures. */
export type CertificateErrorCode =
  | 'CERT_HAS_EXPIRED'
  | 'CERT_NOT_YET_VALID'
  | 'CERT_REJECTED'
  | 'CERT_REVOKED'
  | 'DEPTH_ZERO_SELF_SIGNED_CERT'
  | 'ERR_TLS_CERT_ALTNAME_INVALID'
  | 'INVALID_CA'
  | 'INVALID_PURPOSE'
  | 'PATH_LENGTH_EXCEEDED'
  | 'SELF_SIGNED_CERT_IN_CHAIN'
  | 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'
  | 'UNABLE_TO_VERIFY_LEAF_SIGNATURE';

/** The message starts with Go's text where Go has one, because operators search for it. */
export class CertificateError extends ConclaveError<CertificateErrorCode> {}

/** The chain is valid, but the certificate is revoked or its name is not allowed. */
export class AccessError extends CertificateError {}

/** The role of the peer whose certificate is verified. */
export type Purpose = 'server' | 'client';

const EXTENDED_KEY_USAGE = { server: '2b06010505070301', client: '2b06010505070302' };
const ANY_EXTENDED_KEY_USAGE = '551d2500';
/**
 * Limits the time for which an anonymous peer can block the event loop. Go allows 100 signature
 * checks. A presented issuer counts five times, because the peer chooses its key.
 */
const WORK = { max: 100, anchor: 1, intermediate: 5 };

/** Returns the certificates of PEM bundles. One that cannot be parsed is not trusted. */
export function parseAnchors(bundles: readonly (string | Uint8Array)[]): Certificate[] {
  return bundles
    .flatMap((bundle) => pemBlocks(bundle, '(?:X509 |TRUSTED )?CERTIFICATE'))
    .flatMap((der) => {
      try {
        return [parseCertificate(der)];
      } catch {
        return [];
      }
    });
}

export function isAnchor(
  { raw }: Pick<Certificate, 'raw'>,
  anchors: readonly Certificate[],
): boolean {
  return anchors.some((anchor) => anchor.raw.equals(raw));
}

/** Throws a `CertificateError` if `leaf` is unusable whatever its issuers are. */
export function verifyLeaf(leaf: Certificate, purpose: Purpose, nowMs: number): void {
  const error = certificateError(leaf, purpose, nowMs);
  if (error !== null) throw error;
  if (!hasSupportedKey(leaf)) throw rejected('unsupported public key type or size', leaf);
}

/** Throws a `CertificateError` unless there is a valid path from `leaf` to an anchor. */
export function verifyIssuers(
  leaf: Certificate,
  intermediates: readonly Certificate[],
  anchors: readonly Certificate[],
  purpose: Purpose,
  nowMs: number,
): void {
  if (isAnchor(leaf, anchors)) return;
  let work = 0;
  /** The first failure that explains more than "unknown authority" does. */
  let failure: CertificateError | null = null;

  const reachesAnchor = (child: Certificate, path: readonly Certificate[]): boolean => {
    if (!hasSecureSignature(child)) {
      failure ??= rejected('insecure or unsupported signature algorithm', child);
      return false;
    }
    const leadsToAnchor = (issuer: Certificate, isTrusted: boolean): boolean => {
      if (issuer.subject !== child.issuer || path.some((each) => isSameEntity(each, issuer))) {
        return false;
      }
      work += isTrusted ? WORK.anchor : WORK.intermediate;
      if (work > WORK.max) throw rejected('too many candidate issuers', leaf);
      if (!isSignedBy(child, issuer)) return false;
      const longer = [...path, issuer];
      const error =
        issuerError(issuer, path, isTrusted) ??
        certificateError(issuer, purpose, nowMs) ??
        (isTrusted ? chainError(leaf, longer) : null);
      failure ??= error;
      if (error !== null) return false;
      return isTrusted || reachesAnchor(issuer, longer);
    };
    return (
      anchors.some((issuer) => leadsToAnchor(issuer, true)) ||
      intermediates.some((issuer) => leadsToAnchor(issuer, false))
    );
  };
  if (!reachesAnchor(leaf, [leaf])) throw failure ?? unknownAuthority(leaf, intermediates);
}

/** Detects loops among cross-signed certificates. */
function isSameEntity(a: Certificate, b: Certificate): boolean {
  return (
    a.subject === b.subject && a.publicKey.equals(b.publicKey) && a.rawAltNames === b.rawAltNames
  );
}

/** The checks that apply to every certificate of a path, including the anchor. */
function certificateError(
  certificate: Certificate,
  purpose: Purpose,
  nowMs: number,
): CertificateError | null {
  const { notBeforeMs, notAfterMs, extendedKeyUsages: usages } = certificate;
  if (certificate.hasUnhandledCriticalExtension) {
    return rejected('unhandled critical extension', certificate);
  }
  if (nowMs < notBeforeMs || nowMs > notAfterMs) {
    const [code, relation, limitMs] =
      nowMs < notBeforeMs
        ? (['CERT_NOT_YET_VALID', 'before', notBeforeMs] as const)
        : (['CERT_HAS_EXPIRED', 'after', notAfterMs] as const);
    const times = `${new Date(nowMs).toJSON()} is ${relation} ${new Date(limitMs).toJSON()}`;
    const text = `certificate has expired or is not yet valid: current time ${times}`;
    return rejected(text, certificate, code);
  }
  const isAllowed =
    usages.length === 0 ||
    usages.includes(EXTENDED_KEY_USAGE[purpose]) ||
    usages.includes(ANY_EXTENDED_KEY_USAGE);
  if (isAllowed) return null;
  const text = `certificate specifies an incompatible key usage: ${purpose}Auth is missing`;
  return rejected(text, certificate, 'INVALID_PURPOSE');
}

/** `path` holds the certificates below `issuer`, starting with the leaf. */
function issuerError(
  issuer: Certificate,
  path: readonly Certificate[],
  isTrusted: boolean,
): CertificateError | null {
  // Certificates before version 3 cannot have basic constraints, and may only be anchors.
  const isCa = issuer.isCa ?? (isTrusted && issuer.version < 3);
  if (!isCa || !issuer.maySignCertificates) {
    return rejected(
      'certificate is not authorized to sign other certificates',
      issuer,
      'INVALID_CA',
    );
  }
  if (path.length - 1 <= issuer.maxPathLength) return null;
  return rejected(
    'too many intermediates for path length constraint',
    issuer,
    'PATH_LENGTH_EXCEEDED',
  );
}

/** The expensive checks. They run only on paths whose signatures lead to an anchor. */
function chainError(leaf: Certificate, chain: readonly Certificate[]): CertificateError | null {
  for (const [depth, ca] of chain.entries()) {
    for (const subject of chain.slice(0, depth)) {
      const name = forbiddenName(ca, subject);
      if (name === null) continue;
      const text = 'a root or intermediate certificate is not authorized to sign for this name';
      return rejected(`${text}: ${JSON.stringify(name)}`, ca);
    }
  }
  const mapsAny = chain.slice(1, -1).find((ca) => ca.policyMappings.flat().includes(ANY_POLICY));
  if (mapsAny !== undefined)
    return rejected('invalid certificate policies: anyPolicy is mapped', mapsAny);
  return hasValidPolicies(chain) ? null : rejected('invalid certificate policies', leaf);
}

function rejected(
  text: string,
  { commonName }: Certificate,
  code: CertificateErrorCode = 'CERT_REJECTED',
): CertificateError {
  return new CertificateError(code, `x509: ${text} (CN ${JSON.stringify(commonName)})`);
}

/** Has the code and the text that Node reports for a chain of this shape. */
function unknownAuthority(
  leaf: Certificate,
  intermediates: readonly Certificate[],
): CertificateError {
  const error = (code: CertificateErrorCode, text: string): CertificateError =>
    new CertificateError(code, `x509: certificate signed by unknown authority (${text})`);
  if (leaf.issuer === leaf.subject) {
    return error('DEPTH_ZERO_SELF_SIGNED_CERT', 'self-signed certificate');
  }
  if (intermediates.length === 0) {
    return error('UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'unable to verify the first certificate');
  }
  return intermediates.some(({ issuer, subject }) => issuer === subject)
    ? error('SELF_SIGNED_CERT_IN_CHAIN', 'self-signed certificate in certificate chain')
    : error('UNABLE_TO_GET_ISSUER_CERT_LOCALLY', 'unable to get local issuer certificate');
}

const ANY_POLICY = '551d2000';

/**
 * Certificate policy processing (RFC 5280 section 6.1) for a verifier that accepts any policy.
 * The result then depends only on whether the deepest level of the policy tree is empty, so the
 * other levels are not stored.
 *
 * `chain` starts with the leaf and ends with the trust anchor, whose policies are ignored.
 */
function hasValidPolicies(chain: readonly Certificate[]): boolean {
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

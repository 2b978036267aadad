/**
 * The certificates that are given to OpenSSL when Conclave has its own trust anchors.
 *
 * OpenSSL verifies the peer during every handshake, although its result is not used. If it selects
 * the wrong one of two CAs with the same name, the failed signature check leaves an error in its
 * queue, and Node aborts the handshake. OpenSSL's trust store must therefore hold no real CA, and
 * the functions here replace the two other uses of that store.
 */
import { encodeDer, encodePem, pemBlocks, Tag } from '../x509/der.js';
import { isSignedBy } from '../x509/signatures.js';
import { parseAnchors } from '../x509/verify-chain.js';
import type { Certificate } from '../x509/certificate.js';

const ED25519 = Buffer.from('300506032b6570', 'hex');
const X25519 = Buffer.from('300506032b656e', 'hex');

/**
 * Returns a `ca` option that makes a listener send the names of `anchors`, by which browsers and Java
 * select a client certificate. These placeholders have X25519 keys, which cannot sign, so OpenSSL
 * never considers them as issuers.
 */
export function namePlaceholders(anchors: readonly Certificate[]): string[] {
  const time = encodeDer(Tag.UTC_TIME, '700101000000Z');
  const zeros = encodeDer(Tag.BIT_STRING, Buffer.alloc(33));
  return [...new Set(anchors.map(({ subject }) => subject))].map((subject) => {
    const name = encodeDer(Tag.SEQUENCE, Buffer.from(subject, 'hex'));
    const serial = encodeDer(Tag.INTEGER, '\x01');
    const validity = encodeDer(Tag.SEQUENCE, time, time);
    const key = encodeDer(Tag.SEQUENCE, X25519, zeros);
    const body = encodeDer(Tag.SEQUENCE, serial, ED25519, name, validity, name, key);
    return encodePem('CERTIFICATE', encodeDer(Tag.SEQUENCE, body, ED25519, zeros));
  });
}

/** If `cert` is a leaf without a chain, appends its issuers from `anchors`, as OpenSSL would. */
export function withIssuers(
  cert: string | Uint8Array,
  anchors: readonly Certificate[],
): string | Buffer {
  const chain = pemBlocks(cert, 'CERTIFICATE').length === 1 ? parseAnchors([cert]) : [];
  const nowMs = Date.now();
  for (const child of chain) {
    const issuer = anchors.find(
      (anchor) =>
        anchor.subject === child.issuer &&
        anchor.notAfterMs >= nowMs &&
        !chain.some(({ publicKey }) => publicKey.equals(anchor.publicKey)) &&
        isSignedBy(child, anchor),
    );
    if (issuer !== undefined) chain.push(issuer);
  }
  if (chain.length > 1) return chain.map(({ raw }) => encodePem('CERTIFICATE', raw)).join('');
  return typeof cert === 'string' ? cert : Buffer.from(cert);
}

/**
 * Reads the serial numbers in a certificate revocation list (RFC 5280 section 5.1), PEM or DER.
 *
 * OpenSSL's own check requires a current list from every CA, and otherwise rejects all peers. etcd
 * only compares serial numbers, and so does Conclave.
 */
import { createSecureContext } from 'node:tls';

import { DerReader, encodePem, pemBlocks, Tag } from './der.js';
import { checkNoUtf16Block } from './pem-file.js';

/** Throws if `bytes` is not a revocation list. */
export function revokedSerials(bytes: Buffer): ReadonlySet<bigint> {
  checkNoUtf16Block('the revocation list', bytes);
  const blocks = pemBlocks(bytes, 'X509 CRL');
  // A block that is skipped would leave its certificates valid.
  if (blocks.length !== bytes.toString('latin1').split('-----BEGIN X509 CRL-----').length - 1) {
    throw new Error('malformed PEM block in the revocation list');
  }
  return new Set((blocks.length === 0 ? [bytes] : blocks).flatMap(serialsOf));
}

function serialsOf(list: Buffer): bigint[] {
  // OpenSSL validates the structure.
  createSecureContext({ crl: encodePem('X509 CRL', list) });
  const fields = new DerReader(list)
    .enter()
    .enter()
    .each((tbs) => tbs.next());
  // The entries follow the last of `thisUpdate` and `nextUpdate`.
  const at = fields.findLastIndex(
    ({ tag }) => tag === Tag.UTC_TIME || tag === Tag.GENERALIZED_TIME,
  );
  const entries = fields[at + 1];
  if (entries?.tag !== Tag.SEQUENCE) return [];
  return new DerReader(entries.content).each((reader) =>
    BigInt(`0x${reader.enter().next(Tag.INTEGER).content.toString('hex')}`),
  );
}

/**
 * A gateway's description of its TLS files, which a member compares with its own. Links stay open when
 * files change, so a gateway that a procedure has skipped would otherwise look healthy.
 *
 * Fields: `expiry` in Unix seconds; `chain`, the peer certificates in base64; `cas`, digests of the CAs for
 * clients; `revoked`, the number of client certificates that only the CRL file revokes; or only `unusable`.
 */
import { createHash } from 'node:crypto';
import {
  type Certificate,
  type Tls,
  type TlsState,
  parseCertificate,
  verifyIssuers,
} from '@conclave/sockets';
import type { NoticeFields } from './gateway-notices.js';

export type GatewayTlsError = 'unusable' | 'untrusted' | 'ca-missing' | 'revocations-missing';

/** A longer list is omitted and not checked, so that the notice fits in a call's metadata. */
const LIST_CHARS_MAX = 12 * 1024;

/** Also reloads the files. Returns null without TLS. */
export function certificatesNotice(clientTls: Tls | null, peerTls: Tls | null): NoticeFields {
  const [clients, peers] = [clientTls?.refresh(), peerTls?.refresh()];
  if (clients === null || peers === null) return { unusable: 'true' };
  const expiryMs = Math.min(clients?.expiryMs ?? Infinity, peers?.expiryMs ?? Infinity);
  if (expiryMs === Infinity) return null;
  const listOf = (items: string[] = []): string =>
    items.join().length > LIST_CHARS_MAX ? '' : items.join();
  return {
    expiry: String(expiryMs / 1_000),
    chain: listOf(peers?.chain.map(({ raw }) => raw.toString('base64'))),
    cas: listOf(clients?.anchors?.map(digestOf)),
    revoked: String(clients?.fileOnlyRevocations ?? 0),
  };
}

/** `clients` and `peers` are the member's files. Returns the most serious error, or null. */
export function gatewayTlsError(
  { unusable, chain, cas = '', revoked }: NonNullable<NoticeFields>,
  clients: TlsState | null,
  peers: TlsState | null,
): GatewayTlsError | null {
  if (unusable !== undefined) return 'unusable';
  if (chain && peers !== null && !isTrusted(chain, peers)) return 'untrusted';
  const own = clients?.anchors ?? [];
  const shared = own.filter((ca) => cas.includes(digestOf(ca)));
  // A gateway may have other CAs for its clients on purpose. A rotation adds a newer one of the same name.
  const isSuccessor = (ca: Certificate): boolean =>
    shared.some(({ subject, notAfterMs }) => subject === ca.subject && notAfterMs <= ca.notAfterMs);
  if (own.some((ca) => !shared.includes(ca) && isSuccessor(ca))) return 'ca-missing';
  const lacksRevocations =
    shared.length > 0 && Number(revoked) < (clients?.fileOnlyRevocations ?? 0);
  return lacksRevocations ? 'revocations-missing' : null;
}

function isTrusted(encoded: string, { anchors, revoked }: TlsState): boolean {
  try {
    const chain = encoded.split(',').map((text) => parseCertificate(Buffer.from(text, 'base64')));
    const [leaf, ...intermediates] = chain;
    if (leaf && anchors) verifyIssuers(leaf, intermediates, anchors, 'client', Date.now());
    return !chain.some(({ serial }) => revoked.has(serial));
  } catch {
    return false;
  }
}

function digestOf({ publicKey }: Certificate): string {
  return createHash('sha256').update(publicKey).digest('hex').slice(0, 16);
}

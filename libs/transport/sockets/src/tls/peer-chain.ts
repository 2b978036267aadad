/**
 * Reads the certificates of a TLS peer. Node has two methods for this, and an anonymous peer can
 * abuse both.
 *
 * `getPeerCertificate()` crashes Node 24 if a certificate uses a curve that has no NIST name. It also
 * omits certificates that are out of order. Never call it for a peer that has not been verified.
 *
 * `getPeerX509Certificate()` returns exactly what the peer presented, but Node 20 to 24 leak the
 * chain, and it works only once per socket. `PresentedChains` puts a limit on that leak.
 */
import { createHash } from 'node:crypto';
import type { TLSSocket } from 'node:tls';

import { DerReader, Tag } from '../x509/der.js';
import { CertificateError, type Purpose } from '../x509/verify-chain.js';

const LEAK_BYTES_MAX = 32 * 1024 * 1024;
/** A parsed certificate occupies about this much in OpenSSL, plus three times its encoding. */
const CERTIFICATE_OVERHEAD_BYTES = 4_096;
const REREAD_MS = 10 * 60_000;

/**
 * The parts of Node's native TLS object that have no public equivalent. If one is removed, verification
 * throws.
 */
interface NativeTls {
  /** Since Node 22, the public method wraps a client's session in a private format. */
  getSession(): Buffer | undefined;
  /** `socket.authorized` is set from this, but not for a `TLSSocket` without a `tls.Server`. */
  verifyError(): NodeJS.ErrnoException | null;
}

export function nativeTls(socket: TLSSocket): NativeTls {
  return (socket as unknown as { ssl: NativeTls }).ssl;
}

/** Returns the peer's own certificate in DER, or null. It is field 3 of OpenSSL's session. */
export function peerLeaf(socket: TLSSocket): Buffer | null {
  const session = nativeTls(socket).getSession();
  if (!session) return null;
  const fields = new DerReader(session).enter().each((reader) => reader.next());
  const leaf = fields.find(({ tag }) => tag === Tag.CONSTRUCTED + 3)?.content;
  // A copy, because the session also holds secrets.
  return leaf === undefined ? null : Buffer.from(leaf);
}

/** Both throw to reject the peer. */
export interface ChainChecks {
  /** Checks the certificates that the peer presented. Returns the intermediates of the valid path. */
  presented(issuers: readonly Buffer[]): readonly Buffer[];
  /** Searches for a valid path through intermediates that other peers presented. */
  known(intermediates: readonly Buffer[]): void;
}

/**
 * Remembers the chain of each leaf, so that reconnecting leaks nothing. Once half of the limit has
 * leaked, it prefers known intermediates to reading a chain. At the limit, it reads no more chains.
 * A remembered certificate is never trusted: it is only a candidate for the next verification.
 */
export class PresentedChains {
  readonly #leakBytesMax: number;
  #leakedBytes = 0;
  /** By the hash of the leaf. The limit on the leak also bounds both maps. */
  readonly #chains = new Map<string, { issuers: readonly Buffer[]; readAtMs: number }>();
  readonly #intermediates = new Map<string, Buffer>();

  constructor(leakBytesMax = LEAK_BYTES_MAX) {
    this.#leakBytesMax = leakBytesMax;
  }

  /** Throws unless one of `checks` accepts the peer. */
  check(socket: TLSSocket, purpose: Purpose, leaf: Buffer, checks: ChainChecks): void {
    const verify = (issuers: readonly Buffer[]): void => {
      for (const raw of checks.presented(issuers)) this.#intermediates.set(hash(raw), raw);
    };
    const key = hash(leaf);
    const cached = this.#chains.get(key);
    const nowMs = performance.now();
    const cachedError = cached && errorOf(() => verify(cached.issuers));
    if (cachedError === null) return;
    if (this.#leakedBytes >= this.#leakBytesMax / 2) {
      const knownError = errorOf(() => checks.known([...this.#intermediates.values()]));
      if (knownError === null) return;
      if (this.#leakedBytes >= this.#leakBytesMax) throw withLimitHint(cachedError ?? knownError);
      // A misconfigured peer that keeps reconnecting must not use up the rest.
      if (cached && cachedError && nowMs - cached.readAtMs < REREAD_MS) throw cachedError;
    }
    const issuers: Buffer[] = [];
    let next = socket.getPeerX509Certificate()?.issuerCertificate;
    for (; next !== undefined; next = next.issuerCertificate) issuers.push(next.raw);
    // On the client side, the chain that leaks includes the leaf.
    const leaked = purpose === 'server' ? [leaf, ...issuers] : issuers;
    for (const { length } of leaked) this.#leakedBytes += CERTIFICATE_OVERHEAD_BYTES + 3 * length;
    if (leaked.length > 0) this.#chains.set(key, { issuers, readAtMs: nowMs });
    verify(issuers);
  }
}

function hash(bytes: Buffer): string {
  return createHash('sha256').update(bytes).digest('base64');
}

function errorOf(action: () => void): Error | null {
  try {
    action();
    return null;
  } catch (error) {
    return error as Error;
  }
}

function withLimitHint(error: Error): Error {
  if (!(error instanceof CertificateError) || !error.message.includes('unknown authority'))
    return error;
  const hint =
    'after too many rejected chains, new intermediate CAs must be in the trusted CA file until this process restarts';
  return new CertificateError(error.code, `${error.message}; ${hint}`);
}

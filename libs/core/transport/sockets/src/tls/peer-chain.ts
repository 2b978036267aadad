/**
 * Reads the certificates of a TLS peer. Node has two methods for this, and an anonymous peer can
 * abuse both.
 *
 * `getPeerCertificate()` crashes Node 24 if a certificate uses a curve that has no NIST name. It also
 * omits certificates that are out of order. Never call it for a peer that has not been verified.
 *
 * `getPeerX509Certificate()` returns exactly what the peer presented, but Node 20 to 24 leak the
 * chain, and it works only once per socket. `PresentedChains` limits that leak.
 */
import { createHash } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';

import { DerReader, Tag } from '../x509/der.js';
import { type RecordedHandshake, recordHandshake } from './recorded-handshake.js';
import type { Purpose } from '../x509/verify-chain.js';

const LEAK_STEP_BYTES = 1024 * 1024;
/** Accepted chains do not count toward a step until they have leaked this much. */
const ACCEPTED_FREE_BYTES = 16 * 1024 * 1024;
/** A parsed certificate occupies about this much in OpenSSL, plus three times its encoding. */
const CERTIFICATE_OVERHEAD_BYTES = 4_096;
const FIRST_PERIOD_MS = 10 * 60_000;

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

/**
 * Reads the chains that peers present, and never refuses to do so because of earlier peers.
 *
 * It normally uses Node's method, and caches accepted chains so that reconnecting leaks nothing. After
 * `LEAK_STEP_BYTES` have leaked, new handshakes are recorded for a period instead, which leaks nothing
 * but makes those connections slower. Each period is twice as long as the previous one, so a year of
 * constant abuse causes 16 steps.
 */
export class PresentedChains {
  /** By the hash of the leaf. Each entry has leaked more than its size, which bounds the map. */
  readonly #accepted = new Map<string, readonly Buffer[]>();
  readonly #recordings = new WeakMap<TLSSocket, RecordedHandshake>();
  #acceptedBytes = 0;
  /** Since the last period of recording ended. */
  #leakedBytes = 0;
  #periodMs = FIRST_PERIOD_MS;
  /** Infinite unless handshakes are being recorded. */
  #periodEndMs = Infinity;

  /** Whether a handshake that starts now must use `record`. */
  mustRecord(): boolean {
    if (performance.now() >= this.#periodEndMs)
      [this.#leakedBytes, this.#periodEndMs] = [0, Infinity];
    return this.#periodEndMs !== Infinity;
  }

  record(plain: Socket, peer: Purpose, secure: (stream: Duplex) => TLSSocket): TLSSocket {
    const recording = recordHandshake(plain, peer, secure);
    this.#recordings.set(recording.socket, recording);
    return recording.socket;
  }

  /** Passes the certificates that followed `leaf` to `verify`, which throws to reject the peer. */
  check(
    socket: TLSSocket,
    peer: Purpose,
    leaf: Buffer,
    verify: (issuers: readonly Buffer[]) => void,
  ): void {
    const recording = this.#recordings.get(socket);
    if (recording !== undefined) return verify(recording.certificates().slice(1));
    const key = createHash('sha256').update(leaf).digest('base64');
    const cached = this.#accepted.get(key);
    try {
      if (cached !== undefined) return verify(cached);
    } catch {
      // The peer may present other intermediates now.
    }
    // Handshakes that started before the period may leak one more step.
    if (this.#leakedBytes >= 2 * LEAK_STEP_BYTES) {
      throw new Error(
        'tls: too many concurrent handshakes with new certificate chains; connect again',
      );
    }
    const issuers: Buffer[] = [];
    let next = socket.getPeerX509Certificate()?.issuerCertificate;
    for (; next !== undefined; next = next.issuerCertificate) issuers.push(next.raw);
    // On the client side, the chain that leaks includes the leaf.
    const leaked = peer === 'server' ? [leaf, ...issuers] : issuers;
    let bytes = leaked.reduce(
      (sum, { length }) => sum + CERTIFICATE_OVERHEAD_BYTES + 3 * length,
      0,
    );
    try {
      verify(issuers);
      if (bytes > 0) this.#accepted.set(key, issuers);
      this.#acceptedBytes += bytes;
      if (this.#acceptedBytes <= ACCEPTED_FREE_BYTES) bytes = 0;
    } finally {
      this.#countLeak(bytes);
    }
  }

  #countLeak(bytes: number): void {
    this.#leakedBytes += bytes;
    if (this.#leakedBytes < LEAK_STEP_BYTES || this.#periodEndMs !== Infinity) return;
    this.#periodEndMs = performance.now() + this.#periodMs;
    this.#periodMs *= 2;
  }
}

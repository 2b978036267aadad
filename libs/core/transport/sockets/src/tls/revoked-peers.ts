/**
 * Enforces the cluster's revocations (ADR 44). They also apply to open connections, because a process may
 * accept a connection before it has received them.
 */
import type { Duplex } from 'node:stream';
import { CERTIFICATE_BACKDATE_MS } from '@conclave/base';
import type { Certificate } from '../x509/certificate.js';
import { AccessError } from '../x509/verify-chain.js';

interface RevokedList {
  /** In lowercase hexadecimal, without leading zeros. */
  readonly serials: readonly string[];
  readonly users: readonly { readonly name: string; readonly untilMs: number }[];
}

interface Credential {
  readonly serial: string;
  readonly user: string;
  readonly issuedMs: number;
}

/** `O=conclave` in DER, which marks the user certificates of `conclavectl`. */
const OWN_ORGANIZATION = `060355040a0c08${Buffer.from('conclave').toString('hex')}`;
/** Lets a caller that revokes its own certificate receive the response. */
const GRACE_MS = 1_000;

export class RevokedPeers {
  #serials: ReadonlySet<string> = new Set();
  #users: ReadonlyMap<string, number> = new Map();
  readonly #open = new Map<Duplex, Credential>();

  /** Applies to new connections at once, and to open ones after a grace period. */
  set({ serials, users }: RevokedList): void {
    this.#serials = new Set(serials);
    this.#users = new Map(users.map(({ name, untilMs }) => [name, untilMs]));
    const revoked = this.#revokedSockets();
    if (revoked.length === 0) return;
    setTimeout(() => revoked.forEach((socket) => socket.destroy()), GRACE_MS).unref();
  }

  /** Throws if the certificate is revoked. Otherwise tracks the connection until it closes. */
  admit(socket: Duplex, { serial, commonName, subject, notBeforeMs }: Certificate): void {
    const issuedMs =
      notBeforeMs + (subject.includes(OWN_ORGANIZATION) ? CERTIFICATE_BACKDATE_MS : 0);
    const credential = { serial: serial.toString(16), user: commonName, issuedMs };
    if (this.#isRevoked(credential)) {
      throw new AccessError('CERT_REVOKED', `certificate serial ${credential.serial} revoked`);
    }
    if (socket.destroyed) return;
    this.#open.set(socket, credential);
    socket.once('close', () => this.#open.delete(socket));
  }

  /** Skips the grace period. Returns true once all revoked connections have emitted `close`. */
  disconnect(): boolean {
    const revoked = this.#revokedSockets();
    for (const socket of revoked) socket.destroy();
    return revoked.length === 0;
  }

  /** Counts the entries of a CRL that these revocations lack. It does not scan the CRL, which may be huge. */
  countMissing(crl: ReadonlySet<bigint>): number {
    if (crl.size === 0) return 0;
    return crl.size - [...this.#serials].filter((serial) => crl.has(BigInt(`0x${serial}`))).length;
  }

  openSerials(): string[] {
    return [...this.#open.values()].map(({ serial }) => serial);
  }

  #revokedSockets(): Duplex[] {
    return [...this.#open].filter(([, one]) => this.#isRevoked(one)).map(([socket]) => socket);
  }

  #isRevoked({ serial, user, issuedMs }: Credential): boolean {
    return this.#serials.has(serial) || issuedMs <= (this.#users.get(user) ?? -Infinity);
  }
}

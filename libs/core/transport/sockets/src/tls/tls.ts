/**
 * The TLS configuration for one kind of connection (clients or peers). All listeners and dialers of
 * that kind share it, so they apply the same rules.
 *
 * Files are reloaded when they change. If a file is unusable, handshakes fail until it is fixed, and
 * the error is logged once. While only one file of a certificate and key pair has been replaced, the
 * previous pair stays in use.
 */
import { constants, createPrivateKey, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import {
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
  type TLSSocket,
} from 'node:tls';
import { statSync } from 'node:fs';
import { ConclaveError, NO_PROBE, type Probe, type TlsFiles } from '@conclave/base';
import { checkAllowedNames, checkHost } from '../x509/certificate-rules.js';
import { chainExpiryMs } from '../x509/chain-expiry.js';
import { openSslCiphers } from './cipher-suites.js';
import { namePlaceholders, withIssuers } from './context-certificates.js';
import { pemBlocks } from '../x509/der.js';
import { type PemKind, checkPemFile } from '../x509/pem-file.js';
import { readSettingFile } from '../setting-file.js';
import type { DialTlsOptions } from '../dial-socket.js';
import type { PresentedChains } from './peer-chain.js';
import { revokedSerials } from '../x509/revoked-serials.js';
import { parseAnchors, type Purpose } from '../x509/verify-chain.js';
import { defaultAnchors, type Trust, verifyPeer } from './verify-peer.js';
import { type Certificate, parseCertificate } from '../x509/certificate.js';
import { RevokedPeers } from './revoked-peers.js';

export type TlsErrorCode = 'no-certificate' | 'bad-file';
export class TlsError extends ConclaveError<TlsErrorCode> {}

export interface TlsSettings {
  readonly probe?: Probe;
  /** The `port` label of the certificate expiry metric: `clients` or `peers`. */
  readonly label?: string;
  /** Skips server verification when dialing, for self-signed certificates that members generate. */
  readonly anyServer?: boolean;
  /**
   * The domain whose SRV records name the servers. DNS can be forged, so a server that only the host's
   * store vouches for must also have a certificate for this domain, as in etcd.
   */
  readonly srvDomain?: string | null;
}

/** A secure context and the trust anchors that were loaded with it. */
export interface TlsContext {
  readonly secureContext: SecureContext;
  readonly anchors: Trust['anchors'];
}

/** What the next handshake would use. */
export interface TlsState extends Trust {
  /** The certificates that are presented when dialing, leaf first. */
  readonly chain: readonly Certificate[];
  /** When a certificate or its CA expires, or `Infinity`. */
  readonly expiryMs: number;
  /** The number of entries in `revoked` that the cluster's revocations lack. */
  readonly fileOnlyRevocations: number;
}

type LoadedContext = TlsContext & Omit<TlsState, 'revoked' | 'fileOnlyRevocations'>;

/** How long a mismatched certificate and key are treated as a rotation in progress. */
const ROTATION_GRACE_MS = 10_000;
const MISMATCH = 'ERR_OSSL_X509_KEY_VALUES_MISMATCH';
const NONE: ReadonlySet<bigint> = new Set();

export class Tls {
  readonly files: TlsFiles;
  /** Whether clients must present a certificate. A trusted CA file implies this. */
  readonly requiresClientCertificate: boolean;
  /** Applies in addition to `files.crlFile`. */
  readonly revokedPeers = new RevokedPeers();
  readonly #probe: Probe;
  readonly #label: string;
  readonly #anyServer: boolean;
  readonly #srvDomain: string | null;
  readonly #listening: TlsFileLoader<LoadedContext>;
  readonly #dialing: TlsFileLoader<LoadedContext>;
  readonly #revoked: TlsFileLoader<ReadonlySet<bigint>> | null;

  /** Throws a `TlsError` that names the file if one is unusable. */
  constructor(files: TlsFiles, settings: TlsSettings = {}) {
    this.files = files;
    this.requiresClientCertificate = files.clientCertAuth || files.trustedCaFile !== '';
    this.#probe = settings.probe ?? NO_PROBE;
    this.#label = settings.label ?? '';
    this.#anyServer = settings.anyServer ?? false;
    this.#srvDomain = settings.srvDomain ?? null;
    const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile, crlFile } = files;
    const clientPair: readonly [string, string] =
      clientCertFile === '' ? [certFile, keyFile] : [clientCertFile, clientKeyFile];
    this.#listening = new TlsFileLoader([certFile, keyFile, trustedCaFile], this.#probe, (read) => {
      const secrets = contextOptions(files, [certFile, keyFile], read);
      if (read[0]) this.#warnIfOutOfDate(read[0]);
      const anchors = loadAnchors(trustedCaFile, read[2]);
      const secureContext = createSecureContext({
        ...secrets,
        ...(anchors &&
          read[0] && { ca: namePlaceholders(anchors), cert: withIssuers(read[0], anchors) }),
        honorCipherOrder: true,
        sessionIdContext: 'conclave',
        // Resumption would skip verification, and renegotiation could replace the certificate.
        secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
      });
      return withChain({ anchors, secureContext }, read[0]);
    });
    this.#dialing = new TlsFileLoader([...clientPair, trustedCaFile], this.#probe, (read) => {
      const secrets = contextOptions(files, clientPair, read);
      const anchors = loadAnchors(trustedCaFile, read[2]);
      // Like etcd, a dialer sends only its certificate file, because the server checks every
      // certificate that it receives against its revocation list.
      const secureContext = createSecureContext({
        ...secrets,
        ...(anchors && { ca: [] }),
        secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
      });
      return withChain({ anchors, secureContext }, read[0]);
    });
    this.#revoked =
      crlFile === ''
        ? null
        : new TlsFileLoader([crlFile], this.#probe, ([list]) =>
            revokedSerials(list ?? Buffer.alloc(0)),
          );
    this.#revoked?.loadOrThrow();
    if (certFile !== '') this.#listening.loadOrThrow();
    this.#dialing.loadOrThrow();
    if (this.#label !== '') this.refresh();
  }

  /**
   * Loads changed files and updates the expiry metric. Servers call this periodically, because a port may
   * have no handshake for months. Returns null while a file is unusable.
   */
  refresh(): TlsState | null {
    const dialing = this.#dialing.get();
    const listening = this.files.certFile === '' ? dialing : this.#listening.get();
    if (dialing === null || listening === null) return null;
    const expiryMs = Math.min(dialing.expiryMs, listening.expiryMs);
    if (this.#label !== '' && expiryMs !== Infinity) {
      this.#probe.gauge('conclave_tls_certificate_expiry_seconds', expiryMs / 1_000, {
        port: this.#label,
      });
    }
    const revoked = this.#revoked === null ? NONE : this.#revoked.get();
    if (revoked === null) return null;
    const { anchors, chain } = dialing;
    const fileOnlyRevocations = this.revokedPeers.countMissing(revoked);
    return { anchors, chain, expiryMs, revoked, fileOnlyRevocations };
  }

  /** Returns the serial numbers of the certificates that this process presents, in hexadecimal. */
  ownSerials(): string[] {
    const loaders = this.files.certFile === '' ? [this.#dialing] : [this.#dialing, this.#listening];
    return loaders.flatMap((loader) => loader.get()?.chain[0]?.serial.toString(16) ?? []);
  }

  #warnIfOutOfDate(cert: Buffer): void {
    const { validFrom, validTo } = new X509Certificate(cert);
    const nowMs = Date.now();
    if (nowMs >= Date.parse(validFrom) && nowMs < Date.parse(validTo)) return;
    const fields = { file: this.files.certFile, 'valid-from': validFrom, 'valid-to': validTo };
    this.#probe.log(
      'warn',
      'the local certificate has expired or is not yet valid; clients will reject it',
      fields,
    );
  }

  /** Returns the context for a listener's next handshake, or null while a file is unusable. */
  serverContext(): TlsContext | null {
    return this.#listening.get();
  }

  /** Returns the peer's certificate. Throws if it is untrusted, revoked or has no allowed name. */
  verify(
    socket: TLSSocket,
    purpose: Purpose,
    context: TlsContext,
    chains?: PresentedChains,
  ): Certificate {
    const revoked = this.#revoked === null ? NONE : this.#revoked.get();
    if (revoked === null) {
      throw new TlsError('bad-file', 'cannot read the certificate revocation list');
    }
    const anchors = context.anchors ?? defaultAnchors(socket, purpose);
    const certificate = verifyPeer(socket, purpose, { anchors, revoked }, chains);
    const usesHostStore = anchors !== context.anchors;
    if (usesHostStore && purpose === 'server' && this.#srvDomain !== null) {
      checkHost(certificate, this.#srvDomain);
    }
    checkAllowedNames(certificate, this.files);
    this.revokedPeers.admit(socket, certificate);
    return certificate;
  }

  /** Returns options for `dialSocket` or `dialTls`. Throws a `TlsError` while a file is unusable. */
  dialOptions(host: string): DialTlsOptions {
    const context = this.#dialing.get();
    if (context === null)
      throw new TlsError('bad-file', 'cannot load the TLS files; see the earlier error');
    return {
      secureContext: context.secureContext,
      servername: isIP(host) === 0 ? host : '',
      rejectUnauthorized: !this.#anyServer,
      verifyServer: (socket) => checkHost(this.verify(socket, 'server', context), host),
    };
  }
}

function withChain(context: TlsContext, cert: Buffer | null | undefined): LoadedContext {
  const chain = cert ? parseAnchors([cert]) : [];
  return { ...context, chain, expiryMs: chainExpiryMs(chain, context.anchors ?? []) };
}

interface LoadFailure {
  readonly error: unknown;
  readonly sinceMs: number;
  isLogged: boolean;
}

/** Reloads TLS files, logs each failure once, and tolerates a partly rotated key pair. */
class TlsFileLoader<T> {
  readonly #value: FileBackedValue<T>;
  readonly #paths: readonly string[];
  readonly #probe: Probe;
  #last: T | null = null;
  #failure: LoadFailure | null = null;

  constructor(
    paths: readonly string[],
    probe: Probe,
    make: (contents: readonly (Buffer | null)[]) => T,
  ) {
    const given = paths.filter((path) => path !== '');
    this.#paths = given;
    this.#probe = probe;
    this.#value = new FileBackedValue(given, (contents) => {
      const rest = [...contents];
      return make(paths.map((path) => (path === '' ? null : (rest.shift() ?? null))));
    });
  }

  loadOrThrow(): void {
    try {
      this.#last = this.#value.get();
    } catch (error) {
      const { message } = error as Error;
      const isNamed = this.#paths.some((path) => message.includes(path));
      const text = isNamed ? message : `${this.#paths.join(', ')}: ${message}`;
      throw new TlsError('bad-file', text, {}, error);
    }
  }

  get(): T | null {
    try {
      this.#last = this.#value.get();
      if (this.#failure?.isLogged === true) {
        this.#probe.log('info', 'TLS files loaded successfully after an earlier failure', {
          files: this.#paths.join(', '),
        });
      }
      this.#failure = null;
      return this.#last;
    } catch (error) {
      return this.#failed(error);
    }
  }

  #failed(error: unknown): T | null {
    const nowMs = performance.now();
    const before = this.#failure;
    const failure: LoadFailure =
      before !== null && before.error === error
        ? before
        : { error, sinceMs: before?.sinceMs ?? nowMs, isLogged: false };
    this.#failure = failure;
    const isMismatch = (error as NodeJS.ErrnoException).code === MISMATCH;
    if (isMismatch && nowMs - failure.sinceMs < ROTATION_GRACE_MS) return this.#last;
    if (!failure.isLogged) {
      failure.isLogged = true;
      const text = 'cannot load TLS files; handshakes will fail until the files are fixed';
      this.#probe.log('error', text, {
        files: this.#paths.join(', '),
        error: (error as Error).message,
      });
    }
    return null;
  }
}

/** Returns null if no CA file is configured. Throws if the file has no usable certificate. */
function loadAnchors(file: string, pem: Buffer | null | undefined): Trust['anchors'] {
  if (!pem) return null;
  checkPemFile(file, pem, 'certificate');
  const anchors = parseAnchors([pem]);
  if (anchors.length > 0) return anchors;
  const [first] = pemBlocks(pem, 'CERTIFICATE');
  if (first === undefined) throw new Error(`${file} does not contain a PEM certificate`);
  // This throws the reason why the certificate was skipped.
  return [parseCertificate(first)];
}

/** Returns the protocol options, with the certificate and key after checking that they match. */
function contextOptions(
  files: TlsFiles,
  [certFile, keyFile]: readonly [certFile: string, keyFile: string],
  [cert, key]: readonly (Buffer | null)[],
): SecureContextOptions {
  const { cipherSuites, minVersion, maxVersion } = files;
  const options: SecureContextOptions = {
    ciphers: openSslCiphers(cipherSuites),
    minVersion: nodeVersion(minVersion),
    ...(maxVersion === '' ? {} : { maxVersion: nodeVersion(maxVersion) }),
  };
  if (cert && key) {
    const own = readAs(certFile, cert, 'certificate', () => new X509Certificate(cert));
    const secret = readAs(keyFile, key, 'key', () => createPrivateKey(key));
    if (!own.checkPrivateKey(secret)) {
      const error = new Error(
        `the private key ${keyFile} does not match the certificate ${certFile}`,
      );
      throw Object.assign(error, { code: MISMATCH });
    }
    Object.assign(options, { cert, key });
  }
  return options;
}

function readAs<T>(file: string, bytes: Buffer, what: PemKind, read: () => T): T {
  checkPemFile(file, bytes, what);
  try {
    return read();
  } catch (error) {
    throw new Error(`${file} does not contain a PEM ${what}`, { cause: error });
  }
}

function nodeVersion(version: 'TLS1.2' | 'TLS1.3'): 'TLSv1.2' | 'TLSv1.3' {
  return version === 'TLS1.2' ? 'TLSv1.2' : 'TLSv1.3';
}

/**
 * A value derived from files, which is rebuilt when one of them changes. Each access checks the
 * files with one `stat` each, so no watcher or restart is needed.
 */
class FileBackedValue<T> {
  readonly #paths: readonly string[];
  readonly #build: (contents: readonly Buffer[]) => T;
  #stamp: string | null = null;
  #result: { readonly value: T } | { readonly error: unknown } = { error: null };

  /** `build` receives the contents in the order of `paths`, and throws if they are invalid. */
  constructor(paths: readonly string[], build: (contents: readonly Buffer[]) => T) {
    this.#paths = paths;
    this.#build = build;
  }

  /** Returns the same value until a file changes. Throws while the files are unusable. */
  get(): T {
    const stamp = this.#paths.map(fileStamp).join(' ');
    if (stamp !== this.#stamp) {
      // Record the stamp first, so that a file that changes during the read is read again.
      this.#stamp = stamp;
      this.#result = this.#read();
    }
    if ('error' in this.#result) throw this.#result.error;
    return this.#result.value;
  }

  #read(): { readonly value: T } | { readonly error: unknown } {
    try {
      return { value: this.#build(this.#paths.map((path) => readSettingFile(path))) };
    } catch (error) {
      return { error };
    }
  }
}

function fileStamp(path: string): string {
  try {
    const { ino, size, mtimeNs, ctimeNs } = statSync(path, { bigint: true });
    return `${ino}:${size}:${mtimeNs}:${ctimeNs}`;
  } catch (error) {
    return String((error as NodeJS.ErrnoException).code);
  }
}

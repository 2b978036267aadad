/** Reads the TLS flags for clients and peers, including those for self-signed certificates. */
import { dirname, join } from 'node:path';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import type { Probe, TlsFiles } from '@conclave/base';
import {
  type ConfigProblems,
  checkListeners,
  readClientTls,
  readTlsFiles,
} from '@conclave/process';
import { createCertificate, readCertificate, writePair } from '@conclave/certs';
import type { NodeFlags } from './flag-table.js';

export interface TlsConfig {
  /** Null if TLS is not configured. */
  readonly clientTls: TlsFiles | null;
  readonly peerTls: TlsFiles | null;
  /** Accept any peer certificate, because the members use self-signed ones. */
  readonly peerTlsAnyServer: boolean;
  /** Do not check that a peer certificate matches the address that the peer connects from. */
  readonly peerSkipClientSan: boolean;
  /** The certificates to generate before listening. */
  readonly selfSigned: readonly SelfSignedSpec[];
}

/** A self-signed certificate, which is generated unless a valid one exists. */
export interface SelfSignedSpec {
  readonly certFile: string;
  readonly keyFile: string;
  /** The listen URLs, whose hosts become the subject alternative names. */
  readonly urls: readonly string[];
  readonly years: number;
}

export function readTlsConfig(
  read: NodeFlags,
  dataDir: string,
  problems: ConfigProblems,
): TlsConfig {
  const selfSigned: SelfSignedSpec[] = [];
  const filesOf = (kind: 'client' | 'peer'): TlsFiles | null => {
    const isAuto = read.bool(kind === 'client' ? 'auto-tls' : 'peer-auto-tls');
    const directory = join(dataDir, 'fixtures', kind);
    const pair = { certFile: join(directory, 'cert.pem'), keyFile: join(directory, 'key.pem') };
    const defaultPair = isAuto ? pair : null;
    const files =
      kind === 'client'
        ? readClientTls(read, problems, defaultPair)
        : readTlsFiles(read, 'peer-', problems.errors, defaultPair);
    if (isAuto && files?.certFile !== pair.certFile) {
      problems.warnings.push(`ignoring ${kind} auto TLS since certs given`);
    } else if (isAuto) {
      const urls = read.urls(`listen-${kind}-urls`);
      selfSigned.push({ ...pair, urls, years: read.number('self-signed-cert-validity') });
    }
    return files;
  };
  const clientTls = filesOf('client');
  const peerTls = filesOf('peer');
  checkListeners(read.urls('listen-peer-urls'), peerTls, 'peer', problems);
  if (selfSigned.some(({ years }) => years === 0)) {
    problems.errors.push('selfSignedCertValidity is invalid,it should be greater than 0');
  }
  return {
    clientTls,
    peerTls,
    peerTlsAnyServer: selfSigned.some(({ certFile }) => certFile === peerTls?.certFile),
    peerSkipClientSan: read.bool('peer-skip-client-san-verification'),
    selfSigned,
  };
}

/**
 * Generates the certificates for `--auto-tls` and `--peer-auto-tls`, in the same paths as etcd.
 *
 * Keeps a certificate that has not expired, because clients may have pinned it.
 */
export async function makeSelfSigned(
  certificates: readonly SelfSignedSpec[],
  probe: Probe,
): Promise<void> {
  for (const spec of certificates) {
    if (isValid(spec)) continue;
    const generated = await createCertificate(
      {
        subject: { commonName: '', organization: 'conclave' },
        hosts: [...new Set(spec.urls.flatMap(hostOf))],
        isServer: true,
        isClient: true,
        days: spec.years * 365,
      },
      null,
    );
    mkdirSync(dirname(spec.certFile), { recursive: true, mode: 0o700 });
    writePair(spec, generated);
    const { validTo } = readCertificate(generated.certificate);
    probe.log('warn', 'automatically generate certificates', {
      'cert-file': spec.certFile,
      'certificate-validity-bound-not-after': validTo.toISOString(),
    });
  }
}

function isValid({ certFile, keyFile }: SelfSignedSpec): boolean {
  if (!existsSync(certFile) || !existsSync(keyFile)) return false;
  return readCertificate(readFileSync(certFile, 'utf8')).validTo.getTime() > Date.now();
}

function hostOf(url: string): string[] {
  if (!URL.canParse(url) || url.startsWith('unix')) return ['localhost'];
  return [new URL(url).hostname.replace(/^\[|\]$/g, '')];
}

/**
 * TLS of a member, from its flags: for clients, for peers and gateways, and the certificates that it makes
 * itself where it is told to.
 */
import { join } from 'node:path';
import type { TlsFiles } from '@conclave/base';
import {
  type ConfigProblems,
  checkListeners,
  readClientTls,
  readTlsFiles,
} from '@conclave/process';
import type { NodeFlags } from './flag-table.js';

export interface TlsConfig {
  /** Null: no certificate was given. */
  readonly clientTls: TlsFiles | null;
  readonly peerTls: TlsFiles | null;
  /** Members made their certificates for themselves: any is believed. */
  readonly peerTlsAnyServer: boolean;
  /** Certificates of peers need not be for the address they come from. */
  readonly peerSkipClientSan: boolean;
  /** To be there before anything listens. */
  readonly selfSigned: readonly SelfSigned[];
}

/** A certificate that a member signs for itself, unless it has it from before. */
export interface SelfSigned {
  readonly certFile: string;
  readonly keyFile: string;
  /** Where it listens. */
  readonly urls: readonly string[];
  readonly years: number;
}

export function readTlsConfig(
  read: NodeFlags,
  dataDir: string,
  problems: ConfigProblems,
): TlsConfig {
  const selfSigned: SelfSigned[] = [];
  const filesOf = (kind: 'client' | 'peer'): TlsFiles | null => {
    const isAuto = read.bool(kind === 'client' ? 'auto-tls' : 'peer-auto-tls');
    const place = join(dataDir, 'fixtures', kind);
    const pair = { certFile: join(place, 'cert.pem'), keyFile: join(place, 'key.pem') };
    const own = isAuto ? pair : null;
    const files =
      kind === 'client'
        ? readClientTls(read, problems, own)
        : readTlsFiles(read, 'peer-', problems.errors, own);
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

/** Reads the TLS flags for clients and peers, including those for self-signed certificates. */
import { join } from 'node:path';
import type { SelfSignedSpec, TlsFiles } from '@conclave/base';
import {
  type ConfigProblems,
  checkListeners,
  readClientTls,
  readTlsFiles,
} from '@conclave/process';
import type { NodeFlags } from './flag-table.js';

export interface TlsConfig {
  /** Null if TLS is not configured. */
  readonly clientTls: TlsFiles | null;
  readonly peerTls: TlsFiles | null;
  /** Accept any peer certificate, because the members use self-signed ones. */
  readonly peerTlsAnyServer: boolean;
  /** Do not check that a peer certificate matches the address that the peer connects from. */
  readonly peerSkipClientSan: boolean;
  /** Gateways and automatic joins need not prove that they are servers. */
  readonly isPeerNetworkTrusted: boolean;
  /** The certificates to generate before listening. */
  readonly selfSigned: readonly SelfSignedSpec[];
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
  checkListeners(read, peerTls, 'peer', problems);
  if (selfSigned.some(({ years }) => years === 0)) {
    problems.errors.push('selfSignedCertValidity is invalid,it should be greater than 0');
  }
  return {
    clientTls,
    peerTls,
    peerTlsAnyServer: selfSigned.some(({ certFile }) => certFile === peerTls?.certFile),
    peerSkipClientSan: read.bool('peer-skip-client-san-verification'),
    isPeerNetworkTrusted: read.bool('peer-network-trusted'),
    selfSigned,
  };
}

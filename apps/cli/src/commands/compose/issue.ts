/** Obtains certificates from a directory of `certs init`, which may lack the CA's key. */
import { X509Certificate, createPrivateKey } from 'node:crypto';
import { existsSync } from 'node:fs';
import { type CertificatePair, createCertificate, readCertificate } from '@conclave/certs';
import { readSettingFile } from '@conclave/sockets';
import { type Server, filesOf, readCa, userSpec } from '../certs/certificate-directory.js';
import { requireValidCertificate } from '../certs/install-checks.js';

export const DAYS = 365;

/** Returns a certificate for the hosts of the existing one, and for `address`. */
export async function serverPair(
  pki: string,
  server: Server,
  address: string,
): Promise<CertificatePair> {
  const spec = readCertificate(readSettingFile(filesOf(pki, server).certFile).toString());
  const hosts = [...new Set([...spec.hosts, address])];
  if (holdsCaKey(pki)) {
    return createCertificate({ ...spec, hosts, days: DAYS }, readCa(filesOf(pki, 'ca')));
  }
  if (spec.hosts.includes(address)) return issuedPair(pki, server);
  throw notIssued(`${server}.crt is not valid for ${address}`, `--hosts ${hosts.join()}`);
}

/** `serial` applies only if this host issues the certificate. */
export async function userPair(
  pki: string,
  user: string,
  serial?: string,
): Promise<CertificatePair> {
  const spec = { ...userSpec(user, DAYS), ...(serial !== undefined && { serial }) };
  if (holdsCaKey(pki)) return createCertificate(spec, readCa(filesOf(pki, 'ca')));
  if (existsSync(filesOf(pki, `user-${user}`).keyFile)) return issuedPair(pki, `user-${user}`);
  throw notIssued(`user ${user} has no certificate`, `--users ${user}`);
}

export function holdsCaKey(pki: string): boolean {
  return existsSync(filesOf(pki, 'ca').keyFile);
}

export function issuedPair(pki: string, name: string): CertificatePair {
  requireValidCertificate(pki, name);
  const { certFile, keyFile } = filesOf(pki, name);
  const [certificate, key] = [
    readSettingFile(certFile).toString(),
    readSettingFile(keyFile).toString(),
  ];
  if (new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key)))
    return { certificate, key };
  throw new Error(`${keyFile} does not match ${certFile}; copy both again`);
}

function notIssued(problem: string, flags: string): Error {
  return new Error(
    `${problem}, and this host does not have the CA's key; where the key is, run ` +
      `\`conclavectl certs renew pki ${flags}\`, and copy pki here without ca.key`,
  );
}

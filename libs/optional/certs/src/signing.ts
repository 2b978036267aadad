/** Signing helpers for certificates and revocation lists. */
import { type KeyObject, createPrivateKey, webcrypto } from 'node:crypto';

export type X509 = typeof import('@peculiar/x509', { with: { 'resolution-mode': 'import' } });

export const DAY_MS = 86_400_000;
export const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;

/** Loads the library on demand. A member that is given its certificate files never needs it. */
export async function loadX509(): Promise<X509> {
  await import('reflect-metadata');
  return import('@peculiar/x509');
}

export function signingKey(pem: string): Promise<webcrypto.CryptoKey> {
  const key: KeyObject = createPrivateKey(pem);
  const der = key.export({ format: 'der', type: 'pkcs8' });
  return webcrypto.subtle.importKey('pkcs8', der, ALGORITHM, false, ['sign']);
}

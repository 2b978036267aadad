/** Provides password hashing, token signing and randomness for authentication. */
import {
  type KeyObject,
  type SigningOptions,
  constants,
  createHmac,
  createPrivateKey,
  createPublicKey,
  randomBytes,
  sign,
  timingSafeEqual,
  verify,
} from 'node:crypto';
import type { AuthPorts } from '@conclave/api';
import type { JwtKeys } from '@conclave/auth';
import type { Clock, Probe } from '@conclave/base';
import { checkPemFile, readSettingFile } from '@conclave/sockets';
import type { AuthConfig, JwtConfig, TokenConfig } from '../config/auth-config.js';
import { BcryptPasswords } from './passwords.js';

/** Neither issues nor accepts tokens. Users authenticate with client certificates. */
const NO_KEYS: JwtKeys = { algorithm: 'none', sign: () => null, verify: () => false };

/** Throws if a key file cannot be used. */
export function authPorts(
  { token, bcryptCost }: AuthConfig,
  clock: Clock,
  probe: Probe,
): AuthPorts {
  return {
    passwords: new BcryptPasswords({ cost: bcryptCost }, probe),
    jwt: jwtPorts(token),
    randomBytes: (length) => randomBytes(length),
    wallMs: () => clock.wallMs(),
  };
}

/** Returns null for simple tokens. */
function jwtPorts(token: TokenConfig): AuthPorts['jwt'] {
  switch (token.type) {
    case 'simple':
      return null;
    case 'jwt':
      return { keys: openJwtKeys(token), ttlMs: token.ttlMs };
    case 'none':
      return { keys: NO_KEYS, ttlMs: 0 };
  }
}

const CURVES: Readonly<Record<string, string>> = {
  ES256: 'prime256v1',
  ES384: 'secp384r1',
  ES512: 'secp521r1',
};

/**
 * Loads the keys that sign and verify JWTs (RFC 7518). The files are read once, at start-up.
 *
 * Throws if a key file cannot be used.
 */
export function openJwtKeys({ algorithm, publicKeyFile, privateKeyFile }: JwtConfig): JwtKeys {
  const hash = algorithm === 'EdDSA' ? null : `sha${algorithm.slice(2)}`;
  if (algorithm.startsWith('HS')) return secretKeys(algorithm, hash ?? '', read(privateKeyFile));
  const privateKey =
    privateKeyFile === '' ? null : readKey(privateKeyFile, createPrivateKey, algorithm);
  const publicKey =
    publicKeyFile === '' ? null : readKey(publicKeyFile, createPublicKey, algorithm);
  const verifyKey = privateKey === null ? publicKey : createPublicKey(privateKey);
  if (verifyKey === null) throw new Error('--auth-token: auth: missing key data');
  if (publicKey !== null && !publicKey.equals(verifyKey)) {
    const files = `${publicKeyFile}, ${privateKeyFile}`;
    throw new Error(`--auth-token: auth: public and private keys don't match (${files})`);
  }
  return {
    algorithm,
    sign: (text) =>
      privateKey === null
        ? null
        : sign(hash, text, { key: privateKey, ...signingOptions(algorithm) }),
    verify: (text, signature) => {
      return verify(hash, text, { key: verifyKey, ...signingOptions(algorithm) }, signature);
    },
  };
}

function secretKeys(algorithm: string, hash: string, secret: Buffer): JwtKeys {
  if (secret.length === 0)
    throw new Error('--auth-token: auth: missing key data (the key file is empty)');
  const hmac = (text: Uint8Array): Buffer => createHmac(hash, secret).update(text).digest();
  return {
    algorithm,
    sign: hmac,
    verify: (text, signature) => {
      const privateKey = hmac(text);
      return privateKey.length === signature.length && timingSafeEqual(privateKey, signature);
    },
  };
}

function signingOptions(algorithm: string): SigningOptions {
  if (algorithm.startsWith('ES')) return { dsaEncoding: 'ieee-p1363' };
  if (!algorithm.startsWith('PS')) return {};
  const { RSA_PKCS1_PSS_PADDING: padding, RSA_PSS_SALTLEN_DIGEST: saltLength } = constants;
  return { padding, saltLength };
}

function readKey(file: string, make: (pem: Buffer) => KeyObject, algorithm: string): KeyObject {
  const pem = read(file);
  checkPemFile(`--auth-token: ${file}`, pem, 'key');
  let key: KeyObject;
  try {
    key = make(pem);
  } catch {
    throw new Error(
      `--auth-token: ${file} does not contain a PEM key of the expected kind (public or private)`,
    );
  }
  const { asymmetricKeyType: type, asymmetricKeyDetails: details } = key;
  const curve = CURVES[algorithm];
  const matchesAlgorithm =
    curve === undefined
      ? type === (algorithm === 'EdDSA' ? 'ed25519' : 'rsa')
      : details?.namedCurve === curve;
  if (!matchesAlgorithm)
    throw new Error(`--auth-token: the key in ${file} cannot be used with ${algorithm}`);
  return key;
}

function read(file: string): Buffer {
  try {
    return readSettingFile(file);
  } catch (error) {
    throw new Error(`--auth-token: cannot read ${file}: ${(error as Error).message}`);
  }
}

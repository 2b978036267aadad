/**
 * Signs and verifies JSON Web Tokens (RFC 7519). Any member can verify one, even after a restart.
 *
 * The claims are etcd's: `username`, the auth `revision` at signing, and `exp`. The signature is
 * verified before anything is parsed, and always with the configured algorithm, never the one named
 * in the token. Malformed claims make the token invalid and do not throw.
 */
import {
  NUMBER_MAX,
  decodeBase64Url,
  decodeUtf8,
  encodeBase64Url,
  encodeUtf8,
} from '@conclave/base';

/** The configured signing keys, implemented with `node:crypto` in production. */
export interface JwtKeys {
  /** The JWT algorithm name, such as `RS256`. */
  readonly algorithm: string;
  /** Returns null if only a public key is configured. */
  sign(text: Uint8Array): Uint8Array | null;
  verify(text: Uint8Array, signature: Uint8Array): boolean;
}

export interface JwtClaims {
  readonly username: string;
  readonly revision: number;
  /** Unix time in seconds, or null if the token does not expire. */
  readonly exp: number | null;
}

/** Longer tokens are rejected without being verified. */
const TOKEN_LENGTH_MAX = 8_192;

/** Returns null if the keys cannot sign. */
export function signJwt(keys: JwtKeys, claims: JwtClaims): string | null {
  const header = encodeBase64Url(encodeUtf8(JSON.stringify({ alg: keys.algorithm, typ: 'JWT' })));
  const { exp, revision, username } = claims;
  const payload = exp === null ? { revision, username } : { exp, revision, username };
  const text = `${header}.${encodeBase64Url(encodeUtf8(JSON.stringify(payload)))}`;
  const signature = keys.sign(encodeUtf8(text));
  return signature === null ? null : `${text}.${encodeBase64Url(signature)}`;
}

/** Returns null if the token is invalid, expired or not yet valid. */
export function readJwt(keys: JwtKeys, token: string, nowSeconds: number): JwtClaims | null {
  if (token.length > TOKEN_LENGTH_MAX) return null;
  const [header, body, signed, ...more] = token.split('.');
  if (header === undefined || body === undefined || signed === undefined || more.length > 0) {
    return null;
  }
  const signature = decodeBase64Url(signed);
  if (signature === null || !keys.verify(encodeUtf8(`${header}.${body}`), signature)) return null;
  if (decodeObject(header)?.['alg'] !== keys.algorithm) return null;
  const { username, revision, exp, nbf } = decodeObject(body) ?? {};
  if (typeof username !== 'string' || username === '') return null;
  if (!isCount(revision)) return null;
  if (nbf !== undefined && (!isTime(nbf) || nowSeconds < nbf)) return null;
  if (exp === undefined) return { username, revision, exp: null };
  return isTime(exp) && nowSeconds < exp ? { username, revision, exp } : null;
}

/** Decodes one part of a token. Returns null if it is not a JSON object. */
function decodeObject(part: string): Readonly<Record<string, unknown>> | null {
  const bytes = decodeBase64Url(part);
  if (bytes === null) return null;
  try {
    const value: unknown = JSON.parse(decodeUtf8(bytes));
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return null;
    return value as Record<string, unknown>;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

function isTime(value: unknown): value is number {
  return typeof value === 'number' && Number.isFinite(value);
}

function isCount(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= NUMBER_MAX;
}

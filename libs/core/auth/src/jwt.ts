/**
 * Tokens that carry their user, signed (RFC 7519): any member can judge one, also after a restart.
 *
 * The claims are etcd's: `username`, `revision` of the auth store when it was signed, `exp`. Nothing in a
 * token is looked at before its signature holds, under the one algorithm that the operator chose: what
 * its own header asks for counts for nothing. Claims of another shape make it no token, never an exception.
 */
import { NUMBER_MAX, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { decodeBase64Url, encodeBase64Url } from './base64.js';

/** Keys of the operator; `node:crypto` or a double of it stands behind. */
export interface JwtKeys {
  /** As in the header of a token: `RS256` and the like. */
  readonly algorithm: string;
  /** Null: there is only a public key. */
  sign(text: Uint8Array): Uint8Array | null;
  verify(text: Uint8Array, signature: Uint8Array): boolean;
}

export interface JwtClaims {
  readonly username: string;
  readonly revision: number;
  /** Seconds since 1970; null: it does not end. */
  readonly exp: number | null;
}

/** Longer ones are not looked at. */
const TOKEN_LENGTH_MAX = 8_192;

/** Null: the keys cannot sign. */
export function signJwt(keys: JwtKeys, claims: JwtClaims): string | null {
  const head = encodeBase64Url(encodeUtf8(JSON.stringify({ alg: keys.algorithm, typ: 'JWT' })));
  const { exp, revision, username } = claims;
  const said = exp === null ? { revision, username } : { exp, revision, username };
  const text = `${head}.${encodeBase64Url(encodeUtf8(JSON.stringify(said)))}`;
  const signature = keys.sign(encodeUtf8(text));
  return signature === null ? null : `${text}.${encodeBase64Url(signature)}`;
}

/** Null: it is no token of these keys, or has ended, or does not count yet. */
export function readJwt(keys: JwtKeys, token: string, nowSeconds: number): JwtClaims | null {
  if (token.length > TOKEN_LENGTH_MAX) return null;
  const [head, body, signed, ...more] = token.split('.');
  if (head === undefined || body === undefined || signed === undefined || more.length > 0) {
    return null;
  }
  const signature = decodeBase64Url(signed);
  if (signature === null || !keys.verify(encodeUtf8(`${head}.${body}`), signature)) return null;
  if (objectIn(head)?.['alg'] !== keys.algorithm) return null;
  const { username, revision, exp, nbf } = objectIn(body) ?? {};
  if (typeof username !== 'string' || username === '') return null;
  if (!isCount(revision)) return null;
  if (nbf !== undefined && (!isTime(nbf) || nowSeconds < nbf)) return null;
  if (exp === undefined) return { username, revision, exp: null };
  return isTime(exp) && nowSeconds < exp ? { username, revision, exp } : null;
}

/** The JSON object in one part of a token; null: there is none. */
function objectIn(part: string): Readonly<Record<string, unknown>> | null {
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

/** Reads `--auth-token`, `--auth-token-ttl` and `--bcrypt-cost`. The error messages are etcd's. */
import { type ConfigProblems, parseWaitMs } from '@conclave/process';
import { DEFAULT_FLAGS, type NodeFlags } from './flag-table.js';

export interface AuthConfig {
  readonly token: TokenConfig;
  /** Applies to new hashes. Existing hashes keep their cost. */
  readonly bcryptCost: number;
}

export type TokenConfig =
  | { readonly type: 'simple'; readonly ttlMs: number }
  | JwtConfig
  /** No tokens are issued. Users authenticate with client certificates. */
  | { readonly type: 'none' };

export interface JwtConfig {
  readonly type: 'jwt';
  /** The `alg` header of a token, such as `RS256`. */
  readonly algorithm: string;
  /** Paths of PEM files, or ''. For the HMAC algorithms, the private key file holds the secret. */
  readonly publicKeyFile: string;
  readonly privateKeyFile: string;
  readonly ttlMs: number;
}

const SIMPLE_TTL_S = DEFAULT_FLAGS.number('auth-token-ttl');
const JWT_TTL = '5m';
const BCRYPT_COSTS = [4, 31] as const;
const BCRYPT_COST = DEFAULT_FLAGS.number('bcrypt-cost');
const ALGORITHM = /^((HS|RS|PS|ES)(256|384|512)|EdDSA)$/;
const OPTIONS = new Set(['pub-key', 'priv-key', 'sign-method', 'ttl']);

export function readAuthConfig(read: NodeFlags, problems: ConfigProblems): AuthConfig {
  const cost = read.number('bcrypt-cost');
  const isValidCost = cost >= BCRYPT_COSTS[0] && cost <= BCRYPT_COSTS[1];
  if (cost > BCRYPT_COSTS[1]) {
    problems.errors.push(`--bcrypt-cost must be at most ${BCRYPT_COSTS[1]}, got ${cost}`);
  } else if (!isValidCost) {
    problems.warnings.push(
      `use default bcrypt cost ${BCRYPT_COST} instead of the invalid given cost ${cost}`,
    );
  }
  const ttlSeconds = read.number('auth-token-ttl') || SIMPLE_TTL_S;
  const token = readToken(read.text('auth-token'), ttlSeconds, problems);
  if (token.type === 'jwt' && ttlSeconds !== SIMPLE_TTL_S && ttlSeconds * 1_000 < token.ttlMs) {
    problems.errors.push(
      `--auth-token-ttl does not limit a JWT; set ttl=${ttlSeconds}s in --auth-token, or remove the flag`,
    );
  }
  return { token, bcryptCost: isValidCost ? cost : BCRYPT_COST };
}

function readToken(text: string, ttlSeconds: number, problems: ConfigProblems): TokenConfig {
  const [type, ...parts] = text.split(',');
  if (type === 'jwt') return readJwt(parts, problems);
  if (type === 'simple' && parts.length === 0) {
    return { type, ttlMs: ttlSeconds * 1_000 };
  }
  if (text !== '') {
    const known = 'simple, or jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=5m';
    problems.errors.push(`--auth-token: auth: invalid auth options (expected ${known})`);
  }
  return { type: 'none' };
}

function readJwt(parts: readonly string[], problems: ConfigProblems): JwtConfig {
  const options = new Map<string, string>();
  for (const part of parts) {
    const at = part.indexOf('=');
    const name = part.slice(0, at);
    if (at < 1 || options.has(name)) {
      problems.errors.push(
        `--auth-token: auth: invalid auth options (each must have the form name=value, once)`,
      );
    } else if (!OPTIONS.has(name)) problems.warnings.push(`--auth-token: unknown option ${name}`);
    options.set(name, part.slice(at + 1));
  }
  const algorithm = options.get('sign-method') ?? '';
  if (!ALGORITHM.test(algorithm)) {
    problems.errors.push(
      `--auth-token: auth: invalid auth signature method (sign-method=${algorithm})`,
    );
  }
  const publicKeyFile = options.get('pub-key') ?? '';
  const privateKeyFile = options.get('priv-key') ?? '';
  if (privateKeyFile === '' && (publicKeyFile === '' || algorithm.startsWith('HS'))) {
    problems.errors.push(
      '--auth-token: auth: missing key data (set priv-key=FILE, or pub-key=FILE to only verify tokens)',
    );
  }
  const ttl = options.get('ttl') || JWT_TTL;
  const ttlMs = parseWaitMs(ttl);
  if (ttlMs === null)
    problems.errors.push(`--auth-token: time: invalid duration ${JSON.stringify(ttl)}`);
  return { type: 'jwt', algorithm, publicKeyFile, privateKeyFile, ttlMs: ttlMs ?? 0 };
}

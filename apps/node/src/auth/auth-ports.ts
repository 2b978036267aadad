/** Provides password hashing, token signing and randomness for authentication. */
import { randomBytes } from 'node:crypto';
import type { AuthPorts } from '@conclave/api';
import type { JwtKeys } from '@conclave/auth';
import type { Clock, Probe } from '@conclave/base';
import type { AuthConfig, TokenConfig } from '../config/auth-config.js';
import { openJwtKeys } from './jwt-keys.js';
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

import { FlagReader } from '@conclave/process';
import { type AuthConfig, readAuthConfig } from './auth-config.js';
import { FLAG_TABLE } from './flag-table.js';

function auth(settings: Record<string, string>): AuthConfig & { warnings: readonly string[] } {
  const problems = { errors: [] as string[], warnings: [] as string[] };
  const read = readAuthConfig(
    new FlagReader(FLAG_TABLE.flags, new Map(Object.entries(settings))),
    problems,
  );
  if (problems.errors.length > 0) throw new Error(problems.errors.join('; '));
  return { ...read, warnings: problems.warnings };
}

test('--auth-token selects simple tokens, JWTs or no tokens', () => {
  expect(auth({})).toEqual({
    token: { type: 'simple', ttlMs: 300_000 },
    bcryptCost: 10,
    warnings: [],
  });
  expect(auth({ 'auth-token-ttl': '60' }).token).toEqual({ type: 'simple', ttlMs: 60_000 });
  expect(auth({ 'auth-token': '' }).token).toEqual({ type: 'none' });
  const jwt = 'jwt,pub-key=/p.pem,priv-key=/k.pem,sign-method=RS256,ttl=10m';
  expect(auth({ 'auth-token': jwt }).token).toEqual({
    type: 'jwt',
    algorithm: 'RS256',
    ttlMs: 600_000,
    publicKeyFile: '/p.pem',
    privateKeyFile: '/k.pem',
  });
  expect(auth({ 'auth-token': 'jwt,pub-key=/p,sign-method=EdDSA' }).token).toMatchObject({
    algorithm: 'EdDSA',
    privateKeyFile: '',
    ttlMs: 300_000,
  });
});

test('a bcrypt cost that is too low falls back to the default, and one that is too high is an error', () => {
  expect(auth({ 'bcrypt-cost': '4' })).toMatchObject({ bcryptCost: 4, warnings: [] });
  expect(auth({ 'bcrypt-cost': '3' })).toMatchObject({
    bcryptCost: 10,
    warnings: ['use default bcrypt cost 10 instead of the invalid given cost 3'],
  });
  expect(() => auth({ 'bcrypt-cost': '32' })).toThrow('--bcrypt-cost must be at most 31');
});

test('--auth-token-ttl is an error if a JWT would outlive it', () => {
  const jwt = { 'auth-token': 'jwt,priv-key=k,sign-method=RS256,ttl=10m' };
  expect(() => auth({ ...jwt, 'auth-token-ttl': '60' })).toThrow('set ttl=60s in --auth-token');
  expect(auth({ ...jwt, 'auth-token-ttl': '600' }).token).toMatchObject({ ttlMs: 600_000 });
  expect(auth(jwt).token).toMatchObject({ ttlMs: 600_000 });
});

test.each([
  ['complex', 'auth: invalid auth options'],
  ['jwt,priv-key', 'auth: invalid auth options (each must have the form name=value'],
  ['jwt,priv-key=a,priv-key=b,sign-method=RS256', 'auth: invalid auth options (each must'],
  ['jwt,priv-key=a', 'auth: invalid auth signature method (sign-method=)'],
  ['jwt,priv-key=a,sign-method=none', 'auth: invalid auth signature method (sign-method=none)'],
  ['jwt,sign-method=RS256', 'auth: missing key data'],
  ['jwt,sign-method=HS256,pub-key=a', 'auth: missing key data'],
  ['jwt,priv-key=a,sign-method=RS256,ttl=5', 'time: invalid duration "5"'],
])('rejects --auth-token %s', (value, text) => {
  expect(() => auth({ 'auth-token': value })).toThrow(text);
});

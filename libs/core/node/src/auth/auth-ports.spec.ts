import { type KeyObject, generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readJwt, signJwt } from '@conclave/auth';
import { openJwtKeys } from './auth-ports.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-jwt-'));
afterAll(() => rmSync(directory, { recursive: true }));

interface Pair {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

const RSA = generateKeyPairSync('rsa', { modulusLength: 2048 });
const PAIRS: Readonly<Record<string, Pair>> = {
  RS256: RSA,
  PS384: RSA,
  ES256: generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  ES512: generateKeyPairSync('ec', { namedCurve: 'P-521' }),
  EdDSA: generateKeyPairSync('ed25519'),
};
const CLAIMS = { username: 'ann', revision: 7, exp: 1_000 };

function fileOf(name: string, text: string | Buffer): string {
  const file = join(directory, name);
  writeFileSync(file, text);
  return file;
}

function config(algorithm: string, pair: Pair): Parameters<typeof openJwtKeys>[0] {
  const { publicKey, privateKey } = pair;
  const pub = publicKey.export({ type: 'spki', format: 'pem' });
  const own = privateKey.export({ type: 'pkcs8', format: 'pem' });
  return {
    type: 'jwt',
    algorithm,
    ttlMs: 1,
    publicKeyFile: fileOf('pub', pub),
    privateKeyFile: fileOf('own', own),
  };
}

test.each(Object.entries(PAIRS))(
  '%s signatures are verified with only the public key',
  (name, pair) => {
    const given = config(name, pair);
    const token = signJwt(openJwtKeys(given), CLAIMS) as string;
    const verifier = openJwtKeys({ ...given, privateKeyFile: '' });
    expect(readJwt(verifier, token, 1)).toEqual(CLAIMS);
    expect(signJwt(verifier, CLAIMS)).toBeNull();
    expect(readJwt(verifier, `${token.slice(0, -8)}AAAAAAAA`, 1)).toBeNull();
  },
);

test('HS256 uses the contents of the file as the secret', () => {
  const secret = { type: 'jwt', algorithm: 'HS256', publicKeyFile: '', ttlMs: 1 } as const;
  const keys = openJwtKeys({ ...secret, privateKeyFile: fileOf('secret', 'abc') });
  const token = signJwt(keys, CLAIMS) as string;
  expect(readJwt(keys, token, 1)).toEqual(CLAIMS);
  const others = openJwtKeys({ ...secret, privateKeyFile: fileOf('other', 'abd') });
  expect(readJwt(others, token, 1)).toBeNull();
});

test('verifies the HS256 example from jwt.io', () => {
  const privateKeyFile = fileOf('io', 'your-256-bit-secret');
  const keys = openJwtKeys({
    type: 'jwt',
    algorithm: 'HS256',
    publicKeyFile: '',
    privateKeyFile,
    ttlMs: 1,
  });
  const text =
    'eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.' +
    'eyJzdWIiOiIxMjM0NTY3ODkwIiwibmFtZSI6IkpvaG4gRG9lIiwiaWF0IjoxNTE2MjM5MDIyfQ';
  const signature = Buffer.from('SflKxwRJSMeKKF2QT4fwpMeJf36POk6yJV_adQssw5c', 'base64url');
  expect(keys.verify(Buffer.from(text), signature)).toBe(true);
});

test('names the file that cannot be used', () => {
  const given = config('RS256', RSA);
  const open = (change: Partial<typeof given>) => () => openJwtKeys({ ...given, ...change });
  expect(open({ privateKeyFile: '/none' })).toThrow('--auth-token: cannot read /none');
  expect(open({ publicKeyFile: fileOf('text', 'x') })).toThrow('text does not contain a PEM key');
  expect(open({ algorithm: 'ES256' })).toThrow('own cannot be used with ES256');
  const other = generateKeyPairSync('rsa', { modulusLength: 2048 }).publicKey;
  const publicKeyFile = fileOf('other', other.export({ type: 'spki', format: 'pem' }));
  expect(open({ publicKeyFile })).toThrow("public and private keys don't match");
});

import { createHmac } from 'node:crypto';
import { type JwtKeys, readJwt, signJwt } from './jwt.js';

const KEYS: JwtKeys = {
  algorithm: 'HS256',
  sign: (text) => new Uint8Array(createHmac('sha256', 'secret').update(text).digest()),
  verify: (text, signature) => {
    const own = createHmac('sha256', 'secret').update(text).digest();
    return own.equals(signature);
  },
};

/** Returns a correctly signed token with an arbitrary header and claims. */
function signed(head: unknown, claims: unknown): string {
  const part = (value: unknown): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const text = `${part(head)}.${part(claims)}`;
  return `${text}.${createHmac('sha256', 'secret').update(text).digest('base64url')}`;
}

const HEAD = { alg: 'HS256', typ: 'JWT' };
const CLAIMS = { username: 'ann', revision: 7, exp: 1_000 };

describe('a JWT', () => {
  test('uses the standard encoding', () => {
    const token = signJwt(KEYS, CLAIMS) as string;
    const [head = '', body = '', signature = ''] = token.split('.');
    const read = (part: string): unknown => JSON.parse(Buffer.from(part, 'base64url').toString());
    expect([read(head), read(body)]).toEqual([HEAD, CLAIMS]);
    const own = createHmac('sha256', 'secret').update(`${head}.${body}`).digest('base64url');
    expect(signature).toBe(own);
  });

  test('is valid until it expires', () => {
    const token = signed(HEAD, CLAIMS);
    expect(readJwt(KEYS, token, 999)).toEqual(CLAIMS);
    expect(readJwt(KEYS, token, 1_000)).toBeNull();
  });

  test('may omit exp and may set nbf', () => {
    const token = signed(HEAD, { username: 'ann', revision: 7, nbf: 10 });
    expect(readJwt(KEYS, token, 9)).toBeNull();
    expect(readJwt(KEYS, token, 10)).toEqual({ username: 'ann', revision: 7, exp: null });
  });

  test.each([
    ['without username', { revision: 7, exp: 1_000 }],
    ['without revision', { username: 'ann', exp: 1_000 }],
    ['with a numeric username', { ...CLAIMS, username: 1 }],
    ['with an empty name', { ...CLAIMS, username: '' }],
    ['with a string revision', { ...CLAIMS, revision: '7' }],
    ['with a revision below 0', { ...CLAIMS, revision: -1 }],
    ['with a fractional revision', { ...CLAIMS, revision: 1.5 }],
    ['with a string exp', { ...CLAIMS, exp: 'never' }],
    ['with a revision that is not exact', { ...CLAIMS, revision: 2 ** 53 }],
    ['with a numeric string as exp', { ...CLAIMS, exp: '2000' }],
    ['with a string nbf', { ...CLAIMS, nbf: 'now' }],
    ['with a list of claims', [CLAIMS]],
    ['with null claims', null],
  ])('is rejected if it is correctly signed %s', (_what, claims) => {
    expect(readJwt(KEYS, signed(HEAD, claims), 0)).toBeNull();
  });

  test('is verified with the configured algorithm, not the one in its header', () => {
    expect(readJwt(KEYS, signed({ alg: 'none' }, CLAIMS), 0)).toBeNull();
    const [head, body] = signed(HEAD, CLAIMS).split('.');
    expect(readJwt(KEYS, `${head}.${body}.`, 0)).toBeNull();
  });

  test.each(['', '.', '..', 'a.b', 'a.b.c.d', 'abcdefghijklmnop.12', `${'a'.repeat(9_000)}.b.c`])(
    'is rejected if it is malformed: %.20s',
    (token) => expect(readJwt(KEYS, token, 0)).toBeNull(),
  );

  test.each([0, Number.MAX_SAFE_INTEGER])('keeps revision %d and a missing exp', (revision) => {
    const claims = { username: 'ann', revision, exp: null };
    expect(readJwt(KEYS, signJwt(KEYS, claims) as string, 0)).toEqual(claims);
  });

  test('is rejected with a further part or a signature that is not base64url', () => {
    const token = signed(HEAD, CLAIMS);
    expect([readJwt(KEYS, `${token}.`, 0), readJwt(KEYS, `${token}*`, 0)]).toEqual([null, null]);
  });

  test.each(['*', Buffer.from('{').toString('base64url')])(
    'is rejected if the correctly signed header %j cannot be decoded',
    (head) => {
      const token = signed(HEAD, CLAIMS).replace(/^[^.]*/, head);
      expect(readJwt({ ...KEYS, verify: () => true }, token, 0)).toBeNull();
    },
  );

  test('is rejected if exp is too large for a number', () => {
    const body = Buffer.from('{"username":"ann","revision":7,"exp":1e999}').toString('base64url');
    const token = signed(HEAD, CLAIMS).replace(/\..*\./, `.${body}.`);
    expect(readJwt({ ...KEYS, verify: () => true }, token, 0)).toBeNull();
  });

  test('is not verified if it is longer than 8,192 characters', () => {
    const verify = jest.fn(() => false);
    for (const length of [8_192, 8_193]) readJwt({ ...KEYS, verify }, '..'.padStart(length), 0);
    expect(verify).toHaveBeenCalledTimes(1);
  });

  test('is rejected if it was signed with another key', () => {
    const token = signed(HEAD, CLAIMS);
    const others: JwtKeys = { ...KEYS, verify: () => false };
    expect(readJwt(others, token, 0)).toBeNull();
  });

  test('cannot be signed with only a public key', () => {
    expect(signJwt({ ...KEYS, sign: () => null }, CLAIMS)).toBeNull();
  });
});

import { Random, encodeUtf8 } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { formatDeclaration, parseDeclaration } from './declaration-file.js';
import { prefixRange } from './declaration.js';
import { awkwardBytes } from './testing/generated-case.js';

const FILES: Readonly<Record<string, string>> = { secret: '\ufeffpass word\r\n', empty: '\n' };

function parse(text: string): ReturnType<typeof parseDeclaration> {
  return parseDeclaration(encodeUtf8(text), (name) => {
    if (FILES[name] === undefined)
      throw Object.assign(new Error(`ENOENT: no such file or directory, open '${name}'`), {
        code: 'ENOENT',
      });
    return encodeUtf8(FILES[name]);
  });
}

test.each([
  'roles: { a: { permissions: [{ access: read, prefix: app/_ }] } }',
  'roles: { a: { permissions: [{ access: read, key: "a_# b" }] } }',
  'roles: { a: { permissions: [{ access: read, key: a, rangeEnd: b_ }] } }',
  'roles: { a_: }',
  'users: { _ann: }',
  'users: { ann: { roles: [a_] } }',
  'quotas: { a/_: }',
  'keys: { a_: b }',
])('%s is refused with an invisible character, and accepted as printed', (text) => {
  expect(parse(text.replace('_', '\u200b'))).toEqual([expect.stringContaining('U+200B')]);
  const [problem] = parse(text.replace('_', '\u00a0')) as string[];
  expect(problem).toContain('U+00A0');
  const binary = /!!binary .*/.exec(problem!)![0];
  expect(parse(text.replace(/"a_# b"|[\w/]*_\w*/, binary))).not.toBeInstanceOf(Array);
});

test('values, ordinary spaces and the keys of an export are not checked', () => {
  expect(parse('keys: { a b: 10\u00a0km }')).toEqual({ keys: new Map([['a b', '10\xc2\xa0km']]) });
  expect(parse('# Passwords cannot be exported.\nkeys: { "\u00a0": a }')).toEqual({
    keys: new Map([['\xc2\xa0', 'a']]),
  });
});

test('values keep their text, and root always has its role', () => {
  const text =
    '\ufeffusers:\r\n  root: { passwordFile: secret }\r\n  ann:\r\nkeys: { a: 1.10, b: no, 007: "", __proto__: 0x1f }';
  expect(parse(text)).toEqual({
    users: new Map([
      ['root', { roles: ['root'], password: 'pass word' }],
      ['ann', { roles: [] }],
    ]),
    keys: new Map([
      ['a', '1.10'],
      ['b', 'no'],
      ['007', ''],
      ['__proto__', '0x1f'],
    ]),
  });
});

test('JSON is read too', () => {
  expect(parse('{"authentication": true, "quotas": {"a/": {"bytes": "1KiB", "keys": 5}}}')).toEqual(
    {
      authentication: true,
      quotas: new Map([['a/', { bytes: 1024, keys: 5 }]]),
    },
  );
});

test('all errors are reported at once, each with its path', () => {
  const text = `
    authentication: yes
    user: {}
    roles:
      a: { permissions: [{ prefix: a, key: b, access: read }, { key: b, rangeEnd: a, access: all }] }
    users:
      ann: { password: visible, roles: app }
      bob: { passwordFile: missing }
      cat: { passwordFile: empty }
    quotas: { a/: { bytes: lots, keys: 0 } }
    keys: { a: { b: c } }`;
  expect(parse(text)).toEqual([
    'unknown field "user"; did you mean users?',
    'authentication: must be one of true, false, got "yes"',
    'roles.a.permissions[0]: set either prefix, or key and optionally rangeEnd',
    'roles.a.permissions[1].access: must be one of read, write, readwrite, got "all"',
    'roles.a.permissions[1]: rangeEnd must be greater than key',
    expect.stringMatching(/^users\.ann: unknown field "password"; .*passwordFile/),
    'users.ann.roles: must be a list',
    'users.bob.passwordFile: ENOENT: no such file or directory; the value must be the path of a readable file',
    'users.cat.passwordFile: the password in empty must have 1 to 72 bytes, got 0',
    'quotas.a/.bytes: must be a size such as 512MiB, got "lots"',
    'quotas.a/.keys: must be a positive integer, got "0"',
    'keys.a: must be text; put quotes around it',
  ]);
});

test.each([
  '',
  '# nothing',
  'keys: {a: 1, a: 2}',
  'keys: {}\n---\nusers: {}',
  '[1]',
  'keys:\n\ta: b',
])('%j is not a declaration', (text) => expect(parse(text)).toEqual([expect.any(String)]));

test.each(['prefix:', 'prefix: # app/'])('%j does not grant access to all keys', (line) => {
  const text = `roles:\n  a:\n    permissions:\n      - access: read\n        ${line}\n`;
  expect(parse(text)).toEqual([expect.stringContaining('permissions[0].prefix: has no value')]);
});

test('a section without a value counts as missing, so that --prune leaves it alone', () => {
  expect(parse('users:\nroles: {}\n')).toMatchObject({
    users: undefined,
    roles: new Map(),
  });
});

test.each(['null', '~', 'NULL'])('%s is not read as text', (word) => {
  const role = (fields: string) =>
    parse(`roles: { a: { permissions: [{ access: read, ${fields} }] } }`);
  expect(role(`key: K, rangeEnd: ${word}`)).toEqual(role('key: K'));
  expect(role(`key: K, rangeEnd: "${word}"`)).toEqual({
    roles: new Map([['a', [{ key: 'K', rangeEnd: word, access: 'read' }]]]),
  });
  for (const field of ['prefix', 'key'])
    expect(role(`${field}: ${word}`)).toEqual([expect.stringContaining('set either')]);
  for (const text of [
    `keys: { a: ${word} }`,
    `users: { a: { roles: [${word}] } }`,
    `authentication: ${word}`,
  ])
    expect(parse(text)).toEqual([expect.any(String)]);
});

test('anchors may be used often, and a mapping overrides the fields that it merges', () => {
  const users = (one: string) =>
    `users: { ${Array.from({ length: 200 }, (_, i) => `u${i}: ${one}`).join()} }`;
  const anchors = 'x-a: &a { roles: [a], passwordFile: secret }\nx-b: &b { passwordFile: empty }\n';
  expect(parse(anchors + users('{ roles: [own], <<: [*a, *b] }'))).toEqual(
    parse(users('{ roles: [own], passwordFile: secret }')),
  );
});

test.each([
  ['levels of nesting', `keys: ${'['.repeat(100_000)}`],
  ['must come before', 'keys: &a { a: *a }'],
  [
    'expand to too much',
    `x-0: &0 x${Array.from({ length: 40 }, (_, i) => `\nx-${i + 1}: &${i + 1} [*${i}, *${i}]`).join('')}`,
  ],
  ['exceeds 16 MiB', '#'.repeat(2 ** 24 + 1)],
  ['too many entries', '\n'.repeat(600_001)],
])('a file is refused with "%s"', (problem, text) =>
  expect(parse(text)).toEqual([expect.stringContaining(problem)]),
);

test(`SEED=${testSeed(process.env)}: any key and value survive an export`, () => {
  const random = new Random(testSeed(process.env));
  const keys = new Map(
    Array.from({ length: 1_500 }, () => [awkwardBytes(random) || 'k', awkwardBytes(random)]),
  );
  const read = parse(
    formatDeclaration({
      authentication: false,
      roles: new Map(),
      users: new Map(),
      quotas: new Map(),
      keys,
    }),
  );
  expect(Array.isArray(read) ? read : [...read.keys!]).toEqual([...keys]);
});

test('an exported state is read as the same state', () => {
  const permissions = [
    { ...prefixRange(''), access: 'read' },
    { ...prefixRange('a\xff'), access: 'write' },
    { key: 'k\xc2\xa0', rangeEnd: '', access: 'readwrite' },
    { key: 'k', rangeEnd: '\0', access: 'read' },
  ] as const;
  const values = ['', 'null', '~', ' a\n\nb\n\n', '\xff\0', '\xc3\xa9', '\r\n', '\0\x1b', '<<'];
  const state: Parameters<typeof formatDeclaration>[0] = {
    authentication: true,
    roles: new Map([
      ['true', permissions],
      ['\u00a0', permissions],
    ]),
    users: new Map([
      ['é', { roles: ['true'] }],
      ['\u200b', { roles: ['\u00a0'] }],
    ]),
    quotas: new Map([
      ['a/', { bytes: 5, priority: 'low' }],
      ['\xfe', {}],
    ]),
    keys: new Map(values.map((value, i) => [i === 0 ? 'empty' : value, value])),
  };
  expect(parse(formatDeclaration(state))).toEqual(state);
});

test.each([
  'password:hunter2',
  'hunter2',
  'passwordFile: hunter2',
  'password: *hunter2',
  'password: !hunter2 x',
  'password: "\\Uhunter2"',
])('the error for a user with %j omits the password', (field) =>
  expect(parse(`users: { ann: { ${field} } }`)).toEqual([expect.not.stringContaining('hunter2')]),
);

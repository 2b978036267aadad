import { Random, encodeUtf8 } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { formatDeclaration, parseDeclaration } from './declaration-file.js';
import { prefixRange } from './declaration.js';
import { awkwardBytes } from './testing/generated-case.js';

const FILES: Readonly<Record<string, string>> = { secret: '\ufeffpass word\r\n', empty: '\n' };

function parse(text: string): ReturnType<typeof parseDeclaration> {
  return parseDeclaration(encodeUtf8(text), (name) => {
    if (FILES[name] === undefined)
      throw new Error(`ENOENT: no such file or directory, open '${name}'`);
    return encodeUtf8(FILES[name]);
  });
}

test('a non-breaking space that breaks the syntax is named', () => {
  expect(parse('keys:\n  a: 1\n  b:\u00a02\n  c: 3\n')).toEqual([
    expect.stringContaining('line 3, column 5 has a non-breaking space'),
  ]);
});

test.each([
  { text: 'authentication:\u00a0true', at: 'line 1, column 16' },
  { text: 'authentication: true\u00a0', at: 'line 1, column 21' },
  { text: 'keys:\n\u00a0\u00a0a: b', at: 'line 2, column 1' },
  { text: 'keys:\n  a:\u00a0b', at: 'line 2, column 5' },
])('an invalid field names a non-breaking space that causes it ($at)', ({ text, at }) => {
  expect(parse(text)).toContainEqual(expect.stringContaining(`${at} has a non-breaking space`));
});

test('a non-breaking space causes no warning in quotes or between words', () => {
  expect(parse('keys:\n  a: "\u00a0"\n  b: 10\u00a0km\n')).toEqual({
    keys: new Map([
      ['a', '\xc2\xa0'],
      ['b', '10\xc2\xa0km'],
    ]),
  });
});

test('a file has at most 10 warnings', () => {
  const lines = Array.from({ length: 11 }, (_, i) => `  k${i}: v\u00a0\n`);
  expect(parse(`keys:\n${lines.join('')}`)).toHaveProperty('warnings.length', 10);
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
    'users.bob.passwordFile: cannot open missing: no such file or directory; check the path',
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
    { key: 'k', rangeEnd: '', access: 'readwrite' },
    { key: 'k', rangeEnd: '\0', access: 'read' },
  ] as const;
  const values = ['', 'null', '~', ' a\n\nb\n\n', '\xff\0', '\xc3\xa9', '\r\n', '\0\x1b', '<<'];
  const state: Parameters<typeof formatDeclaration>[0] = {
    authentication: true,
    roles: new Map([['true', permissions]]),
    users: new Map([['é', { roles: ['true'] }]]),
    quotas: new Map([
      ['a/', { bytes: 5, priority: 'low' }],
      ['\xfe', {}],
    ]),
    keys: new Map(values.map((value, i) => [i === 0 ? 'empty' : value, value])),
  };
  expect(parse(formatDeclaration(state))).toEqual(state);
});

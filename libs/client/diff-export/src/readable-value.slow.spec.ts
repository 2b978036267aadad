import { Random, concatBytes, encodeUtf8, escapeText } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { parse } from 'yaml';
import { readableDiff, readableValue } from './readable-value.js';

const SEED = testSeed(process.env);
const HIDE = { showSecrets: false };
const SHOW = { showSecrets: true };

type Content = string | Uint8Array;

function varint(value: bigint): Uint8Array {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, value);
  for (; rest > 127n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return Uint8Array.from([...bytes, Number(rest)]);
}

function int(number: number, value: number | bigint): Uint8Array {
  return concatBytes([varint(BigInt(number * 8)), varint(BigInt(value))]);
}

function field(number: number, ...parts: Content[]): Uint8Array {
  const bytes = concatBytes(parts.map((one) => (typeof one === 'string' ? encodeUtf8(one) : one)));
  return concatBytes([varint(BigInt(number * 8 + 2)), varint(BigInt(bytes.length)), bytes]);
}

function entry(number: number, key: string, ...value: Content[]): Uint8Array {
  return field(number, field(1, key), field(2, ...value));
}

function stored(apiVersion: string, kind: string, ...fields: Uint8Array[]): Uint8Array {
  const type = field(1, field(1, apiVersion), field(2, kind));
  return concatBytes([encodeUtf8('k8s\0'), type, field(2, ...fields)]);
}

function json(object: object): Uint8Array {
  return encodeUtf8(`${JSON.stringify(object)}\n`);
}

function changedLines(diff: readonly string[]): string[] {
  return diff.filter((line) => /^[-+(]/.test(line));
}

function pod(image: string, manager = 'kubectl'): Uint8Array {
  const metadata = [field(1, 'web'), field(2, ''), int(7, 0), field(8, int(1, 1_700_000_000))];
  const managed = field(17, field(1, manager), field(7, field(1, '{"f:spec":{".":{}}}')));
  const probe = field(10, field(1, field(2, field(2, int(1, 1), field(3, 'http')))));
  const limits = field(8, entry(1, 'cpu', field(1, '100m')));
  const container = field(2, field(1, 'app'), field(2, image), limits, probe);
  const volume = field(1, field(1, 'tmp'), field(2, field(2)));
  const condition = field(2, field(1, 'Ready'), field(2, 'True'), field(3));
  const spec = field(2, volume, container, int(4, 0), int(11, 0), int(25, -5));
  return stored('v1', 'Pod', field(1, ...metadata, managed), spec, field(3, condition));
}

const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

function protobufSecret(password: string): Uint8Array {
  const applied = entry(12, LAST_APPLIED, JSON.stringify({ stringData: { password } }));
  const metadata = field(1, field(1, 'db'), applied, entry(12, 'owner', 'ann'));
  const data = [entry(2, 'password', password), entry(2, 'user', 'admin')];
  return stored('v1', 'Secret', metadata, ...data, field(3, 'Opaque'));
}

function jsonSecret(password: string): Uint8Array {
  const annotations = {
    [LAST_APPLIED]: JSON.stringify({ stringData: { password } }),
    owner: 'ann',
  };
  const data = { password: btoa(password), user: btoa('admin') };
  const metadata = { name: 'db', annotations };
  return json({ kind: 'Secret', apiVersion: 'v1', metadata, data, type: 'Opaque' });
}

test('shows a protobuf object as kubectl does', async () => {
  expect(await readableValue(pod('web:1'), HIDE)).toBe(`apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: "2023-11-14T22:13:20Z"
  managedFields:
  - fieldsV1:
      f:spec:
        ".": {}
    manager: kubectl
  name: web
spec:
  containers:
  - image: web:1
    livenessProbe:
      httpGet:
        port: http
    name: app
    resources:
      limits:
        cpu: 100m
  priority: -5
  terminationGracePeriodSeconds: 0
  volumes:
  - emptyDir: {}
    name: tmp
status:
  conditions:
  - lastProbeTime: null
    status: "True"
    type: Ready
`);
});

test('preserves all digits of an integer in a custom resource', async () => {
  const text = '{"apiVersion":"a.io/v1","kind":"A","metadata":{},"id":9007199254740993}';
  expect(await readableValue(encodeUtf8(text), HIDE)).toContain('id: 9007199254740993\n');
});

test.each(['', 'text', '{"apiVersion":"v1"}', '{"apiVersion"', 'k8s:enc'])(
  'does not treat %j as an object',
  async (text) => expect(await readableValue(encodeUtf8(text), HIDE)).toBeNull(),
);

test('shows unknown kinds and fields by number', async () => {
  const rest = [field(2, int(1, 7), field(2, 'a'), field(2, 'b')), field(3, Uint8Array.of(255))];
  const value = stored('new.io/v1', 'Widget', field(1, field(1, 'w'), int(99, 1)), ...rest);
  expect(parse((await readableValue(value, HIDE)) ?? '')).toEqual({
    apiVersion: 'new.io/v1',
    kind: 'Widget',
    metadata: { name: 'w', unknownField99: 1 },
    unknownField2: { unknownField1: 7, unknownField2: ['a', 'b'] },
    unknownField3: '/w==',
  });
});

test('a diff shows managed fields only if nothing else changed', async () => {
  expect(changedLines(await readableDiff(pod('web:1'), pod('web:2', 'helm'), HIDE))).toEqual([
    '-  - image: web:1',
    '+  - image: web:2',
  ]);
  expect(changedLines(await readableDiff(pod('web:1'), pod('web:1', 'helm'), HIDE))).toEqual([
    '-    manager: kubectl',
    '+    manager: helm',
  ]);
  expect(await readableDiff(pod('web:1'), null, HIDE)).toContain('-kind: Pod');
});

test('labels encrypted values', async () => {
  const value = (text: string): Uint8Array => encodeUtf8(`k8s:enc:kms:v2:vault:${text}`);
  const label = 'Encrypted by the Kubernetes API server (kms, vault)';
  expect(await readableValue(value('a'), SHOW)).toBe(`# ${label}, 22 bytes\n`);
  expect(await readableDiff(value('a'), value('bb'), SHOW)).toEqual([
    `(${label}, 22 bytes -> ${label}, 23 bytes)`,
  ]);
});

describe.each([
  ['protobuf', protobufSecret],
  ['JSON', jsonSecret],
])('a Secret in %s', (_encoding, secret) => {
  const [before, after] = [secret('hunter1'), secret('hunter2')];

  test('shows its values only on request', async () => {
    expect(parse((await readableValue(before, HIDE)) ?? '')).toMatchObject({
      data: { password: '(hidden)', user: '(hidden)' },
      metadata: { annotations: { [LAST_APPLIED]: '(hidden)', owner: 'ann' } },
      type: 'Opaque',
    });
    expect(await readableValue(before, SHOW)).toContain(`password: ${btoa('hunter1')}`);
    expect(await readableDiff(before, after, SHOW)).toContain(`+  password: ${btoa('hunter2')}`);
  });

  test('has a diff that names the changed values', async () => {
    expect(changedLines(await readableDiff(before, after, HIDE))).toEqual([
      '-  password: (hidden)',
      '+  password: (hidden, changed)',
      `-    ${LAST_APPLIED}: (hidden)`,
      `+    ${LAST_APPLIED}: (hidden, changed)`,
    ]);
  });

  test('reveals nothing if it is truncated, deleted or overwritten', async () => {
    const others = [null, encodeUtf8('text'), pod('web:1')];
    const shown: unknown[] = [];
    for (const other of others) shown.push(await readableDiff(before, other, HIDE));
    for (let length = 0; length < after.length; length++) {
      const part = after.subarray(0, length);
      shown.push(await readableValue(part, HIDE), await readableDiff(before, part, HIDE));
    }
    expect(shown.join()).not.toMatch(/hunter|aHVudGVy/);
  });
});

test('hides the unknown fields of a Secret', async () => {
  const value = stored('v1', 'Secret', field(99, 'hunter1'));
  expect(await readableValue(value, HIDE)).toContain('unknownField99: (hidden)');
});

test('bounds the depth of nested input', async () => {
  const nested = '['.repeat(50_000) + ']'.repeat(50_000);
  const revision = stored('apps/v1', 'ControllerRevision', field(2, field(1, nested)));
  expect(await readableValue(revision, HIDE)).toMatch(/^# ControllerRevision .* too deeply nested/);

  const custom = encodeUtf8(`{"apiVersion":"a.io/v1","kind":"A","metadata":{},"a":${nested}}`);
  expect(await readableValue(custom, HIDE)).toBeNull();
  expect(await readableDiff(null, custom, HIDE)).toHaveLength(1);

  let unknown = int(1, 1);
  for (let depth = 0; depth < 2_000; depth++) unknown = field(2, unknown);
  const text = await readableValue(stored('new.io/v1', 'Widget', unknown), HIDE);
  expect(text?.split('\n').length).toBeLessThan(50);
});

test.each([
  ['lines', 'a\n'.repeat(100_000)],
  ['empty lists', Array.from({ length: 100_000 }, () => [])],
])('bounds the indentation of deeply nested %s', async (_name, content) => {
  let spec: unknown = content;
  for (let depth = 0; depth < 100; depth++) spec = { spec };
  const value = json({ apiVersion: 'a.io/v1', kind: 'A', metadata: {}, spec });
  expect(await readableValue(value, HIDE)).toMatch(/^# .* too large to show\n$/);
});

test('quotes the strings that YAML 1.1 parsers would misread', async () => {
  const spec = ['no', 'on', 'y', '1_000', '12:30', '0b1', '0o7', '2024-01-02', '=', 'a\tb'];
  const text = await readableValue(
    json({ apiVersion: 'a.io/v1', kind: 'A', metadata: {}, spec }),
    HIDE,
  );
  expect(text).toContain(spec.map((item) => `- ${JSON.stringify(item)}\n`).join(''));
});

test(`never rejects a damaged object (SEED=${SEED})`, async () => {
  const random = new Random(SEED);
  for (let round = 0; round < 100; round++) {
    const value = pod('web:1');
    value[random.below(value.length)] = random.below(256);
    const lines = await readableDiff(pod('web:2'), value, HIDE);
    expect(lines.map(escapeText)).toEqual(lines);
  }
});

test(`writes YAML that parses to the same strings and cannot control a terminal (SEED=${SEED})`, async () => {
  const random = new Random(SEED);
  const parts = [
    ...'\n\n\n  \t\r-?:#"\'\\|>[]{},&*!%@`~._+01eaé😀\x1b\x9b\u202e',
    'null',
    'True',
    '0x',
    '---',
    '\ud800',
  ];
  const text = (): string =>
    Array.from({ length: random.below(6) }, () => parts[random.below(parts.length)]).join('');
  for (let round = 0; round < 100; round++) {
    const spec = {
      [text()]: [text(), [text()], { [text()]: text() }],
      ['k'.repeat(round * 12)]: text(),
    };
    const object = { apiVersion: 'a.io/v1', kind: 'A', metadata: {}, spec };
    const yaml = (await readableValue(json(object), HIDE)) ?? '';
    expect(parse(yaml)).toEqual(object);
    expect(yaml.split('\n').map(escapeText).join('\n')).toBe(yaml);
  }
});

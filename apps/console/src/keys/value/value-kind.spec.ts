import { concatBytes, encodeUtf8 } from '@conclave/base';
import { kubernetesValue } from '@conclave/diff-export';
import { detectValueKind, hexDump, rawMessageText } from './value-kind.js';

/** Encodes a length-delimited protobuf field. */
function field(number: number, content: Uint8Array | string): Uint8Array {
  const bytes = typeof content === 'string' ? encodeUtf8(content) : content;
  return concatBytes([Uint8Array.of(number * 8 + 2, bytes.length), bytes]);
}

const POD = field(1, concatBytes([field(1, 'web'), Uint8Array.of(16, 150, 1)]));
const OBJECT = concatBytes([
  encodeUtf8('k8s\0'),
  field(1, concatBytes([field(1, 'apps/v1'), field(2, 'Deployment')])),
  field(2, POD),
]);

test.each([
  ['{"a":1}', 'json'],
  ['[1, 2]\n', 'json'],
  ['{broken', 'text'],
  ['on', 'text'],
  ['note: this is a sentence', 'text'],
  ['a: 1\nb:\n  - x\n', 'yaml'],
  ['# what it is\n---\nname: web\n', 'yaml'],
  ['Dear Ann:\nhow are you?', 'text'],
  ['-----BEGIN CERTIFICATE-----\n', 'certificate'],
  ['<b>bold</b>', 'text'],
  ['', 'text'],
])('detects %j as %s', (text, kind) => {
  expect(detectValueKind(encodeUtf8(text))).toBe(kind);
});

test('detects protobuf only if the entire value parses', () => {
  expect(detectValueKind(Uint8Array.of(0, 255, 1))).toBe('hex');
  expect(detectValueKind(OBJECT)).toBe('protobuf');
  expect(detectValueKind(concatBytes([POD, Uint8Array.of(8, 200, 1)]))).toBe('protobuf');
  expect(detectValueKind(concatBytes([POD, Uint8Array.of(255)]))).toBe('hex');
});

test('parses the kind and payload of a Kubernetes object', () => {
  expect(kubernetesValue(OBJECT)).toEqual({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    raw: POD,
    contentType: '',
  });
  expect(kubernetesValue(OBJECT.subarray(0, OBJECT.length - 1))).toBeNull();
  expect(kubernetesValue(POD)).toBeNull();
});

test('formats a message without a schema by field number', () => {
  expect(rawMessageText(POD)).toBe('1 {\n  1: "web"\n  2: 150\n}\n');
  expect(rawMessageText(Uint8Array.of(13, 1, 0, 0, 0))).toBe('1: 0x00000001\n');
  expect(rawMessageText(Uint8Array.of(13, 1))).toBeNull();
});

test('formats a hex dump with an ASCII column', () => {
  const bytes = concatBytes([encodeUtf8('<b>\n\x1b and more text'), Uint8Array.of(255)]);
  expect(hexDump(bytes)).toBe(
    [
      '0000  3c 62 3e 0a 1b 20 61 6e  64 20 6d 6f 72 65 20 74  <b>·· and more t',
      `0010  65 78 74 ff ${' '.repeat(37)} ext·`,
    ].join('\n'),
  );
  expect(hexDump(new Uint8Array())).toBe('');
});

/** The expectations are etcdctl's behavior, which `etcdctl-keys.spec.ts` compares directly. */
import { toByteString } from '@conclave/base';
import { CompareResult, CompareTarget } from '@conclave/wire';
import { CapturedOutput } from '../../testing/cli.js';
import { splitWords, unquote } from './split-input-line.js';
import * as txn from './txn.js';

const call = { program: 'etcdctl', err: new CapturedOutput() } as const;
const readCompare = (line: string) => txn.readCompare(line, call);
const readOperation = (line: string) => txn.readOperation(line, call);

test('parses the key, target, operator and operand of a comparison', () => {
  const mod = readCompare('mod("a\\x00b") > "7"');
  expect(mod).toMatchObject({ target: CompareTarget.MOD, result: CompareResult.GREATER });
  expect(mod.targetUnion).toEqual({ $case: 'modRevision', modRevision: 7 });
  expect(toByteString(mod.key)).toBe('a\0b');
  const lease = readCompare('lease( `k`) != "ff" # a comment');
  expect(lease.targetUnion).toEqual({ $case: 'lease', lease: 255n });
  expect(readCompare('val("k") = "x y"').target).toBe(CompareTarget.VALUE);
});

test.each([
  ['x', 'malformed comparison: x'],
  ['mod("a" > "0"', 'malformed comparison: mod("a" > "0"; got mod("a")  ""'],
  ['mod("a") > 0', 'malformed comparison: mod("a") > 0; got mod("a") > ""'],
  ['mod("a")> "0"', 'malformed comparison: mod("a")> "0"; got mod("a")  ""'],
  ['foo("a") > "0"', 'malformed comparison: foo("a") > "0" (unknown target foo)'],
  ['ver("a") > "x"', 'invalid txn compare request: ver("a") > "x"'],
  ['ver("a") >= "1"', 'malformed comparison: ver("a") >= "1" (unknown operator >='],
])('rejects the comparison %s with exit code 3', (line, text) => {
  expect(() => readCompare(line)).toThrow(text);
  expect(() => readCompare(line)).toThrow(expect.objectContaining({ exitCode: 3 }));
});

test('parses a request with its flags', () => {
  const put = readOperation('put "a b" \'c"d\' --lease 10 --prev-kv').request;
  if (put?.$case !== 'requestPut') throw new Error('a put');
  expect(put.requestPut).toMatchObject({ lease: 16n, prevKv: true });
  expect([put.requestPut.key, put.requestPut.value].map((one) => toByteString(one))).toEqual([
    'a b',
    'c"d',
  ]);
  const get = readOperation('get --prefix "" --limit 3').request;
  expect(get).toMatchObject({ $case: 'requestRange', requestRange: { limit: 3 } });
  expect(readOperation('d a z').request?.$case).toBe('requestDeleteRange');
});

test.each([
  ['put', 'invalid txn compare request: put', 3],
  ['foo a b', 'invalid txn request: foo a b', 3],
  ['get a --bogus', 'invalid txn request: get a --bogus', 3],
  ['put a', 'put command needs 1 argument and input from stdin or 2 arguments', 128],
  ['get a --order up', 'bad sort order up', 4],
])('rejects the request %s', (line, message, exitCode) => {
  expect(() => readOperation(line)).toThrow(expect.objectContaining({ message, exitCode }));
});

test('keeps quoted text together and decodes Go escape sequences', () => {
  expect(splitWords('a  "b \\"c\\"" \'d \\\' e"f')).toEqual(['a', 'b "c"', 'd \\', 'e"f']);
  expect(unquote('"\\u00e4\\101\\x00\\t"')).toBe('\xc3\xa4A\0\t');
  expect(unquote('"\\\'"')).toBeNull();
  expect(unquote('"\\ud800"')).toBeNull();
});

import { decodeUtf8, encodeUtf8, toHex } from '@conclave/base';
import { readImportFile, validateImportFile } from './import-file.js';

async function* chunksOf(file: Uint8Array | string, size = 1024): AsyncGenerator<Uint8Array> {
  const bytes = typeof file === 'string' ? encodeUtf8(file) : file;
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

/** Returns each entry as `key=value`, with the value in hex if `hex` is set. */
async function read(file: Uint8Array | string, size?: number, hex = false): Promise<string[]> {
  const entries: string[] = [];
  for await (const { key, value } of readImportFile('f', chunksOf(file, size))) {
    entries.push(`${decodeUtf8(key)}=${hex ? toHex(value) : decodeUtf8(value)}`);
  }
  return entries;
}

const HEADER = '{"format":"conclave-keys","version":1,"revision":9,"keys":2}';
const LINES = [HEADER, '{"key":"a","value":"ü😀\\r\\n"}', '', '{"key":"b","value":"\ufeff\u2028"}'];
const ENTRIES = ['a=ü😀\r\n', 'b=\ufeff\u2028'];

describe.each([
  ['UTF-8', (text: string) => Buffer.from(text)],
  ['UTF-16LE', (text: string) => Buffer.from(text, 'utf16le')],
  ['UTF-16BE', (text: string) => Buffer.from(text, 'utf16le').swap16()],
])('%s', (name, encode) => {
  test.each(['\n', '\r\n', '\r'])(
    'is read with line ending %j, in chunks of any size',
    async (end) => {
      for (const mark of name === 'UTF-8' ? ['', '\ufeff'] : ['\ufeff']) {
        for (const size of [1, 3, 1024]) {
          const text = mark + LINES.join(end);
          expect(await read(encode(text), size)).toEqual(ENTRIES);
          await expect(read(encode(`${text}${end}?`), size)).rejects.toThrow('f: line 5: expected');
        }
      }
    },
  );

  test('a file with only a byte-order mark has no keys', async () => {
    expect(await read(encode('\ufeff'))).toEqual([]);
  });
});

test('indented records are read, and brackets and comment marks in strings are data', async () => {
  const records = [
    { key: 'a', value: '# // /* ,} " \\' },
    { key: 'b', value: '[{' },
  ];
  const file = records.map((record) => JSON.stringify(record, null, 2)).join('\n');
  expect(await read(file)).toEqual(['a=# // /* ,} " \\', 'b=[{']);
});

test('the summary counts keys and source bytes, and detects unsorted keys', async () => {
  const file = Buffer.from('\ufeff{"key":"b","value":""}\n{"key":"a","value":""}', 'utf16le');
  const summary = await validateImportFile('f', chunksOf(file));
  expect(summary).toEqual({ head: null, keys: 2, isSorted: false, bytes: file.length });
});

describe('exports of other tools', () => {
  const etcdctl = {
    header: { cluster_id: 1, revision: 5 },
    kvs: [
      { key: 'YXBwL2E=', create_revision: 2, version: 1, value: 'AP8=', lease: 7 },
      { key: 'YXBwL2I=', create_revision: 3, version: 1 },
    ],
    count: 2,
  };
  const consul = [
    { key: 'app/a', flags: 42, value: 'AP8=' },
    { key: 'app/b', flags: 0, value: '' },
  ];

  test.each([
    ['etcdctl get -w json', etcdctl],
    ['consul kv export', consul],
  ])('%s is decoded, compact or indented', async (_name, document) => {
    for (const indent of ['', '\t']) {
      const file = JSON.stringify(document, null, indent);
      expect(await read(file, 7, true)).toEqual(['app/a=00ff', 'app/b=']);
    }
  });

  test.each(['[]', '{"header":{"revision":5}}'])('%s has no keys', async (file) => {
    expect(await read(file)).toEqual([]);
  });

  test.each([
    [{ ...etcdctl, more: true }, 'without --limit'],
    [{ ...etcdctl, kvs: etcdctl.kvs.slice(1) }, 'without --keys-only'],
    [{ header: {}, count: 2 }, 'without --count-only'],
    [{ kvs: [{ key: 'app/a', value: '' }] }, 'entry 1: "key" must be a non-empty base64 string'],
    [[...consul, { key: 'c', flags: 0, value: 'text!' }], 'entry 3: "value" must be a base64'],
  ])('incomplete or invalid output is rejected: %#', async (document, message) => {
    await expect(read(JSON.stringify(document))).rejects.toThrow(message);
  });
});

const RECORD = '{"key":"a","value":"b"}';

test.each<[Uint8Array | string, string]>([
  // The value is valid base64, but must not be decoded as Consul's would be.
  ['[{"key":"a","value":"true"}]', 'line 1: found a JSON array that is not a Consul KV export'],
  [`# keys\n${RECORD}`, 'line 1: JSON does not allow comments'],
  [`${RECORD}\n${RECORD} // two`, 'line 2: JSON does not allow comments'],
  ['[\n/* none */\n]', 'line 2: JSON does not allow comments'],
  [`${RECORD},\n${RECORD}`, 'line 1: JSON does not allow a trailing comma'],
  ['{"key":"a","value":"b",}', 'line 1: JSON does not allow a trailing comma'],
  [`[\n${RECORD},\n]`, 'line 2: JSON does not allow a trailing comma'],
  [`\n[\n${RECORD}`, 'line 2: missing closing bracket'],
  ["{'key':'a'}", 'line 1: not valid JSON'],
  ['a=\x1b[2J', 'line 1: expected a JSON object, found "a=\\x1b[2J"'],
  [`${RECORD}\n${HEADER}`, 'line 2: another export starts here'],
  [Buffer.from('{"key":"ü"}', 'latin1'), 'line 1: not valid UTF-8'],
  [Buffer.from(`\ufeff${RECORD}`, 'utf16le').subarray(0, -1), 'not valid UTF-16'],
  [Buffer.from(RECORD, 'utf16le'), 'line 1: contains NUL bytes, as UTF-32 and UTF-16 without'],
  [Uint8Array.of(0xff, 0xfe, 0, 0, 0x7b, 0, 0, 0), 'line 1: contains NUL bytes, as UTF-32'],
])('the error names the cause: %#', async (file, message) => {
  await expect(read(file)).rejects.toThrow(`f: ${message}`);
});

const consulFile = (field: string): string =>
  `[{"key":"a","flags":0,"value":""},\n\n{"key":"b",\n${field}\n}]`;

test.each([
  [
    consulFile('"flags":"0"'),
    'line 4: entry 2: "flags" must be a number in a Consul KV export, got "0"',
  ],
  [
    consulFile('"Flags":null'),
    'line 4: entry 2: "flags" must be a number in a Consul KV export, got null',
  ],
  [
    consulFile('"value":""'),
    'line 3: entry 2: "flags" must be a number in a Consul KV export, got nothing',
  ],
  [consulFile('"flags":0,"value":"?"'), 'line 4: entry 2: "value" must be a base64 string'],
  [consulFile('"flags":NaN'), 'line 4: not valid JSON: expected a value, found "NaN"'],
  [consulFile('"flags":01'), 'line 4: not valid JSON: expected a value, found "01"'],
  [consulFile('flags:0'), 'line 4: not valid JSON: expected a field name in double quotes'],
  [consulFile('"flags" 0'), 'line 4: not valid JSON: expected ":", found "0"'],
  [consulFile('"flags":0\n"value":""'), 'line 4: not valid JSON: expected "," or "}"'],
  [consulFile('"value":"C:\\dir"'), 'line 4: invalid escape at "\\dir""'],
  [consulFile('"value":"\t"'), 'line 4: a string contains a tab or a control character'],
  [`${RECORD}\n${RECORD.slice(0, -1)}\n${RECORD}`, 'line 2: not valid JSON: expected "," or "}"'],
  ['{\n"key":"a",\n"value":5\n}', 'line 3: "value" must be a string, got 5'],
  ['{"kvs":[\n{"key":"YQ==","value":""},\n{"key":1}]}', 'line 3: entry 2: "key" must be'],
])('the error names the line within an indented value: %#', async (file, message) => {
  await expect(read(file)).rejects.toThrow(`f: ${message}`);
});

test.each([
  ['consul kv export', '[', '{"key":"YQ==","flags":0,"value":"Yg=="},'],
  ['etcdctl get -w json', '{"header":{},"kvs":[', '{"key":"YQ==","value":"Yg=="},'],
])('the entries of %s are yielded before its end is read', async (_name, start, item) => {
  async function* unfinished(): AsyncGenerator<Uint8Array> {
    yield encodeUtf8(start + item.repeat(100));
    throw new Error('read too far');
  }
  const entries = readImportFile('f', unfinished());
  expect((await entries.next()).value).toMatchObject({ value: encodeUtf8('b') });
  await entries.return();
});

test.each([
  ['{"kvs":[\n{"key":"YQ==","value":""}\n],\n"more":true}', 'line 1: the etcdctl output is'],
  ['{"kvs":[{"key":"YQ==","value":""}],\n"key":"a"}', 'line 2: "key" and "kvs" cannot both'],
  ['[{"key":"","flags":0},\n{"key":"a"}]', 'line 2: entry 2: "flags" must be a number'],
  ['[{"key":"","flags":0},\n{"key":"a"},]', 'line 2: JSON does not allow a trailing comma'],
])('an error after the entries of a list rejects the file: %#', async (file, message) => {
  await expect(validateImportFile('f', chunksOf(file))).rejects.toThrow(`f: ${message}`);
});

test('the result does not depend on where a chunk ends', async () => {
  const key = `${'}ü"\\😀\u0001'.repeat(20)}\\`;
  const items = [
    { key, flags: 1234567, value: 'Yg==' },
    { key: 'b', flags: 0, nested: [{ x: -1.5e30 }], value: '' },
  ];
  const file = JSON.stringify([...items, ...items], null, 1).replaceAll('\n', '\r\n');
  const line = file.split('\n').length + 1;
  for (let size = 1; size < 200; size++) {
    expect(await read(file, size)).toEqual([`${key}=b`, 'b=', `${key}=b`, 'b=']);
    const invalid = Buffer.concat([Buffer.from(`${file}\n`), Uint8Array.of(0xe2, 0x82)]);
    await expect(read(invalid, size)).rejects.toThrow(`f: line ${line}: not valid UTF-8`);
  }
});

test("the field names of Consul's HTTP API are accepted", async () => {
  expect(await read('[{"Key":"a","Flags":0,"Value":"Yg=="}]')).toEqual(['a=b']);
});

test('after any one-character edit, the scanner and JSON.parse agree on the syntax', async () => {
  const file = '{"key":"a\\u00e4\\n",\n"value":"","x":[-1.5e3,{},[],true,null,{"y":0}]}';
  for (let at = 1; at < file.length - 1; at++) {
    for (const character of ['', ...'{}[],:"\\0e. ']) {
      const edited = file.slice(0, at) + character + file.slice(at + 1);
      const isValid = await Promise.resolve(edited)
        .then(JSON.parse)
        .then(Boolean, () => false);
      const error = await read(edited).then(() => 'f: line 0: missing "key"', String);
      expect(error).toContain('f: line');
      if (isValid) expect(error).toMatch(/missing "(key|value)"/);
    }
  }
});

/** Edge cases of namespaces and binary keys. apps/e2e/src/sdk/key-spaces.spec.ts covers each method. */
import { Client, type Kv, type RequestMetadata, prefix } from './index.js';
import { textOf } from './key-space.js';
import { MemoryMember } from './testing/memory-member.js';

let member: MemoryMember;
let client: Client;
let warnings: string[];

beforeAll(async () => {
  member = await MemoryMember.start();
  client = new Client({ channel: member.channel });
  for (const key of ['app/a', 'app/b/c', 'app/app/d']) await client.kv.put(key, '');
});
beforeEach(() => {
  warnings = [];
  jest.spyOn(console, 'warn').mockImplementation((message: string) => void warnings.push(message));
});
afterEach(() => jest.restoreAllMocks());
afterAll(() => {
  client.close();
  return member.stop();
});

async function keysOf(kv: Kv, metadata?: RequestMetadata): Promise<string[]> {
  return (await kv.list(prefix(''), { metadata })).entries.map(({ key }) => key);
}

test('a pattern that can match stored keys is sent unchanged, with a warning', async () => {
  const { kv } = client.namespace('app/');
  expect(await keysOf(kv, { 'key-glob': '?/*' })).toEqual(['b/c']);
  expect(await keysOf(kv, { 'key-glob': 'a*' })).toEqual(['a']);
  expect(warnings).toEqual([]);
  for (const pattern of ['app/*', '*/a', '**/a', 'a?p/?', '\\app*/a']) {
    expect([pattern, await keysOf(kv, { 'key-glob': pattern })]).toEqual([pattern, ['a']]);
  }
  expect(warnings).toEqual([expect.stringContaining('use key-glob-relative')]);
});

test('key-glob-relative is always relative to the namespace', async () => {
  const metadata = { 'key-glob-relative': '*/?' };
  expect(await keysOf(client.namespace('app/').kv, metadata)).toEqual(['app/d', 'b/c']);
  expect(await keysOf(client.kv, metadata)).toEqual(['app/a']);
});

test.each<[string, RequestMetadata | (() => RequestMetadata)]>([
  ['an object', { 'Key-Glob': 'b/*' }],
  ['a Map', new Map([['key-glob', 'b/*']])],
  ['a function', () => ({ 'key-glob': 'b/*' })],
])("the client's metadata can be %s, and its pattern follows its prefix", async (_, metadata) => {
  const filtered = new Client({ channel: member.channel, prefix: 'app/', metadata });
  expect(await keysOf(filtered.kv)).toEqual(['b/c']);
  expect(await keysOf(filtered.kv, { 'key-glob': '*' })).toEqual(['a']);
  filtered.close();
});

test('different keys have different texts, and valid UTF-8 is decoded as usual', () => {
  const keys = [[0xfe], [0xff], [0xef, 0xbf, 0xbd], [0xc3, 0xa4], [0xc3, 0xa4, 0xff]];
  expect(keys.map((key) => textOf(Uint8Array.from(key)))).toEqual([
    '\udcfe',
    '\udcff',
    '\ufffd',
    'ä',
    '\udcc3\udca4\udcff',
  ]);
});

test('using the decoded text of a binary key as a key logs a warning', async () => {
  const key = Uint8Array.of(0xff);
  await client.kv.put(key, '');
  await client.kv.get('\u{1f4a9}');
  expect(warnings).toEqual([]);
  await client.kv.get((await client.kv.get(key))!.key);
  expect(warnings).toEqual([expect.stringContaining('use entry.keyBytes')]);
});

test('a lock or election rejects a name that cannot be converted to text', async () => {
  const name = Buffer.of(0xff) as never;
  await expect(client.acquire(name)).rejects.toThrow('must be a string');
  await expect(client.election(name).leader()).rejects.toThrow('must be a string');
  expect(await client.lock(Buffer.from('ä') as never, ({ key }) => key)).toMatch(/^ä\//);
});

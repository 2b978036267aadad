import { Client, type ClientError, json, prefix, type StandardSchema, text } from '../index.js';
import { MemoryMember } from '../testing/memory-member.js';

let member: MemoryMember;
let client: Client;

beforeAll(async () => {
  member = await MemoryMember.start();
});
beforeEach(() => {
  client = new Client({ channel: member.channel });
});
afterEach(async () => {
  await client.kv.delete(prefix(''));
  client.close();
});
afterAll(() => member.stop());

interface Config {
  readonly port: number;
}

const schema: StandardSchema<Config> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate(value) {
      const { port } = value as Config;
      return port > 0 ? { value: { port } } : { issues: [{ message: 'expected', path: ['port'] }] };
    },
  },
};

test('defaults to the text codec, and rejects an invalid codec', async () => {
  await client.key('a').put('ä');
  expect(await client.key('a').get()).toBe('ä');
  const noCodec = json as unknown as typeof text;
  expect(() => client.key('a', noCodec)).toThrow('codec has no decode() method');
});

test('gets, puts and deletes a typed value', async () => {
  const key = client.key('app/config', json(schema));
  expect(await key.get()).toBeUndefined();
  const revision = await key.put({ port: 80 });
  expect(await key.get()).toEqual({ port: 80 });
  expect((await client.kv.get('app/config'))?.revision).toBe(revision);
  expect(await key.delete()).toBe(true);
  expect(await key.delete()).toBe(false);
});

test('put and get reject a value that fails the schema', async () => {
  const key = client.key('app/config', json(schema));
  const rejection = { code: 'invalid-value', message: expect.stringContaining('port: expected') };
  await expect(key.put({ port: 0 })).rejects.toMatchObject(rejection);
  const { revision } = await client.kv.put('app/config', '{}');
  await expect(key.get()).rejects.toMatchObject({
    ...rejection,
    message: `invalid value in key "app/config" at revision ${revision}: port: expected`,
  });
});

test('concurrent updates are all applied', async () => {
  const visits = client.key('visits', json<number>());
  const counted = await Promise.all(
    Array.from({ length: 20 }, () => visits.update((count = 0) => count + 1)),
  );
  expect(await visits.get()).toBe(20);
  expect(new Set(counted).size).toBe(20);
});

test('update rejects with code conflict if every attempt conflicts', async () => {
  const key = client.key('a', text);
  const update = key.update(async () => {
    await client.kv.put('a', 'theirs');
    return 'mine';
  });
  await expect(update).rejects.toMatchObject({ code: 'conflict' });
  expect(await key.get()).toBe('theirs');
});

test('values() yields each new value', async () => {
  const applied: Config[] = [];
  const apply = (config: Config): void => {
    applied.push(config);
    if (config.port === 3) client.close();
  };
  await client.kv.put('app/config', '{"port":1}');
  const writer = new Client({ channel: member.channel });
  const following = (async () => {
    for await (const config of client.key('app/config', json(schema)).values()) apply(config);
  })();
  for (const port of [2, 3]) await writer.key('app/config', json(schema)).put({ port });
  await following;
  // The initial read may already return the second value. No value is skipped after it.
  expect(applied.map(({ port }) => port).slice(-2)).toEqual([2, 3]);
  client = writer;
});

test('values() yields the absent option for a missing key, or nothing by default', async () => {
  const key = client.key('a', text);
  const seen: (string | null)[] = [];
  const control = new AbortController();
  const options = { absent: null, signal: control.signal };
  const following = (async () => {
    for await (const value of key.values(options)) {
      seen.push(value);
      if (seen.length === 1) await key.put('x');
      if (seen.length === 2) await key.delete();
      if (seen.length === 3) control.abort(new Error('enough'));
    }
  })();
  await expect(following).rejects.toThrow('enough');
  expect(seen).toEqual([null, 'x', null]);
  const only = key.values();
  const first = only.next();
  await key.put('y');
  expect(await first).toEqual({ done: false, value: 'y' });
  await only.return();
});

test('values() reports an invalid value and continues', async () => {
  const errors: string[] = [];
  const onInvalid = ({ message }: ClientError): void => void errors.push(message);
  await client.kv.put('app/config', 'nonsense');
  const values = client.key('app/config', json(schema)).values({ onInvalid });
  const first = values.next();
  await client.kv.put('app/config', '{"port":0}');
  await client.kv.put('app/config', '{"port":1}');
  expect(await first).toMatchObject({ value: { port: 1 } });
  expect(errors.at(-1)).toContain('port: expected');
  await values.return();
});

test('values() yields the current value after a compaction', async () => {
  const key = client.key('a', text);
  await key.put('0');
  const values = key.values();
  expect((await values.next()).value).toBe('0');
  // The watch starts on the next call to `next()`, at a revision that is compacted by then.
  for (let i = 1; i <= 3; i++) await key.put(String(i));
  const { revision } = await client.kv.put('other', '');
  await client.kv.compact(revision);
  expect((await values.next()).value).toBe('3');
  await values.return();
});

import { Client, type Entry, json, prefix, put } from '../index.js';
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

const format = (entries: ReadonlyMap<string, Entry>): string[] =>
  [...entries].map(([key, entry]) => `${key}=${entry.text()}`);

test('yields the existing entries in creation order, then each change', async () => {
  await client.kv.put('s/b', '1');
  await client.kv.put('s/a', '1');
  const following = client.follow(prefix('s/'));
  const next = async (): Promise<string[]> => format((await following.next()).value ?? new Map());
  expect(await next()).toEqual(['s/b=1', 's/a=1']);
  await client.kv.txn({ do: [put('s/b', '2'), put('s/c', '2')] });
  expect(await next()).toEqual(['s/b=2', 's/a=1', 's/c=2']);
  await client.kv.delete('s/a');
  expect(await next()).toEqual(['s/b=2', 's/c=2']);
  await following.return();
});

test('a slow consumer skips intermediate states', async () => {
  const states: string[][] = [];
  for await (const entries of client.follow(prefix('s/'))) {
    states.push(format(entries));
    if (states.length === 1) for (let i = 0; i <= 50; i++) await client.kv.put('s/a', `${i}`);
    if (entries.get('s/a')?.text() === '50') break;
  }
  expect(states[0]).toEqual([]);
  expect(states.length).toBeLessThan(10);
});

test('a consumer gets at most one state in each iteration of the event loop', async () => {
  let hasLoopRun = true;
  for await (const entries of client.follow(prefix('s/'))) {
    expect(hasLoopRun).toBe(true);
    hasLoopRun = false;
    setImmediate(() => (hasLoopRun = true));
    if (entries.size === 0) for (let i = 0; i < 200; i++) void client.kv.put(`s/${i}`, '');
    if (entries.size === 200) break;
  }
});

test("throws the signal's reason on abort, and ends normally when the client is closed", async () => {
  const control = new AbortController();
  const following = client.follow('a', { signal: control.signal });
  await following.next();
  const aborted = following.next();
  control.abort(new Error('enough'));
  await expect(aborted).rejects.toThrow('enough');
  const closing = new Client({ channel: member.channel });
  const other = closing.follow('a');
  await other.next();
  const closed = other.next();
  closing.close();
  expect(await closed).toEqual({ done: true, value: undefined });
});

test('an unchanged value is not decoded again', async () => {
  await client.kv.put('s/a', '1');
  const codec = json<number>();
  const decode = jest.fn(codec.decode);
  const following = client.follow(prefix('s/'), { codec: { ...codec, decode } });
  await following.next();
  await client.kv.put('s/b', '2');
  expect((await following.next()).value?.size).toBe(2);
  expect(decode).toHaveBeenCalledTimes(2);
  await following.return();
});

test('a codec decodes each value, and an invalid one leaves the last valid value in place', async () => {
  await client.kv.txn({ do: [put('s/a', '{"port":1}'), put('s/b', 'not JSON')] });
  const invalid: string[] = [];
  const following = client.follow(prefix('s/'), {
    codec: json<{ port: number }>(),
    onInvalid: ({ code }, { key }) => invalid.push(`${code} ${key}`),
  });
  const next = async (): Promise<object> =>
    Object.fromEntries((await following.next()).value ?? []);
  expect(await next()).toEqual({ 's/a': { port: 1 } });
  await client.kv.txn({ do: [put('s/a', '{'), put('s/b', '{"port":2}')] });
  expect(await next()).toEqual({ 's/a': { port: 1 }, 's/b': { port: 2 } });
  await client.kv.delete('s/a');
  expect(await next()).toEqual({ 's/b': { port: 2 } });
  expect(invalid).toEqual(['invalid-value s/b', 'invalid-value s/a']);
  await following.return();
});

import { Random, fromByteString, toByteString } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { KvService } from '@conclave/wire';
import { Client, type LevelResult, prefix, put } from './index.js';
import { readLevel } from './read-level.js';
import { MemoryMember } from './testing/memory-member.js';

const SEED = testSeed(process.env);

let member: MemoryMember;
let client: Client;

beforeEach(async () => {
  member = await MemoryMember.start();
  client = new Client({ channel: member.channel });
});
afterEach(() => {
  client.close();
  return member.stop();
});

test(`a level equals the grouped list at its revision, with seed ${SEED}`, async () => {
  const random = new Random(SEED);
  const text = (min: number, max: number): string =>
    Array.from({ length: min + random.below(max - min + 1) }, () =>
      random.pick(['\0', '/', '0', '\xff']),
    ).join('');
  const write = () => client.kv.put(fromByteString(text(1, 5)), String(random.uint32()));
  await Promise.all(Array.from({ length: 100 }, write));
  const spaces = [client, client.namespace('/'), client.namespace(Uint8Array.of(0xff))];
  for (let round = 0; round < 60; round++) {
    const { kv } = random.pick(spaces);
    const [start, delimiter, limit] = [text(0, 2), text(1, 2), random.pick([0, 2, 20])];
    const all = await kv.list(prefix(fromByteString(start)));
    const grouped = all.entries.map((entry) => {
      const [first, ...rest] = toByteString(entry.keyBytes).slice(start.length).split(delimiter);
      return start + first + (rest.length > 0 ? delimiter : `=${entry.text()}`);
    });
    const names: string[] = [];
    let page: LevelResult['next'] = null;
    do {
      const options = { delimiter: fromByteString(delimiter), limit };
      const level: LevelResult = await kv.listLevel(fromByteString(start), { ...options, page });
      names.push(
        ...level.entries.map((entry) => `${toByteString(entry.keyBytes)}=${entry.text()}`),
      );
      names.push(...level.folders.map(({ keyBytes }) => toByteString(keyBytes)));
      page = level.next;
      if (page !== null) expect(level.entries.length + level.folders.length).toBe(limit);
      await write();
    } while (page !== null);
    expect([start, delimiter, names.sort()]).toEqual([
      start,
      delimiter,
      [...new Set(grouped)].sort(),
    ]);
  }
});

test('a folder costs one small request, and a write between the requests is not listed', async () => {
  for (let folder = 0; folder < 10; folder++)
    await client.kv.txn({ do: Array.from({ length: 50 }, (_, i) => put(`p${folder}/${i}`, '')) });
  const [key, delimiter] = [fromByteString('p'), fromByteString('/')];
  const query = { prefix: key, key, delimiter, revision: 0, limit: 1_000 };
  const sizes: number[] = [];
  const read: Parameters<typeof readLevel>[1] = async (range) => {
    const response = await client.request(KvService.range, range);
    sizes.push(response.kvs.length);
    await client.kv.put('pz', '');
    return response;
  };
  expect((await readLevel(query, read)).entries).toHaveLength(10);
  expect(sizes).toEqual([...Array(10).fill(4), 0]);
  expect((await readLevel({ ...query, requestsMax: 3 }, read)).next).toEqual(fromByteString('p3/'));
});

import { encodeUtf8 } from '@conclave/base';
import { Client } from '@conclave/sdk';
import { TestMember } from '@conclave/test-server/member';
import { EtcdError, KvService, PutRequest, SMALL_DELETE_KEYS } from '@conclave/wire';
import { dispatch } from '../../dispatch.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import { CapturedOutput } from '../../testing/cli.js';

let member: TestMember;
let url: string;
let client: Client;

beforeEach(async () => {
  member = await TestMember.start('http://127.0.0.1:0');
  url = `http://127.0.0.1:${await member.listen()}`;
  client = new Client({ endpoints: [url] });
});

afterEach(async () => {
  jest.restoreAllMocks();
  client.close();
  await member.stop();
});

async function put(keys: string[]): Promise<void> {
  while (keys.length > 0) {
    const success = keys.splice(0, 128).map((key) => ({
      request: {
        $case: 'requestPut' as const,
        requestPut: PutRequest.create({ key: encodeUtf8(key) }),
      },
    }));
    await client.request(KvService.txn, { success });
  }
}

/** Returns the result of the command, and the number of keys that each of its requests deleted. */
async function del(): Promise<{ code: number; out: string; batches: number[] }> {
  const spy = jest.spyOn(Endpoints.prototype, 'request');
  const out = new CapturedOutput();
  const args = ['del', '--prefix', 'b/', '--batch-and-compact'];
  const environment = { CONCLAVECTL_ENDPOINTS: url };
  const code = await dispatch({ args, program: 'conclavectl', environment, out, err: out });
  const responses = await Promise.allSettled(spy.mock.results.map(({ value }) => value));
  const batches = responses.flatMap((one) =>
    one.status === 'fulfilled' ? (one.value.deleted ?? []) : [],
  );
  return { code, out: out.captured, batches };
}

test.each([
  ['short', 14_000, 8, SMALL_DELETE_KEYS],
  ['long', 600, 8_192, 128],
])('deletes only the prefix in batches, and frees its %s keys', async (_, count, length, most) => {
  await put(['b', 'b0', ...Array.from({ length: count }, (_, i) => `b/${i}`.padEnd(length, '.'))]);
  const { code, out, batches } = await del();
  expect({ code, out }).toEqual({ code: 0, out: `${count}\n` });
  expect(Math.max(...batches)).toBeLessThanOrEqual(most);
  expect(batches.length).toBeLessThan(20);
  const { store } = member.machine;
  // The index retains the key of the last delete.
  expect({ live: store.keyCount, indexed: store.index.size }).toEqual({ live: 2, indexed: 3 });
});

test('continues if the history is already compacted', async () => {
  await put(['b/1']);
  await client.request(KvService.compact, { revision: member.machine.store.revision });
  expect(await del()).toMatchObject({ code: 0, out: '1\n' });
});

test("repeats a batch that is rejected because of other clients' deletes", async () => {
  await put(['b/1']);
  const { request } = Endpoints.prototype;
  let rejections = 1;
  jest.spyOn(Endpoints.prototype, 'request').mockImplementation(function (
    this: Endpoints,
    ...args
  ) {
    const isRejected = args[0].path === KvService.deleteRange.path && rejections-- > 0;
    return isRejected
      ? Promise.reject(new Error(EtcdError.TOO_MANY_REQUESTS))
      : request.apply(this, args);
  });
  expect(await del()).toEqual({ code: 0, out: '1\n', batches: [1] });
});

test('keeps the history if no key matches', async () => {
  await put(['a']);
  const { compactRevision } = member.machine.store;
  const out = expect.stringMatching(/^No key matched, .* conclavectl compaction 2\n0\n$/);
  expect(await del()).toEqual({ code: 0, out, batches: [] });
  expect(member.machine.store.compactRevision).toBe(compactRevision);
});

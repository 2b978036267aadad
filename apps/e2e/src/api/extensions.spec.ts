/**
 * Tests two extensions of the etcd API, key patterns and the list of failed comparisons, on members
 * and through gateways, while leaders are killed.
 */
import {
  CompareResult,
  CompareTarget,
  KvService,
  type TxnRequest,
  type WatchResponse,
} from '@conclave/wire';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { leaderOf } from '../testing/cluster/membership.js';
import { normalizeVersion } from '../testing/etcd/ctl-pair.js';
import { type CommandResult, TestProcess, runApp, startApp, until } from '../testing/process.js';
import { RawClient, type RawWatch } from '../testing/clients/raw-client.js';

const ALL = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const PATTERN = { 'key-glob': 'app/*/config' };

let cluster: TestCluster;
const clients: RawClient[] = [];
const watches: RawWatch[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, gateways: 1 });
});

afterAll(async () => {
  for (const watch of watches) watch.close();
  for (const client of clients) client.close();
  await cluster?.stop();
});

function clientOf(url: string): RawClient {
  const client = new RawClient(url, { deadlineMs: 30_000 });
  clients.push(client);
  return client;
}

const gateway = (): string => cluster.gateways[0]?.clientUrl ?? '';
const members = (): string => cluster.members.map((member) => member.clientUrl).join(',');
const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

function conclavectl(args: readonly string[]): Promise<CommandResult> {
  return runApp('cli', ['--endpoints', gateway(), ...args]);
}

/** The gateway may route two requests to different members, and an election may separate them. */
function maskMember(output: string): string {
  return output.replace(/"(member_id|raft_term)":\d+/g, '"$1":N');
}

/** Kills the leader while `during` runs, and then restarts it. */
async function withoutLeader(during: () => Promise<void>): Promise<void> {
  const leader = await leaderOf(cluster);
  await leader.process.stop('SIGKILL');
  await during();
  cluster.startMember(leader);
  await cluster.ready();
}

test('a watch with a pattern delivers only matching changes, once and in order', async () => {
  const reported: string[] = [];
  const watch = clientOf(gateway()).watch(
    {
      response: ({ events }: WatchResponse) => {
        for (const { kv } of events) reported.push(`${text(kv?.key)}=${text(kv?.value)}`);
      },
      end: (error) => reported.push(`ended: ${error}`),
    },
    PATTERN,
  );
  watches.push(watch);
  watch.create({ ...ALL, startRevision: 1 });
  const printed = [gateway(), members()].map((endpoints) =>
    startApp('cli', ['watch', 'app/*/config', '--rev', '1', '--endpoints', endpoints]),
  );
  const client = clientOf(gateway());
  const expected: string[] = [];
  const write = async (from: number): Promise<void> => {
    for (let i = from; i < from + 20; i++) {
      for (const key of [`app/${i % 3}/config`, `app/${i % 3}/state`, `app/${i}/a/config`]) {
        await client.put({ key: Buffer.from(key), value: Buffer.from(String(i)) });
      }
      expected.push(`app/${i % 3}/config=${i}`);
    }
  };
  await write(0);
  await withoutLeader(() => write(20));
  await withoutLeader(() => write(40));
  await until('all events', () => reported.length >= expected.length);
  expect(reported).toEqual(expected);
  const lines = expected.map((event) => `PUT\n${event.replace('=', '\n')}\n`).join('');
  await until('all is printed', () => printed.every(({ output }) => output.length >= lines.length));
  for (const process of printed) {
    await process.stop();
    expect(process.output).toBe(lines);
  }
});

test('get and watch print what etcdctl prints', async () => {
  for (const key of ['same/a', 'same/b', 'same/c']) {
    await clientOf(gateway()).put({ key: Buffer.from(key), value: Buffer.from(`of ${key}\0\xff`) });
  }
  const lines = [
    'get same/a',
    'get same/a -w json',
    'get same/a --hex',
    'get same/ --prefix --keys-only',
    'get same/ --prefix --order DESCEND --sort-by modify --limit 2',
    'get same/b --from-key --limit 1 --print-value-only',
    'get same/a same/c --consistency s',
    'get same/none -w json',
    'get same/ --prefix --order up',
    'get same/a --prefix --from-key',
    'get',
    'watch',
  ];
  for (const line of lines) {
    const args = line.split(' ');
    const both = await Promise.all([conclavectl(args), etcdctl(gateway(), args)]);
    // Error texts follow newer etcd releases, so only their exit codes are compared.
    const [own, theirs] = both.map(({ code, stdout }) => ({
      line,
      code,
      stdout: code === 0 ? maskMember(stdout) : '',
    }));
    expect(own).toEqual(theirs);
  }
  const revision = (await clientOf(gateway()).put({ key: Buffer.from('same/a') })).header?.revision;
  await clientOf(gateway()).deleteRange({ key: Buffer.from('same/a') });
  // A member that has not applied the deletion would send the two events in separate responses.
  await cluster.ready();
  const args = ['--endpoints', gateway(), 'watch', 'same/', '--prefix', '--prev-kv'];
  for (const form of ['simple', 'json']) {
    const words = [...args, '--rev', `${revision}`, '-w', form];
    const etcd = new TestProcess('etcdctl', words, { ETCDCTL_API: '3' });
    const own = startApp('cli', words);
    await until('two events each', () =>
      [etcd, own].every(({ output }) =>
        output.endsWith(form === 'json' ? '}\n' : 'DELETE\nsame/a\n\nsame/a\n\n'),
      ),
    );
    await Promise.all([etcd.stop(), own.stop()]);
    const reported = [own, etcd].map(({ output }) => maskMember(normalizeVersion(output)));
    expect(reported[0]).toBe(reported[1]);
  }
});

test('get accepts a pattern, and applies the limit to matching keys', async () => {
  const client = clientOf(gateway());
  for (const key of ['g/1/x', 'g/1/y', 'g/2/x', 'g/3/x'])
    await client.put({ key: Buffer.from(key) });
  const found = await conclavectl(['get', 'g/*/x', '--glob', '--keys-only', '--limit', '2']);
  expect(found).toMatchObject({ code: 0, stdout: 'g/1/x\n\ng/2/x\n\n', stderr: '' });
  const named = await conclavectl(['get', 'g/*/x']);
  expect(named).toMatchObject({ code: 0, stdout: '' });
  expect(named.stderr).toContain('--glob');
});

test('a failed transaction reports which comparisons failed, on every endpoint', async () => {
  const key = Buffer.from('counter');
  const isAt = (name: string, version: number): TxnRequest['compare'][0] => ({
    target: CompareTarget.VERSION,
    result: CompareResult.EQUAL,
    key: Buffer.from(name),
    rangeEnd: new Uint8Array(0),
    targetUnion: { $case: 'version', version },
  });
  const add = async (client: RawClient, version: number): Promise<string> => {
    const put = { key, value: Buffer.from(String(version)), lease: 0n };
    const requestPut = { ...put, prevKv: false, ignoreValue: false, ignoreLease: false };
    const { succeeded, responses } = await client.call(
      KvService.txn,
      {
        compare: [isAt('other', 0), isAt('counter', version)],
        success: [{ request: { $case: 'requestPut', requestPut } }],
      },
      { 'failed-compares': 'true' },
    );
    if (succeeded) return 'done';
    const last = responses.at(-1)?.response;
    const kvs = last?.$case === 'responseRange' ? last.responseRange.kvs : [];
    return kvs.map((kv) => `${text(kv.value)}:${text(kv.key)}@${kv.version}`).join();
  };
  const client = clientOf(gateway());
  const count = async (from: number): Promise<void> => {
    for (let version = from; version < from + 30; version++) {
      // Through a gateway, each transaction is applied once and returns its original result.
      expect(await add(client, version)).toBe('done');
      expect(await add(client, version)).toBe(`1:counter@${version + 1}`);
    }
  };
  await count(0);
  await withoutLeader(() => count(30));
  for (const { clientUrl } of cluster.members) {
    expect(await add(clientOf(clientUrl), 7)).toBe('1:counter@60');
  }
});

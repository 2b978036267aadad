/** The procedure of docs/guides/operators/upgrade.md, into the real build of the previous release. */
import { assertDefined, encodeUtf8 } from '@conclave/base';
import { testWithCommits } from '@conclave/testkit/prerequisites';
import { LeaseService, QuotaPriority, QuotaService } from '@conclave/wire';
import { RawClient } from '../testing/clients/raw-client.js';
import { TestCluster } from '../testing/cluster/cluster.js';
import { type MemberBuild, PREVIOUS_RELEASE, bundleRelease, runApp } from '../testing/process.js';

const ROOT = ['--user', 'root:secret'];
const KEY = encodeUtf8('a');

interface V2Node {
  readonly key: string;
  readonly value?: string;
  readonly expiration?: string;
  readonly nodes?: readonly V2Node[];
}

const cleanups: (() => unknown)[] = [];
afterAll(() => Promise.all(cleanups.map((cleanup) => cleanup())));

async function start(build: MemberBuild) {
  const flags = ['--enable-v2', '--bcrypt-cost=4'];
  const cluster = await TestCluster.start({ members: 1, build, flags });
  const { clientUrl } = assertDefined(cluster.members[0], 'there is a member');
  const client = new RawClient(clientUrl);
  cleanups.push(
    () => client.close(),
    () => cluster.stop(),
  );
  const ctl = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await cluster.etcdctl(args);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    return stdout;
  };
  const v2 = async (method: string, path: string): Promise<V2Node> => {
    const headers = { authorization: `Basic ${btoa('root:secret')}` };
    const response = await fetch(`${clientUrl}/v2/keys${path}`, { method, headers });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    const withoutIndexes = (name: string, value: unknown): unknown =>
      /Index$|^ttl$/.test(name) ? undefined : value;
    return (JSON.parse(text, withoutIndexes) as { node: V2Node }).node;
  };
  return { clientUrl, client, ctl, v2 };
}

const testWithRelease = testWithCommits(PREVIOUS_RELEASE);

testWithRelease(
  'migrate switch moves all data into the previous release, and lists the rest',
  async () => {
    await bundleRelease(PREVIOUS_RELEASE);
    const [source, target] = await Promise.all([start('node'), start(`node-${PREVIOUS_RELEASE}`)]);
    await source.client.leaseGrant(7n, 600);
    for (const value of ['1', '2', '3']) {
      await source.client.put({ key: KEY, value: encodeUtf8(value), lease: 7n });
    }
    await source.client.compact({ revision: 3 });
    for (let i = 0; i < 20; i++) await source.v2('PUT', `/dir/_hidden?value=${i}`);
    await source.v2('PUT', '/dir?dir=true&prevExist=true&ttl=600');
    await source.v2('PUT', '/dir/key?value=v&ttl=500');
    await source.v2('PUT', '/empty?dir=true');
    await source.v2('POST', '/queue?value=first');
    const quota = { prefix: KEY, maxKeys: 5, priority: QuotaPriority.LOW };
    await source.client.call(QuotaService.set, quota);
    await source.ctl('user', 'add', 'root:secret');
    await source.ctl('role', 'add', 'root');
    await source.ctl('user', 'grant-role', 'root', 'root');
    const sides = ['--from', source.clientUrl, '--to', target.clientUrl];
    const migrate = () => runApp('cli', ['migrate', 'switch', ...sides, ...ROOT, '--stop-writes']);

    await target.v2('PUT', '/_other?value=kept');
    const refused = await migrate();
    expect(refused.code).toBe(1);
    expect(refused.stderr).toContain('--to already has v2 keys');
    expect(await target.v2('GET', '/_other')).toMatchObject({ value: 'kept' });
    await target.v2('DELETE', '/_other');

    await source.client.put({ key: encodeUtf8('b') });
    await source.ctl('auth', 'enable');
    const switched = await migrate();
    expect(switched).toMatchObject({ code: 0, stderr: '' });
    expect(switched.stdout).toMatch(
      /not copied to --to:[^]*TTL of 1 lease[^]*revision metadata[^]*copied 1 quota\ncopied 3 v2 keys.*\nswitched at revision 5/,
    );

    for (const path of ['/?recursive=true&sorted=true', '/dir/_hidden']) {
      expect(await target.v2('GET', path)).toEqual(await source.v2('GET', path));
    }
    await expect(target.v2('GET', '/_conclave-migration')).rejects.toThrow('Key not found');
    await target.v2('POST', '/queue?value=second');
    const { nodes } = await target.v2('GET', '/queue?sorted=true');
    expect(nodes?.map(({ value }) => value)).toEqual(['first', 'second']);

    await expect(target.client.range({ key: KEY })).rejects.toThrow('user name is empty');
    await target.ctl(...ROOT, 'auth', 'disable');
    expect((await target.client.range({ key: KEY, revision: 3 })).kvs).toMatchObject([
      { createRevision: 2, modRevision: 3, version: 2, lease: 7n },
    ]);
    await expect(target.client.range({ key: KEY, revision: 2 })).rejects.toThrow('compacted');
    const lease = await target.client.call(LeaseService.leaseTimeToLive, { ID: 7n });
    expect(lease.grantedTTL).toBe(600);
    expect((await target.client.call(QuotaService.list, {})).quotas).toMatchObject([
      { limits: { maxKeys: 5, maxBytes: 0, priority: QuotaPriority.LOW }, usedKeys: 1 },
    ]);
    expect((await target.client.put({ key: KEY })).header?.revision).toBe(6);
  },
);

/**
 * Saves backups with etcdctl and conclavectl and restores them. Also covers damaged files and
 * interrupted operations.
 */
import * as fs from 'node:fs';
import * as net from 'node:net';
import { join } from 'node:path';
import { encodeUtf8 } from '@conclave/base';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { Writer } from '../testing/cluster/load.js';
import { freePorts } from '../testing/ports.js';
import { type CommandResult, bundle, run, runApp, startApp, until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';

const conclavectl = (...args: string[]): Promise<CommandResult> => runApp('cli', args);

interface Status {
  readonly hash: number;
  readonly revision: number;
  readonly totalKey: number;
  readonly totalSize: number;
  readonly compactRevision: number;
}

async function statusOf(file: string): Promise<Status> {
  const status = await conclavectl('snapshot', 'status', file, '-w', 'json');
  expect(status).toMatchObject({ code: 0, stderr: '' });
  return JSON.parse(status.stdout) as Status;
}

/** Restores `file` for each member of a cluster that has not started yet. */
async function restoreAll(cluster: TestCluster, file: string, more: string[] = []): Promise<void> {
  const initial = cluster.members.map((m) => `${m.name}=${m.peerUrl}`).join(',');
  for (const member of cluster.members) {
    const restored = await conclavectl(
      'snapshot',
      'restore',
      file,
      '--data-dir',
      member.dataDir,
      '--name',
      member.name,
      '--initial-cluster',
      initial,
      '--initial-advertise-peer-urls',
      member.peerUrl,
      ...more,
    );
    expect(restored).toMatchObject({
      code: 0,
      stderr: '',
    });
  }
}

/** Snapshots and HashKV use a member's local state. A linearizable read brings it up to date. */
async function catchUp(endpoints: string): Promise<void> {
  for (const endpoint of endpoints.split(',')) {
    expect(await etcdctl(endpoint, ['get', 'last'])).toMatchObject({ code: 0 });
  }
}

async function hashes(endpoint: string, revision: number): Promise<number[]> {
  await catchUp(endpoint);
  const args = ['endpoint', 'hashkv', '--rev', String(revision), '-w', 'json'];
  const { stdout } = await etcdctl(endpoint, args);
  const answers = JSON.parse(stdout) as { HashKV: { hash: number } }[];
  return answers.map((response) => response.HashKV.hash);
}

/** Returns all keys with their values and revisions. */
async function everything(endpoint: string): Promise<unknown> {
  const { stdout } = await etcdctl(endpoint, ['get', '', '--from-key', '-w', 'json']);
  return (JSON.parse(stdout) as { kvs: unknown }).kvs;
}

/** A proxy to `target` that can break a connection after a number of response bytes. */
async function cuttingProxy(
  target: string,
  /** The bytes to forward on the nth connection before it is closed, or held if `stalls`. */
  bytesOf: (connection: number) => number,
  stalls = false,
): Promise<{ url: string; connections: () => number; close: () => void }> {
  let connections = 0;
  const sockets = new Set<net.Socket>();
  const server = net.createServer((socket) => {
    let left = bytesOf(connections++);
    const { hostname, port } = new URL(target);
    const there = net.connect(Number(port), hostname);
    for (const one of [socket, there]) {
      sockets.add(one);
      one.on('error', () => undefined);
    }
    socket.on('data', (bytes) => void there.write(bytes));
    there.on('data', (bytes) => {
      left -= bytes.length;
      if (left >= 0) socket.write(bytes);
      else if (!stalls) socket.destroy();
    });
    socket.on('close', () => there.destroy());
    there.on('close', () => socket.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as net.AddressInfo;
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  return { url: `http://127.0.0.1:${port}`, connections: () => connections, close };
}

const addresses = (cluster: TestCluster): string =>
  cluster.members.map((m) => m.clientUrl.replace('http://', '')).join(',');

const LARGE_VALUE = Buffer.alloc(100_000, 20);

let source: TestCluster;
/** A backup of the initial state of `source`. */
let backup: string;
let directory: string;
const at = (name: string): string => join(directory, name);

beforeAll(async () => {
  source = await TestCluster.start({ members: 2, gateways: 1 });
  directory = source.directory;
  const client = new RawClient((source.gateways[0] as { clientUrl: string }).clientUrl);
  await client.leaseGrant(77n, 3_600);
  const puts = Array.from({ length: 300 }, (_, i) => {
    const key = encodeUtf8(`key-${i % 200}`);
    return client.put({
      key,
      value: new Uint8Array(300).fill(i),
      ...(i % 9 ? {} : { lease: 77n }),
    });
  });
  await Promise.all(puts);
  await client.put({ key: encodeUtf8('large'), value: LARGE_VALUE });
  client.close();
  await source.etcdctl(['del', 'key-17']);
  await source.etcdctl(['compact', '120']);
  await source.etcdctl(['put', 'last', 'one']);
  await catchUp(addresses(source));
  backup = at('initial');
  const saved = await conclavectl('snapshot', 'save', backup, '--endpoints', source.endpoints);
  expect(saved).toMatchObject({ code: 0 });
});

afterAll(() => source.stop());

test('etcdctl saves through a gateway, and the restored cluster has the same keys, revisions and hash', async () => {
  const saved = await source.etcdctl(['snapshot', 'save', at('by-etcdctl')]);
  expect(saved.code).toBe(0);
  expect(fs.statSync(at('by-etcdctl')).size % 512).toBe(32);
  const status = await statusOf(at('by-etcdctl'));
  const before = addresses(source);
  expect(await hashes(before, status.revision)).toEqual([status.hash, status.hash]);
  expect(status.compactRevision).toBe(120);
  const restored = await TestCluster.start({
    members: 2,
    before: (cluster) => restoreAll(cluster, at('by-etcdctl')),
  });
  try {
    const after = addresses(restored);
    const hash = [status.hash, status.hash];
    expect(await hashes(after, status.revision)).toEqual(hash);
    expect(await everything(after)).toEqual(await everything(before));
    const leases = await restored.etcdctl(['lease', 'timetolive', '4d', '--keys']);
    expect(leases.stdout).toContain('granted with TTL(3600s)');
    const put = await restored.etcdctl(['put', 'new', 'life', '-w', 'json']);
    expect(JSON.parse(put.stdout).header.revision).toBeGreaterThan(1e12);
    const ids = async (c: TestCluster): Promise<bigint[]> => {
      const { stdout } = await c.etcdctl(['member', 'list']);
      return stdout.match(/^[0-9a-f]+/gm)?.map((id) => BigInt(`0x${id}`)) ?? [];
    };
    const old = new Set(await ids(source));
    expect((await ids(restored)).filter((id) => old.has(id))).toEqual([]);
  } finally {
    await restored.stop();
  }
});

test('a restore preserves users, roles and authentication', async () => {
  const file = at('users');
  const secured = await TestCluster.start({ members: 1, flags: ['--bcrypt-cost=4'] });
  const steps = [
    'user add root:r',
    'user add ann:a',
    'role add a',
    'user grant-role ann a',
    'role grant-permission a readwrite a b',
    'user grant-role root root',
    'auth enable',
  ];
  try {
    for (const step of steps) {
      expect(await secured.etcdctl(step.split(' '))).toMatchObject({ code: 0 });
    }
    const save = ['snapshot', 'save', file, '--endpoints', secured.endpoints];
    expect((await conclavectl(...save, '--user', 'ann:a')).stderr).toContain('permission denied');
    expect(await conclavectl(...save, '--user', 'root:r')).toMatchObject({ code: 0 });
  } finally {
    await secured.stop();
  }
  const before = (cluster: TestCluster): Promise<void> => restoreAll(cluster, file);
  const restored = await TestCluster.start({ members: 1, before });
  const outcome = async (line: string): Promise<string> => {
    const { stdout, stderr } = await restored.etcdctl(line.split(' '));
    return /Error: (.*)/.exec(stderr)?.[1] ?? stdout.trim();
  };
  try {
    expect(await outcome('put a1 x --user ann:a')).toBe('OK');
    expect(await outcome('put b1 x --user ann:a')).toBe('etcdserver: permission denied');
    expect(await outcome('put a1 x')).toBe('etcdserver: user name is empty');
    expect(await outcome('user list --user root:r')).toBe('ann\nroot');
  } finally {
    await restored.stop();
  }
});

test('the restored cluster rejects a member of the old cluster', async () => {
  const restored = await TestCluster.start({
    members: 2,
    before: (cluster) => restoreAll(cluster, backup),
  });
  try {
    // Start a member of the old cluster at the address of a new member.
    const [, second] = restored.members;
    const [old] = source.members;
    if (second === undefined || old === undefined) throw new Error('members are there');
    await second.process.stop('SIGTERM');
    await old.process.stop('SIGTERM');
    fs.rmSync(second.dataDir, { recursive: true });
    fs.cpSync(old.dataDir, second.dataDir, { recursive: true });
    // The old cluster must not replicate to the copy, which would make the original look reverted.
    source.startMember(old);
    await source.ready();
    restored.startMember(second);
    await until('the old member is rejected', () => {
      const reported = second.process.output + (restored.members[0]?.process.output ?? '');
      return second.process.exit !== null || reported.includes('cluster ID mismatch');
    });
    const put = await etcdctl((restored.members[0] as { clientUrl: string }).clientUrl, [
      'put',
      'a',
      'b',
      '--command-timeout',
      '2s',
    ]);
    expect(put.code).not.toBe(0);
    await second.process.stop('SIGKILL');
    await source.ready();
  } finally {
    await restored.stop();
  }
});

test('a backup contains every write that its member has acknowledged', async () => {
  const [member] = source.members;
  const client = new RawClient(member?.clientUrl ?? '');
  for (let i = 0; i < 5; i++) {
    const put = await client.put({ key: encodeUtf8('own'), value: encodeUtf8(`${i}`) });
    const file = at(`own-${i}`);
    await etcdctl(member?.clientUrl ?? '', ['snapshot', 'save', file]);
    const { revision } = await statusOf(file);
    expect(revision).toBeGreaterThanOrEqual(put.header?.revision ?? Number.NaN);
  }
  client.close();
});

test('truncated, damaged and foreign files are rejected with a reason, and leave no directory', async () => {
  const bytes = fs.readFileSync(backup);
  const flip = (...offsets: number[]): Buffer => {
    const copy = Buffer.from(bytes);
    for (const offset of offsets) copy[offset] = (copy[offset] as number) ^ 0x10;
    return copy;
  };
  const table: [string, Buffer, RegExp][] = [
    ['empty', Buffer.alloc(0), /not a Conclave backup/],
    ['text', Buffer.from('hello\n'.repeat(200)), /not a Conclave backup/],
    ['head-cut', bytes.subarray(0, 30), /not an etcd database file/],
    ['heads-flipped', flip(60, 4_096 + 60), /not an etcd database file/],
    ['head-flipped', flip(60), /SHA-256 checksum mismatch/],
    ['row-flipped', flip(bytes.length >> 1), /SHA-256 checksum mismatch/],
    ['sum-flipped', flip(bytes.length - 5), /SHA-256 checksum mismatch/],
    ['byte-cut', bytes.subarray(0, bytes.length - 1), /the file is truncated/],
    ['sum-cut', bytes.subarray(0, bytes.length - 32), /SHA-256 checksum is missing/],
    ['block-cut', bytes.subarray(0, bytes.length - 512), /the file is truncated/],
    ['longer', Buffer.concat([bytes, bytes]), /SHA-256 checksum is missing/],
  ];
  for (const [name, content, reason] of table) {
    fs.writeFileSync(at(name), content);
    const dataDir = at(`of-${name}`);
    const refused = await conclavectl('snapshot', 'restore', at(name), '--data-dir', dataDir);
    expect([name, refused.code, refused.stdout]).toEqual([name, 1, '']);
    expect(refused.stderr).toMatch(reason);
    expect(fs.existsSync(dataDir)).toBe(false);
    expect((await conclavectl('snapshot', 'status', at(name))).stderr).toMatch(reason);
  }
  const missing = await conclavectl('snapshot', 'restore', at('none'), '--data-dir', at('of-none'));
  expect([missing.code, fs.existsSync(at('of-none'))]).toEqual([1, false]);
  expect(missing.stderr).toMatch(/no such file/);
});

test('--skip-hash-check accepts a file without its checksum, but still verifies the keys', async () => {
  const bytes = fs.readFileSync(backup);
  fs.writeFileSync(at('unsummed'), bytes.subarray(0, bytes.length - 32));
  const dataDir = at('of-unsummed');
  const args = ['snapshot', 'restore', at('unsummed'), '--data-dir', dataDir, '--skip-hash-check'];
  expect(await conclavectl(...args)).toMatchObject({ code: 0, stderr: '' });
  // An arbitrary offset could be in the unused part of a page, so change the large value.
  const offset = bytes.indexOf(LARGE_VALUE);
  expect(offset).toBeGreaterThan(0);
  bytes[offset] = (bytes[offset] as number) ^ 1;
  fs.writeFileSync(at('unsummed'), bytes);
  fs.rmSync(dataDir, { recursive: true });
  expect((await conclavectl(...args)).stderr).toMatch(/the backup records|is corrupt/);
  expect(fs.existsSync(dataDir)).toBe(false);
});

test('restore rejects a non-empty directory and invalid cluster flags', async () => {
  fs.mkdirSync(at('full'));
  fs.writeFileSync(at('full/mine'), 'x');
  const full = await conclavectl('snapshot', 'restore', backup, '--data-dir', at('full'));
  expect(full.stderr).toContain(`data-dir "${at('full')}" is not empty`);
  expect(fs.readdirSync(at('full'))).toEqual(['mine']);
  const wrong = async (...more: string[]): Promise<CommandResult> =>
    conclavectl('snapshot', 'restore', backup, '--data-dir', at('unmade'), ...more);
  expect(await wrong('--name', 'x', '--initial-cluster', 'y=http://h:1')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`couldn't find local name "x"`) as string,
  });
  expect((await wrong('--bump-revision', '5')).stderr).toContain('must be used together');
  expect((await wrong('--mark-compacted')).stderr).toContain('must be used together');
  expect(fs.existsSync(at('unmade'))).toBe(false);
});

test('after a restore with a bumped revision, old watches are canceled as compacted', async () => {
  const { revision } = await statusOf(backup);
  const flags = ['--bump-revision', '1000000', '--mark-compacted'];
  const restored = await TestCluster.start({
    members: 1,
    before: (cluster) => restoreAll(cluster, backup, flags),
  });
  try {
    const get = await restored.etcdctl(['get', 'last', '-w', 'json']);
    expect(JSON.parse(get.stdout)).toMatchObject({
      header: { revision: revision + 1_000_000 },
      count: 1,
    });
    const old = await restored.etcdctl(['get', 'last', '--rev', String(revision + 5)]);
    expect(old.stderr).toContain('required revision has been compacted');
    const watch = await run(
      'etcdctl',
      ['--endpoints', restored.endpoints, 'watch', 'last', '--rev', String(revision)],
      { env: { ETCDCTL_API: '3' } },
    );
    expect(watch.stdout + watch.stderr).toContain('compacted');
    const put = await restored.etcdctl(['put', 'last', 'two', '-w', 'json']);
    expect(JSON.parse(put.stdout).header.revision).toBeGreaterThan(1e12);
  } finally {
    await restored.stop();
  }
});

test('no member starts on an interrupted restore, and the restore can be repeated', async () => {
  const dataDir = at('killed');
  fs.mkdirSync(join(dataDir, 'restoring', 'member'), { recursive: true });
  const [client, peer] = await freePorts(2);
  const node = await run(process.execPath, [
    bundle('node'),
    '--data-dir',
    dataDir,
    `--listen-client-urls=http://127.0.0.1:${client}`,
    `--advertise-client-urls=http://127.0.0.1:${client}`,
    `--listen-peer-urls=http://127.0.0.1:${peer}`,
  ]);
  expect(node.code).not.toBe(0);
  expect(node.stdout + node.stderr).toContain('did not finish; run the restore again');
  const again = await conclavectl('snapshot', 'restore', backup, '--data-dir', dataDir);
  expect(again).toMatchObject({ code: 0 });
  expect(fs.readdirSync(dataDir)).toEqual(['member']);
  // A restore that was killed after moving the member directory can be repeated too.
  fs.mkdirSync(join(dataDir, 'restoring'));
  const third = await conclavectl('snapshot', 'restore', backup, '--data-dir', dataDir);
  expect([third.code, third.stdout]).toEqual([0, again.stdout]);
  expect(fs.readdirSync(dataDir)).toEqual(['member']);
  const fourth = await conclavectl('snapshot', 'restore', backup, '--data-dir', dataDir);
  expect(fourth.stderr).toContain(
    'is not empty; specify a new directory, or move member out of it',
  );
});

describe('a backup of several chunks', () => {
  beforeAll(async () => {
    const client = new RawClient(source.endpoints);
    for (let i = 0; i < 40; i++)
      await client.put({ key: encodeUtf8(`large-${i}`), value: LARGE_VALUE });
    client.close();
    await catchUp(addresses(source));
  });

  test('a backup under load contains all writes up to one revision, and none after it', async () => {
    const writers = ['a', 'b'].map((prefix) =>
      new Writer(prefix, (source.gateways[0] as { clientUrl: string }).clientUrl).start(),
    );
    try {
      for (let round = 0; round < 3; round++) {
        const file = at(`load-${round}`);
        const put = await source.etcdctl(['put', `mark-${round}`, 'x', '-w', 'json']);
        const { revision } = JSON.parse(put.stdout).header as { revision: number };
        const [member] = source.members;
        const saved = await conclavectl(
          'snapshot',
          'save',
          file,
          '--endpoints',
          member?.clientUrl ?? '',
        );
        expect(saved).toMatchObject({ code: 0 });
        const status = await statusOf(file);
        expect(await hashes(addresses(source), status.revision)).toEqual([
          status.hash,
          status.hash,
        ]);
        // The serving member may lag slightly behind the one that acknowledged the put.
        expect(status.revision).toBeGreaterThan(revision - 2_000);
      }
    } finally {
      await Promise.all(writers.map((writer) => writer.stop()));
    }
  });

  test('a save reconnects and resumes after a broken connection', async () => {
    const target = source.members[1]?.clientUrl ?? '';
    const proxy = await cuttingProxy(target, (n) => (n < 3 ? 1_200_000 : Number.POSITIVE_INFINITY));
    try {
      const saved = await conclavectl('snapshot', 'save', at('cut'), '--endpoints', proxy.url);
      expect(saved.code).toBe(0);
      expect(saved.stderr.match(/retrying/g)).toHaveLength(3);
      expect(saved.stderr).not.toContain('starting over');
      expect((await statusOf(at('cut'))).totalSize).toBeGreaterThan(4_000_000);
      expect([proxy.connections(), fs.existsSync(at('cut.part'))]).toEqual([4, false]);
    } finally {
      proxy.close();
    }
  });

  test('a killed save is resumed by the next one, or restarted if the member has restarted', async () => {
    const member = source.members[1];
    if (member === undefined) throw new Error('a second member is there');
    const killed = async (): Promise<number> => {
      const proxy = await cuttingProxy(member.clientUrl, () => 2_000_000, true);
      const save = startApp('cli', ['snapshot', 'save', at('k'), '--endpoints', proxy.url]);
      const size = (): number => fs.statSync(at('k.part'), { throwIfNoEntry: false })?.size ?? 0;
      await until('a part is there', () => size() > 1_000_000);
      await save.stop('SIGKILL');
      proxy.close();
      return size();
    };
    const received = await killed();
    const second = await conclavectl('snapshot', 'save', at('k'), '--endpoints', member.clientUrl);
    expect(second.stderr).toContain(`resuming ${at('k.part')} at byte ${received}`);
    expect(second.stderr).not.toContain('starting over');
    await statusOf(at('k'));
    await killed();
    await member.process.stop('SIGKILL');
    source.startMember(member);
    await source.ready();
    const third = await conclavectl('snapshot', 'save', at('k'), '--endpoints', member.clientUrl);
    expect([third.code, third.stderr.match(/starting over/g)?.length]).toEqual([0, 1]);
    await statusOf(at('k'));
  });
});

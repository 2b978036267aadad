/**
 * Start-up and shutdown of a member: exit codes, log lines, signals and listeners. Also
 * covers killed and paused processes, and output that is not read.
 */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { type Socket, connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeUtf8 } from '@conclave/base';
import { sampledEach } from '@conclave/testkit/exhaustive';
import {
  type MemberSlot,
  SEGMENT_FLAGS,
  TestCluster,
  memberAddressFlags,
} from '../testing/cluster/cluster.js';
import { FullWatcher, Writer, hashesAt, missingWrites } from '../testing/cluster/load.js';
import { leaderOf } from '../testing/cluster/membership.js';
import { freePorts } from '../testing/ports.js';
import {
  type Exit,
  type TestProcess,
  bundle,
  healthy,
  httpGet,
  run,
  startApp,
  until,
} from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';

const key = encodeUtf8;

const root = mkdtempSync(join(tmpdir(), 'conclave-start-'));
let running: TestProcess[] = [];

afterEach(async () => {
  await Promise.all(running.map((p) => p.stop('SIGKILL')));
  running = [];
});

interface NodeAddresses {
  readonly dataDir: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
}

let places = 0;

async function place(): Promise<NodeAddresses> {
  const [client, peer] = await freePorts(2);
  return {
    dataDir: join(root, `d${++places}`),
    clientUrl: `http://127.0.0.1:${client}`,
    peerUrl: `http://127.0.0.1:${peer}`,
  };
}

function flagsOf(at: NodeAddresses): string[] {
  return [
    ...memberAddressFlags({ name: 'default', ...at }),
    '--initial-cluster',
    `default=${at.peerUrl}`,
    ...SEGMENT_FLAGS,
  ];
}

function start(args: readonly string[], env: Record<string, string> = {}): TestProcess {
  const node = startApp('node', args, env);
  running.push(node);
  return node;
}

function ready(process: TestProcess, clientUrl: string): Promise<void> {
  return healthy({ name: 'the node', clientUrl, process });
}

/** Waits for the process to exit, and returns its code and output. */
async function ended(
  args: readonly string[],
  env: Record<string, string> = {},
): Promise<{ exit: Exit; output: string }> {
  const node = start(args, env);
  const exit = await node.ended;
  return { exit, output: node.output };
}

describe('command line', () => {
  test('--version prints four lines and exits with 0', async () => {
    const { code, stdout } = await run(process.execPath, [bundle('node'), '--version']);
    expect(code).toBe(0);
    expect(stdout).toMatch(
      /^etcd Version: 3\.7\.\d+\nConclave Version: \d+\.\d+\.\d+\nGit SHA: [\da-f]{8}(-dirty)?\nNode Version: \d+\.\d+\.\d+\nNode OS\/Arch: \w+\/\w+\n$/,
    );
  });

  test('the bundle is directly executable', async () => {
    expect((await run(bundle('node'), ['--version'])).code).toBe(0);
    expect((await run(bundle('gateway'), ['--version'])).code).toBe(0);
  });

  test('an unknown flag exits with 2 and suggests the closest one', async () => {
    const { code, stderr } = await run(process.execPath, [
      bundle('node'),
      '--listen-clent-urls',
      'x',
    ]);
    expect(code).toBe(2);
    expect(stderr).toContain('flag provided but not defined: -listen-clent-urls');
    expect(stderr).toContain('did you mean --listen-client-urls?');
  });

  test('an unimplemented flag exits with 1 and one line', async () => {
    const flag = '--experimental-enable-v2v3';
    const { code, stderr } = await run(process.execPath, [bundle('node'), flag, 'v2']);
    expect(code).toBe(1);
    expect(stderr).toContain(`${flag} is not supported yet`);
  });

  test('an unknown environment variable only causes a warning', async () => {
    const at = await place();
    const node = start(flagsOf(at), { ETCD_NO_SUCH_THING: '1' });
    await ready(node, at.clientUrl);
    expect(node.output).toContain('unrecognized environment variable ETCD_NO_SUCH_THING');
  });

  test('a config file can supply all settings', async () => {
    const at = await place();
    const file = join(root, 'conf.yml');
    writeFileSync(
      file,
      `name: filed\ndata-dir: ${at.dataDir}\nlisten-client-urls: ${at.clientUrl}\n` +
        `advertise-client-urls: ${at.clientUrl}\nlisten-peer-urls: ${at.peerUrl}\n` +
        `initial-advertise-peer-urls: ${at.peerUrl}\ninitial-cluster: filed=${at.peerUrl}\n`,
    );
    const node = start(['--config-file', file]);
    await ready(node, at.clientUrl);
    expect(node.output).toContain('"name":"filed"');
  });
});

describe('listeners', () => {
  test('a client or peer URL in use exits with 1 and is named in the error', async () => {
    const at = await place();
    const first = start(flagsOf(at));
    await ready(first, at.clientUrl);
    for (const which of ['clientUrl', 'peerUrl'] as const) {
      const other = { ...(await place()), [which]: at[which] };
      const { exit, output } = await ended(flagsOf(other));
      expect(exit).toEqual({ code: 1, signal: null });
      const fatal = output.split('\n').filter((line) => line.includes('"level":"fatal"'));
      expect(fatal.length).toBe(1);
      expect(JSON.parse(fatal[0] as string)).toMatchObject({
        msg:
          `cannot start: cannot listen at ${at[which]}: listen EADDRINUSE: address already in use ` +
          `${new URL(at[which]).host}; stop the process that uses this address, or choose a different URL`,
        code: 'listen-failed',
      });
    }
    expect(first.exit).toBeNull();
  });

  test('several listeners work, including a Unix socket that a killed node has left', async () => {
    const at = await place();
    const [second] = await freePorts(1);
    const socket = join(root, 'client.sock');
    const more = `http://127.0.0.1:${second}`;
    const flags = [...flagsOf(at), `--listen-client-urls=${at.clientUrl},${more},unix://${socket}`];
    const killed = start(flags);
    await ready(killed, at.clientUrl);
    await killed.stop('SIGKILL');
    expect(existsSync(socket)).toBe(true);
    const node = start(flags);
    await ready(node, at.clientUrl);
    expect((await httpGet(`${more}/health`)).status).toBe(200);
    const status = await new Promise((resolve) => {
      get({ socketPath: socket, path: '/health' }, (r) => resolve(r.resume().statusCode));
    });
    expect(status).toBe(200);
    const client = new RawClient(`unix:${socket}`);
    await client.put({ key: key('over'), value: key('a socket') });
    client.close();
    await node.stop('SIGTERM');
    expect(existsSync(socket)).toBe(false);
  });
});

/** Sends the HTTP/2 preface and never reads. */
function neverReads(url: string): Socket {
  const { hostname, port } = new URL(url);
  const socket = connect(Number(port), hostname);
  socket.on('error', () => undefined);
  socket.pause();
  socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  socket.write(Uint8Array.of(0, 0, 0, 4, 0, 0, 0, 0, 0));
  return socket;
}

describe('signals', () => {
  sampledEach<[NodeJS.Signals, number]>(
    test,
    [['SIGTERM', 143]],
    [['SIGINT', 130]],
  )(
    '%s stops a node with shell exit code %i, under load and with open streams',
    async (signal, code) => {
      const at = await place();
      // Run under a shell, to observe the exit code that scripts see.
      const script =
        '"$@" & child=$!; trap "" TERM INT; echo "pid $child"; wait $child; echo "code $?"';
      const shell = spawn('sh', [
        '-c',
        script,
        'sh',
        process.execPath,
        bundle('node'),
        ...flagsOf(at),
      ]);
      let output = '';
      shell.stdout.on('data', (chunk) => (output += String(chunk)));
      shell.stderr.on('data', (chunk) => (output += String(chunk)));
      const over = new Promise((done) => shell.once('close', done));
      await until(
        'it serves',
        async () => (await httpGet(`${at.clientUrl}/health`)).status === 200,
      );
      const writers = [1, 2].map((i) => new Writer(`w${i}`, at.clientUrl, 2).start());
      const watcher = new FullWatcher(at.clientUrl);
      const idle = new RawClient(at.clientUrl);
      const watch = idle.watch({ response: () => undefined, end: () => undefined });
      for (let i = 0; i < 100; i++) watch.create({ key: key(`idle/${i}`) });
      const lazy = neverReads(at.clientUrl);
      await until('some writes', () => writers.every((w) => w.acknowledged.size > 20));
      const pid = Number(/pid (\d+)/.exec(output)?.[1]);
      process.kill(pid, signal);
      await over;
      await Promise.all(writers.map((w) => w.stop()));
      watcher.close();
      watch.close();
      idle.close();
      lazy.destroy();
      expect(output).toContain(`code ${code}`);
      expect(output).toContain('received signal; shutting down');
      const again = start(flagsOf(at));
      await ready(again, at.clientUrl);
      const reader = new RawClient(at.clientUrl);
      for (const writer of writers) expect(await missingWrites(reader, writer)).toEqual([]);
      reader.close();
    },
  );

  sampledEach<number>(
    test,
    [2],
    [5],
  )('%i immediate starts on the same ports lose nothing after SIGKILL', async (rounds) => {
    const at = await place();
    const written: string[] = [];
    for (let round = 0; round < rounds; round++) {
      const node = start(flagsOf(at));
      await ready(node, at.clientUrl);
      const client = new RawClient(at.clientUrl);
      const kvs = (await client.range({ key: key('r/'), rangeEnd: key('r0') })).kvs;
      expect(kvs.map((kv) => Buffer.from(kv.key).toString())).toEqual(written);
      for (let i = 0; i < 20; i++) {
        const name = `r/${round}/${String(i).padStart(2, '0')}`;
        await client.put({ key: key(name) });
        written.push(name);
      }
      client.close();
      node.kill('SIGKILL');
      await node.ended;
    }
  });

  test('a second signal has no additional effect', async () => {
    const at = await place();
    const node = start(flagsOf(at));
    await ready(node, at.clientUrl);
    node.kill('SIGTERM');
    node.kill('SIGTERM');
    node.kill('SIGTERM');
    const exit = await node.ended;
    expect(node.output.match(/received signal; shutting down/g)).toHaveLength(1);
    // On an overloaded machine the shutdown times out, as it would after one signal.
    const isLate = node.output.includes('graceful shutdown timed out after 5000 ms');
    expect(exit).toEqual(isLate ? { code: 1, signal: null } : { code: null, signal: 'SIGTERM' });
  });
});

test('a node keeps running when its output pipe is closed', async () => {
  const at = await place();
  const node = start([...flagsOf(at), '--log-level', 'debug']);
  await ready(node, at.clientUrl);
  node.child.stdout?.destroy();
  node.child.stderr?.destroy();
  const client = new RawClient(at.clientUrl);
  for (let i = 0; i < 50; i++) await client.put({ key: key(`quiet/${i}`) });
  // Each of these connections causes a log line.
  for (let i = 0; i < 5; i++) neverReads(at.peerUrl).destroy();
  for (let i = 0; i < 50; i++) await client.put({ key: key(`quiet/${i}`) });
  client.close();
  expect((await httpGet(`${at.clientUrl}/health`)).status).toBe(200);
  expect(node.exit).toBeNull();
  // The pipes are closed, so wait for the exit event.
  const over = new Promise((done) => node.child.once('exit', (_code, signal) => done(signal)));
  node.kill('SIGTERM');
  expect(await over).toBe('SIGTERM');
});

test('a node keeps running when its output pipe is full', async () => {
  const at = await place();
  const node = start([...flagsOf(at), '--log-level', 'debug']);
  await ready(node, at.clientUrl);
  node.child.stdout?.pause();
  node.child.stderr?.pause();
  const client = new RawClient(at.clientUrl);
  for (let i = 0; i < 200; i++) await client.put({ key: key(`stuck/${i % 10}`) });
  client.close();
  expect((await httpGet(`${at.clientUrl}/health`)).status).toBe(200);
  const over = new Promise((done) => node.child.once('exit', (_code, signal) => done(signal)));
  node.kill('SIGTERM');
  expect(await over).toBe('SIGTERM');
});

describe('three members', () => {
  let cluster: TestCluster;

  beforeAll(async () => {
    cluster = await TestCluster.start({ members: 3, failover: true });
  });

  afterAll(() => (cluster as TestCluster | undefined)?.stop());

  async function leader(among: readonly MemberSlot[]): Promise<MemberSlot | null> {
    for (const member of among) {
      const client = new RawClient(member.clientUrl, { deadlineMs: 1_000 });
      try {
        const status = await client.status();
        if (status.leader !== 0n && status.leader === status.header?.memberId) return member;
      } catch {
        // Try the next member.
      } finally {
        client.close();
      }
    }
    return null;
  }

  test('a paused leader is replaced and steps down, without data loss', async () => {
    const old = await leaderOf(cluster);
    const others = cluster.members.filter((m) => m !== old);
    const writers = others.map((m, i) => new Writer(`stop${i}`, m.clientUrl).start());
    const stale = new Writer('stale', old.clientUrl).start();
    await until('some writes', () => writers.every((w) => w.acknowledged.size > 10));
    old.process.kill('SIGSTOP');

    await until('another leader', async () => (await leader(others)) !== null);
    const before = writers.map((w) => w.acknowledged.size);
    old.process.kill('SIGCONT');
    const client = new RawClient(old.clientUrl);
    await until('the old one follows', async () => {
      const status = await client.status();
      return status.leader !== 0n && status.leader !== status.header?.memberId;
    });
    await until('writes go on', () =>
      [...writers].every((w, i) => w.acknowledged.size > (before[i] as number) + 10),
    );
    await Promise.all([...writers, stale].map((w) => w.stop()));
    expect(old.process.exit).toBeNull();
    for (const writer of [...writers, stale]) {
      expect(await missingWrites(client, writer)).toEqual([]);
    }
    const revision = (await client.range({ key: key('x') })).header?.revision ?? 0;
    const clients = cluster.members.map((m) => new RawClient(m.clientUrl));
    expect(new Set(await hashesAt(clients, revision)).size).toBe(1);
    for (const c of [client, ...clients]) c.close();
  });
});

test('the response to / names the paths of the console and the API', async () => {
  const at = await place();
  await ready(start(flagsOf(at)), at.clientUrl);
  const root = await fetch(at.clientUrl);
  const paths = (await root.text()).match(/\/\S+/g) ?? [];
  const pages = await Promise.all(paths.map((path) => httpGet(`${at.clientUrl}${path}`)));
  expect([root, ...pages].map(({ status }) => status)).toEqual([404, 200, 200]);
});

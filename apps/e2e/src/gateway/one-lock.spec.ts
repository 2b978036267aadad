/**
 * Thirty workers in every kind of client increment one counter under one lock, through two gateways with
 * TLS and authentication. Meanwhile, the gateways and the leader are killed and frozen.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { TestCluster } from '../testing/cluster/cluster.js';
import { SecuredSite, type ServerSlot } from '../testing/conformance/secured-site.js';
import { type ProgramKind, buildWorker, runSdkWorker } from '../testing/lock-workers/workers.js';
import { TestProcess, until } from '../testing/process.js';

jest.setTimeout(1_200_000);

const WORKERS = 30;
/** Longer than any fault, so that every holder keeps its lock. */
const TTL_SECONDS = 30;
/** Longer than an election, and than the time after which the clients choose another gateway. */
const FROZEN_MS = 10_000;
const PROGRESS_MS = 300_000;

type Kind = ProgramKind | 'sdk';

let site: SecuredSite;
let cluster: TestCluster;
/** Each worker leads a process group, because the shell scripts have children. */
const groups: TestProcess[] = [];
const file = (name: string): string => join(cluster.directory, name);

afterEach(async () => {
  for (const { exit, pid } of groups.splice(0)) if (exit === null) process.kill(-pid, 'SIGKILL');
  await site?.stop();
});

/** Returns the name of each worker, and a promise that rejects if it fails. */
async function startWorkers(kinds: readonly Kind[]): Promise<Map<string, Promise<void>>> {
  writeFileSync(file('log'), '');
  const login = ['--endpoints', cluster.endpoints, '--user', 'app:secret', '--dial-timeout=30s'];
  const flags = [...cluster.pki.clientFlags('shared'), ...login];
  const env = { ...site.settings, TTL: String(TTL_SECONDS), no_proxy: '127.0.0.1' };
  const commands = new Map<Kind, (name: string) => string[]>();
  for (const kind of kinds)
    if (kind !== 'sdk') commands.set(kind, await buildWorker(kind, cluster.directory, flags));
  const work = async (kind: Kind, name: string): Promise<void> => {
    const command = commands.get(kind)?.(name);
    if (command === undefined) {
      const client = site.connect('app');
      return runSdkWorker(client, name, cluster.directory, TTL_SECONDS);
    }
    const worker = new TestProcess('setsid', ['env', '-C', cluster.directory, ...command], env);
    groups.push(worker);
    if ((await worker.ended).code !== 0) throw new Error(`${name} has failed: ${worker.output}`);
  };
  return new Map(
    Array.from({ length: WORKERS }, (_, i) => {
      const kind = kinds[i % kinds.length]!;
      return [`${kind}-${i}`, work(kind, `${kind}-${i}`)];
    }),
  );
}

async function kill(server: ServerSlot): Promise<void> {
  await server.process.stop('SIGKILL');
  site.restart(server);
}

async function freeze({ process }: ServerSlot): Promise<void> {
  process.kill('SIGSTOP');
  await pause(FROZEN_MS);
  process.kill('SIGCONT');
}

const lines = (): string[] => readFileSync(file('log'), 'utf8').split('\n').slice(0, -1);

test('seven kinds of client never overlap, lose no increment, and all get their turn', async () => {
  const kinds: Kind[] = ['curl', 'python', 'go', 'sdk', 'conclavectl', 'etcdctl', 'concurrency'];
  site = await SecuredSite.start(3);
  ({ cluster } = site);
  await site.admin.kv.put('app/counter', '0');
  const workers = await startWorkers(kinds);
  const finished = Promise.all(workers.values());
  const everyoneWorks = async (): Promise<void> => {
    const from = lines().length;
    const idle = (): string[] => {
      const active = new Set(
        lines()
          .slice(from)
          .map((line) => line.split(' ')[1]),
      );
      return [...workers.keys()].filter((name) => !active.has(name));
    };
    const done = until('each worker has had the lock', () => idle().length === 0, PROGRESS_MS);
    await Promise.race([finished, done.catch(() => expect(idle()).toEqual([]))]);
  };

  await everyoneWorks();
  for (const fault of [kill, freeze]) {
    for (const target of [
      () => cluster.gateways[0]!,
      () => site.leader(),
      () => cluster.gateways[1]!,
    ]) {
      await fault(await target());
      await cluster.ready();
      await everyoneWorks();
    }
  }
  writeFileSync(file('stop'), '');
  await finished;

  const actual = lines();
  const expected = actual
    .filter((line) => line.startsWith('begin'))
    .flatMap((line, i) => [line, `${line.replace('begin', 'end')} ${i + 1}`]);
  expect(actual).toEqual(expected);
  expect((await site.admin.kv.get('app/counter'))?.text()).toBe(String(expected.length / 2));
});

/**
 * Workers that increment `app/counter` under the lock `app/lock`, one for each kind of client. Each appends
 * `begin NAME` and `end NAME COUNT` to the file `log`, and exits once the file `stop` exists.
 */
import { appendFileSync, copyFileSync, existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { type Client, put } from '@conclave/sdk';
import { PYTHON_WITH_CLIENT } from '../client-tools.js';
import { NEWEST_ETCD } from '../etcd/releases.js';
import { buildGoProgram } from '../go-program.js';
import { REPO_ROOT } from '../paths.js';
import { bundle, run } from '../process.js';

export type ProgramKind = 'curl' | 'python' | 'go' | 'conclavectl' | 'etcdctl' | 'concurrency';

/** Builds a worker in `directory`, and returns its command for a name. `flags` are those of etcdctl. */
export async function buildWorker(
  kind: ProgramKind,
  directory: string,
  flags: readonly string[],
): Promise<(name: string) => string[]> {
  const script = join(__dirname, 'worker.sh');
  if (kind === 'python')
    return (name) => [...PYTHON_WITH_CLIENT, join(__dirname, 'worker.py'), name];
  if (kind === 'curl') return (name) => ['sh', script, name];
  if (kind === 'etcdctl') return (name) => ['sh', script, name, NEWEST_ETCD.etcdctl, ...flags];
  if (kind === 'conclavectl')
    return (name) => ['sh', script, name, process.execPath, bundle('cli'), ...flags];
  if (kind === 'go') {
    const program = await buildGoProgram(join(__dirname, 'worker.go'), directory);
    return (name) => [program, name];
  }
  const home = join(directory, kind);
  mkdirSync(home);
  const add = (folder: string, file: string): string => {
    copyFileSync(join(folder, file), join(home, file));
    return file;
  };
  for (const file of ['go.mod', 'go.sum']) add(join(REPO_ROOT, 'tools/bench/client'), file);
  const built = await run('go', ['build', '-o', 'worker', add(__dirname, 'etcd-worker.go')], {
    cwd: home,
    timeoutMs: 600_000,
  });
  if (built.code !== 0) throw new Error(`cannot build the worker for ${kind}: ${built.stderr}`);
  return (name) => [join(home, 'worker'), name];
}

export async function runSdkWorker(
  client: Client,
  name: string,
  directory: string,
  ttl: number,
): Promise<void> {
  const log = (line: string): void => appendFileSync(join(directory, 'log'), `${line}\n`);
  while (!existsSync(join(directory, 'stop'))) {
    await client.lock('app/lock', { ttl }, async ({ held }) => {
      log(`begin ${name}`);
      const count = Number((await client.kv.get('app/counter'))?.text()) + 1;
      await client.kv.txn({ if: [held], do: [put('app/counter', String(count))] });
      log(`end ${name} ${count}`);
    });
  }
}

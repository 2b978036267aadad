/**
 * Runs each program briefly so that it writes its code cache (see tools/build/launcher.cjs). This is for
 * installations that are read-only at run time, such as the container image.
 *
 *   node tools/run.cjs tools/release/code-cache.ts FOLDER      FOLDER contains the programs
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '@conclave/testkit/ports';

const WAIT_MS = 60_000;
const POLL_MS = 100;

const folder = path.resolve(process.argv[2] ?? 'dist');
const data = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-code-'));
void main().finally(() => fs.rmSync(data, { recursive: true, force: true }));

async function main(): Promise<void> {
  const [client, peer, gateway, discovery] = (await freePorts(4)).map(
    (p) => `http://127.0.0.1:${p}`,
  );
  const memberFlags = [
    `--data-dir=${data}/node`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=default=${peer}`,
  ];
  await Promise.all([
    writeCache('conclave-node', memberFlags, () => writeCliCache(client as string)),
    writeCache('conclave-gateway', [`--endpoints=${peer}`, `--listen-client-urls=${gateway}`]),
    writeCache('conclave-discovery', [`--data-dir=${data}/d`, `--listen-client-urls=${discovery}`]),
  ]);
}

/** A cache holds only the functions that have run, so the command sends a request to the member. */
async function writeCliCache(endpoint: string): Promise<void> {
  const isHealthy = (): Promise<boolean> =>
    fetch(`${endpoint}/health`).then(
      (response) => response.ok,
      () => false,
    );
  const deadlineMs = Date.now() + WAIT_MS;
  while (!(await isHealthy()) && Date.now() < deadlineMs) await sleep(POLL_MS);
  fs.rmSync(path.join(folder, 'conclavectl.cache'), { force: true });
  const args = [path.join(folder, 'conclavectl.js'), `--endpoints=${endpoint}`, 'put', 'a', 'b'];
  spawnSync(process.execPath, args);
}

/** Runs a service until it has written its cache. */
async function writeCache(name: string, flags: string[], use?: () => Promise<void>): Promise<void> {
  const file = path.join(folder, `${name}.cache`);
  // An existing cache may belong to another build.
  fs.rmSync(file, { force: true });
  const args = [path.join(folder, `${name}.js`), ...flags, '--log-level', 'error'];
  const service = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(service, 'exit');
  await use?.();
  const deadlineMs = Date.now() + WAIT_MS;
  while (!fs.existsSync(file) && service.exitCode === null && Date.now() < deadlineMs) {
    await sleep(POLL_MS);
  }
  service.kill('SIGTERM');
  await exited;
  if (!fs.existsSync(file)) throw new Error(`${name} wrote no code cache`);
}

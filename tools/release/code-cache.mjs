// Runs each program briefly so that it writes its code cache (see tools/build/launcher.cjs). This is for
// installations that are read-only at run time, such as the container image.
//
//   node tools/release/code-cache.mjs FOLDER      FOLDER contains conclave-node.js and the other programs
import { spawn, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { freePorts } from '../testing/ports.mjs';

const WAIT_MS = 60_000;
const POLL_MS = 100;

const folder = path.resolve(process.argv[2] ?? 'dist');
const data = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-code-'));
try {
  const [client, peer, gateway, discovery] = (await freePorts(4)).map(
    (p) => `http://127.0.0.1:${p}`,
  );
  const dataDir = (what) => path.join(data, what);
  spawnSync(process.execPath, [path.join(folder, 'conclavectl.js'), 'version']);
  await Promise.all([
    writeCache('conclave-node', [
      ...[
        '--data-dir',
        dataDir('node'),
        '--listen-client-urls',
        client,
        '--listen-peer-urls',
        peer,
      ],
      ...['--advertise-client-urls', client, '--initial-advertise-peer-urls', peer],
      ...['--initial-cluster', `default=${peer}`],
    ]),
    writeCache('conclave-gateway', ['--endpoints', peer, '--listen-client-urls', gateway]),
    writeCache('conclave-discovery', [
      '--data-dir',
      dataDir('discovery'),
      '--listen-client-urls',
      discovery,
    ]),
  ]);
} finally {
  fs.rmSync(data, { recursive: true, force: true });
}

/** Runs a service until it has written its cache. */
async function writeCache(name, flags) {
  const file = path.join(folder, `${name}.cache`);
  // An existing cache may belong to another build.
  fs.rmSync(file, { force: true });
  const args = [path.join(folder, `${name}.js`), ...flags, '--log-level', 'error'];
  const service = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = new Promise((resolve) => service.once('exit', resolve));
  const deadlineMs = Date.now() + WAIT_MS;
  while (!fs.existsSync(file) && service.exitCode === null && Date.now() < deadlineMs) {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  service.kill('SIGTERM');
  await exited;
  if (!fs.existsSync(file)) throw new Error(`${name} wrote no code cache`);
}

/**
 * Runs a local cluster: `npm run cluster -- --members 3 --gateways 2 [--data DIR] [--base-port P] [--tls]`.
 * Log lines are prefixed with the process name; those of a normal start only go to DIR/startup.log.
 * A process that exits is restarted after half a second.
 * DIR/cluster.json lists the PID and URLs of each process, and is replaced atomically on every change.
 * Ctrl-C stops the cluster. `--tls` generates certificates in DIR/certs and enables mutual TLS.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as net from 'node:net';
import * as path from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { httpGet } from '../../apps/e2e/src/testing/process.js';
import { ROOT, formatJson, readJson, writeAtomically } from '../workspace/files.js';

interface Server {
  readonly name: string;
  readonly clientPort: number;
  /** Absent for a gateway. */
  readonly peerPort?: number;
  /** Absent while the process is down. */
  child?: ChildProcess;
}

const RESTART_MS = 500;
const READY_POLL_MS = 100;
/** A start that takes longer prints its log. */
const QUIET_MS = 30_000;
const STOP_MS = 10_000;
/** The highest port, the ninth member's peer port, is the base port plus 181. */
const BASE_PORT_MAX = 65_535 - 181;
/** The exit code of a member with invalid flags. A restart would fail in the same way. */
const EXIT_USAGE = 2;
/** A member exits by itself with this code only if it was removed from the cluster. */
const EXIT_REMOVED = 0;
const COLORS = [36, 33, 32, 35, 34, 31, 96, 93, 92];

const USAGE =
  'usage: npm run cluster -- [--members 3] [--gateways 2] [--data DIR] [--base-port 2379] ' +
  '[--tls] [-- member flags]';

const options = readOptions(process.argv.slice(2));
const { data, basePort, tls } = options;
const stateFile = path.join(data, 'cluster.json');
/** Records the settings that the data was created with, and the PID of the script that uses it. */
const ownerFile = path.join(data, 'owner.json');
const owner = { pid: process.pid, members: options.members, basePort, tls };
const certs = path.join(data, 'certs');

const url = (port?: number): string => `${tls ? 'https' : 'http'}://127.0.0.1:${port}`;
const log = (text: string): void => console.log(`cluster | ${text}`);
const members: Server[] = Array.from({ length: options.members }, (_, i) => ({
  name: `m${i + 1}`,
  peerPort: basePort + 101 + 10 * i,
  clientPort: options.gateways === 0 && i === 0 ? basePort : basePort + 100 + 10 * i,
}));
const gateways: Server[] = Array.from({ length: options.gateways }, (_, i) => ({
  name: `g${i + 1}`,
  clientPort: basePort + 10 * i,
}));
const servers = [...members, ...gateways];
let isStopping = false;
let isAnnounced = false;
/** The log lines so far. Null once lines are printed. */
let startupLog: string | null = '';
void main();

async function main(): Promise<void> {
  checkDataDirectory();
  await checkPortsAreFree();
  writeAtomically(ownerFile, `${JSON.stringify(owner)}\n`);
  fs.rmSync(stateFile, { force: true });
  // Later starts reuse the certificates.
  if (tls && !fs.existsSync(certs)) {
    const args = [
      path.join(ROOT, 'dist/conclavectl.js'),
      'certs',
      'init',
      certs,
      '--hosts=localhost',
    ];
    const made = spawnSync(process.execPath, args, { encoding: 'utf8' });
    if (made.status !== 0) fail(made.stderr.trim());
  }
  for (const server of servers) start(server);
  setTimeout(printStartupLog, QUIET_MS);
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void stop());
  const { ca, cert, key } = filesOf('user-root');
  const read = (file: string): Buffer => fs.readFileSync(file);
  const secrets = tls ? { ca: read(ca), cert: read(cert), key: read(key) } : undefined;
  // Wait for the members first, because a gateway logs requests that arrive before there is a leader.
  for (const { clientPort } of servers) {
    while ((await httpGet(`${url(clientPort)}/health`, secrets)).status !== 200)
      await sleep(READY_POLL_MS);
  }
  if (isStopping) return;
  writeAtomically(path.join(data, 'startup.log'), startupLog ?? '');
  startupLog = null;
  writeState();
  const [kind, served] = gateways.length > 0 ? ['gateways', gateways] : ['members', members];
  const endpoints = served.map(({ clientPort }) => url(clientPort).replace('http://', ''));
  log(`ready: ${kind} at ${endpoints.join()}; process list: ${stateFile}`);
  if (tls) log(`connect with --cacert ${ca} --cert ${cert} --key ${key}`);
  else log(`web console: http://${endpoints[0]}/console/`);
}

function readOptions(args: string[]) {
  const numbers: Record<string, number> = { '--members': 3, '--gateways': 2, '--base-port': 2379 };
  const rest = { data: path.resolve('cluster-data'), tls: false, extra: [] as string[] };
  for (let arg = args.shift(); arg !== undefined; arg = args.shift()) {
    const [name = '', inline] = arg.split(/=(.*)/s);
    if (name === '--help') {
      console.log(USAGE);
      process.exit(0);
    } else if (name === '--') rest.extra = args.splice(0);
    else if (arg === '--tls') rest.tls = true;
    else if (name === '--data') {
      rest.data = path.resolve((inline ?? args.shift()) || usage('--data requires a directory'));
    } else if (Object.hasOwn(numbers, name)) {
      const value = inline ?? args.shift() ?? '';
      if (!/^\d{1,5}$/.test(value)) usage(`${name} requires a number${value && `, got ${value}`}`);
      numbers[name] = Number(value);
    } else usage(`unknown flag ${name}; pass member flags after --`);
  }
  const within = (name: string, min: number, max: number): number =>
    numbers[name]! >= min && numbers[name]! <= max
      ? numbers[name]!
      : usage(`${name} must be between ${min} and ${max}`);
  const sizes = { members: within('--members', 1, 9), gateways: within('--gateways', 0, 9) };
  return { ...rest, ...sizes, basePort: within('--base-port', 1, BASE_PORT_MAX) };
}

function usage(problem: string): never {
  fail(`${problem}\n${USAGE}`, 2);
}

function fail(message: string, code = 1): never {
  console.error(message);
  process.exit(code);
}

/** Members store their peer ports at bootstrap, and two clusters cannot share a data directory. */
function checkDataDirectory(): void {
  let found: typeof owner;
  try {
    found = readJson(data, 'owner.json');
  } catch {
    return;
  }
  const reject = (problem: string): never =>
    fail(`${data}: ${problem}, or choose another directory with --data`);
  if (isRunning(found.pid)) {
    const advice = `stop it (or delete ${ownerFile} if that process is not a cluster)`;
    reject(`in use by the cluster with PID ${found.pid}; ${advice}`);
  }
  if (
    found.members !== owner.members ||
    found.basePort !== basePort ||
    (found.tls ?? false) !== tls
  ) {
    const flags = `--members ${found.members} --base-port ${found.basePort}`;
    reject(
      `created with ${flags} ${found.tls ? '--tls' : 'and without --tls'}; use the same flags`,
    );
  }
}

function isRunning(pid: number): boolean {
  try {
    return Number.isInteger(pid) && process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

/** A process whose port is in use would be restarted forever, so fail early. */
async function checkPortsAreFree(): Promise<void> {
  for (const port of servers.flatMap(({ clientPort, peerPort }) =>
    [clientPort, peerPort ?? []].flat(),
  )) {
    const probe = net.createServer().listen(port, '127.0.0.1');
    await once(probe, 'listening').catch(() =>
      fail(`port ${port} is in use; choose another --base-port`),
    );
    await once(probe.close(), 'close');
  }
}

function filesOf(name: string) {
  const file = (base: string): string => path.join(certs, base);
  return { ca: file('ca.crt'), cert: file(`${name}.crt`), key: file(`${name}.key`) };
}

/** Each kind has one certificate, for both clients and peers. */
function tlsFlags(kind: 'member' | 'gateway'): string[] {
  const { ca, cert, key } = filesOf(kind);
  const files = ['', 'peer-'].flatMap((side) => [
    `--${side}cert-file=${cert}`,
    `--${side}key-file=${key}`,
    `--${side}trusted-ca-file=${ca}`,
  ]);
  const peers = ['--peer-client-cert-auth', '--peer-cert-allowed-hostname=peer.conclave'];
  return tls ? [...files, '--client-cert-auth', ...(kind === 'member' ? peers : [])] : [];
}

function commandOf({ name, clientPort, peerPort }: Server): string[] {
  const shared = ['--name', name, '--listen-client-urls', url(clientPort)];
  if (peerPort === undefined) {
    const endpoints = `--endpoints=${members.map((member) => url(member.peerPort)).join()}`;
    return [
      path.join(ROOT, 'dist/conclave-gateway.js'),
      ...shared,
      endpoints,
      ...tlsFlags('gateway'),
    ];
  }
  return [
    path.join(ROOT, 'dist/conclave-node.js'),
    ...shared,
    `--data-dir=${path.join(data, name)}`,
    `--advertise-client-urls=${url(clientPort)}`,
    `--listen-peer-urls=${url(peerPort)}`,
    `--initial-advertise-peer-urls=${url(peerPort)}`,
    `--initial-cluster=${members.map((member) => `${member.name}=${url(member.peerPort)}`).join()}`,
    ...tlsFlags('member'),
    ...options.extra,
  ];
}

function start(server: Server): void {
  if (isStopping) return;
  const { name } = server;
  const child = spawn(process.execPath, commandOf(server), { stdio: ['ignore', 'pipe', 'pipe'] });
  server.child = child;
  forward(child.stdout, process.stdout, server);
  forward(child.stderr, process.stderr, server);
  child.on('exit', (code, signal) => {
    delete server.child;
    if (isStopping) return;
    printStartupLog();
    if (code !== null && code !== EXIT_REMOVED && !isAnnounced) {
      log(
        `${name} ${code === EXIT_USAGE ? 'rejected its flags' : 'failed to start'}; see the error above`,
      );
      process.exitCode = code;
      void stop();
    } else if (code === EXIT_REMOVED) {
      log(`${name} was removed from the cluster and will not be restarted. To add it again:`);
      log(`1. Run: etcdctl member add ${name} --peer-urls ${url(server.peerPort)}`);
      log(`2. Press Ctrl-C, then run: rm -r ${path.join(data, name)}`);
      log('3. Start the cluster again, appending: -- --initial-cluster-state existing');
    } else {
      log(`${name} exited (${signal ?? `code ${code}`}); restarting`);
      setTimeout(() => start(server), RESTART_MS);
    }
  });
  if (isAnnounced) writeState();
}

function forward(from: Readable, to: NodeJS.WriteStream, server: Server): void {
  const color = COLORS[servers.indexOf(server) % COLORS.length];
  const label = to.isTTY ? `\x1b[${color}m${server.name}\x1b[0m` : server.name;
  createInterface(from).on('line', (line) => {
    if (startupLog === null) to.write(`${label} | ${line}\n`);
    else startupLog += `${server.name} | ${line}\n`;
  });
}

function printStartupLog(): void {
  if (startupLog !== null) process.stderr.write(startupLog);
  startupLog = null;
}

function writeState(): void {
  isAnnounced = true;
  const describe = ({ name, child, clientPort, peerPort }: Server): object => ({
    name,
    pid: child?.pid ?? null,
    url: url(peerPort ?? clientPort),
    clientUrl: peerPort && url(clientPort),
  });
  const state = { members: members.map(describe), gateways: gateways.map(describe) };
  writeAtomically(stateFile, formatJson(state));
}

async function stop(): Promise<void> {
  if (isStopping) return;
  isStopping = true;
  log('stopping');
  const running = servers.flatMap(({ child }) => child ?? []);
  for (const child of running) child.kill('SIGTERM');
  setTimeout(() => running.forEach((child) => child.kill('SIGKILL')), STOP_MS);
  await Promise.all(running.map((child) => once(child, 'exit')));
  fs.rmSync(stateFile, { force: true });
  process.exit();
}

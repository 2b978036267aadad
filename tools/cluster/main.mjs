// Runs a local cluster: `npm run cluster -- --members 3 --gateways 2 [--data DIR] [--base-port P] [--tls]`.
// Log lines are prefixed with the process name. A process that exits is restarted after half a second.
// DIR/cluster.json lists the PID and URLs of each process, and is replaced atomically on every change.
// Ctrl-C stops the cluster. `--tls` generates certificates in DIR/certs and enables mutual TLS.
import { spawn, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const RESTART_MS = 500;
const READY_POLL_MS = 100;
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

const root = path.resolve(fileURLToPath(import.meta.url), '../../..');
const options = readOptions(process.argv.slice(2));
const stateFile = path.join(options.data, 'cluster.json');
/** Records the settings that the data was created with, and the PID of the script that uses it. */
const ownerFile = path.join(options.data, 'owner.json');

const certs = path.join(options.data, 'certs');
const url = (port) => `${options.tls ? 'https' : 'http'}://127.0.0.1:${port}`;
const members = Array.from({ length: options.members }, (_, i) => ({
  kind: 'member',
  name: `m${i + 1}`,
  peerPort: options.basePort + 101 + 10 * i,
  clientPort:
    options.gateways === 0 && i === 0 ? options.basePort : options.basePort + 100 + 10 * i,
}));
const gateways = Array.from({ length: options.gateways }, (_, i) => ({
  kind: 'gateway',
  name: `g${i + 1}`,
  clientPort: options.basePort + i,
}));
const processes = [...members, ...gateways];
const initialCluster = members.map((m) => `${m.name}=${url(m.peerPort)}`).join(',');
let stopping = false;
let announced = false;

checkDataDirectory();
await checkPortsAreFree();
fs.mkdirSync(options.data, { recursive: true });
fs.rmSync(stateFile, { force: true });
const { basePort, tls } = options;
const owner = { pid: process.pid, members: options.members, basePort, tls };
fs.writeFileSync(ownerFile, `${JSON.stringify(owner)}\n`);
if (tls) makeCertificates();
processes.forEach((process_, i) => {
  process_.color = COLORS[i % COLORS.length];
  start(process_);
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, stop);
// Wait for the members first, because a gateway logs requests that arrive before there is a leader.
await Promise.all(members.map(waitReady));
await Promise.all(gateways.map(waitReady));
if (!stopping) {
  writeState();
  log(
    `ready: ${gateways.length > 0 ? 'gateways' : 'members'} at ${clientEndpoints()}; process list: ${stateFile}`,
  );
  if (tls) {
    const { ca, cert, key } = filesOf('user-root');
    log(`connect with --cacert ${ca} --cert ${cert} --key ${key}`);
  } else log(`web console: http://${clientEndpoints().split(',')[0]}/console/`);
}

function readOptions(args) {
  const result = {
    members: 3,
    gateways: 2,
    data: 'cluster-data',
    basePort: 2379,
    tls: false,
    extra: [],
  };
  const numbers = { '--members': 'members', '--gateways': 'gateways', '--base-port': 'basePort' };
  for (let i = 0; i < args.length; i++) {
    const [name, inline] = args[i].split('=', 2);
    if (name === '--') {
      result.extra = args.slice(i + 1);
      break;
    }
    if (name === '--help') {
      console.log(USAGE);
      process.exit(0);
    }
    if (args[i] === '--tls') {
      result.tls = true;
      continue;
    }
    const value = inline ?? args[++i];
    if (name === '--data' && value) result.data = value;
    else if (numbers[name] && /^\d{1,5}$/.test(value ?? '')) result[numbers[name]] = Number(value);
    else if (numbers[name] || name === '--data') {
      usage(
        `${name} requires a ${numbers[name] ? 'number' : 'directory'}${value ? `, got ${value}` : ''}`,
      );
    } else usage(`unknown flag ${name}; pass member flags after --`);
  }
  if (result.members < 1 || result.members > 9) usage('--members must be between 1 and 9');
  if (result.gateways > 9) usage('--gateways must be between 0 and 9');
  if (result.basePort < 1 || result.basePort > BASE_PORT_MAX) {
    usage(`--base-port must be between 1 and ${BASE_PORT_MAX}`);
  }
  result.data = path.resolve(result.data);
  return result;
}

function usage(problem) {
  console.error(problem);
  console.error(USAGE);
  process.exit(2);
}

/** Members store their peer ports at bootstrap, and two clusters cannot share a data directory. */
function checkDataDirectory() {
  let found;
  try {
    found = JSON.parse(fs.readFileSync(ownerFile, 'utf8'));
  } catch {
    return;
  }
  const { pid, members: count, basePort, tls = false } = found;
  let problem = null;
  if (isRunning(pid))
    problem = `in use by the cluster with PID ${pid}; stop it (or delete ${ownerFile} if that process is not a cluster)`;
  else if (count !== options.members || basePort !== options.basePort || tls !== options.tls) {
    const flags = `--members ${count} --base-port ${basePort}`;
    problem = `created with ${flags} ${tls ? '--tls' : 'and without --tls'}; use the same flags`;
  }
  if (problem === null) return;
  console.error(`${options.data}: ${problem}, or choose another directory with --data`);
  process.exit(1);
}

function isRunning(pid) {
  try {
    return Number.isInteger(pid) && process.kill(pid, 0);
  } catch (error) {
    return error.code === 'EPERM';
  }
}

/** A process whose port is in use would be restarted forever, so fail early. */
async function checkPortsAreFree() {
  const ports = processes.flatMap((p) => [p.clientPort, p.peerPort]).filter((p) => p !== undefined);
  for (const port of ports) {
    const busy = await new Promise((resolve) => {
      const server = net.createServer();
      server.once('error', () => resolve(true));
      server.listen(port, '127.0.0.1', () => server.close(() => resolve(false)));
    });
    if (busy) {
      console.error(`port ${port} is in use; choose another --base-port`);
      process.exit(1);
    }
  }
}

/** Later starts reuse the certificates. */
function makeCertificates() {
  if (fs.existsSync(certs)) return;
  const args = [path.join(root, 'dist/conclavectl.js'), 'certs', 'init', certs];
  const made = spawnSync(process.execPath, [...args, '--hosts', 'localhost'], { encoding: 'utf8' });
  if (made.status === 0) return;
  console.error(made.stderr.trim());
  process.exit(1);
}

function filesOf(name) {
  const [ca, cert, key] = ['ca.crt', `${name}.crt`, `${name}.key`].map((f) => path.join(certs, f));
  return { ca, cert, key };
}

/** `kind` is `member` or `gateway`. Each has one certificate, for both clients and peers. */
function tlsFlags(kind) {
  if (!tls) return [];
  const { ca, cert, key } = filesOf(kind);
  return ['', 'peer-'].flatMap((side) => [
    ...[`--${side}cert-file=${cert}`, `--${side}key-file=${key}`],
    `--${side}trusted-ca-file=${ca}`,
    ...(kind === 'member' || side === '' ? [`--${side}client-cert-auth`] : []),
    ...(kind === 'member' && side !== '' ? ['--peer-cert-allowed-hostname=peer.conclave'] : []),
  ]);
}

function commandOf(p) {
  if (p.kind === 'gateway') {
    const args = [
      ['--name', p.name],
      ['--listen-client-urls', url(p.clientPort)],
      ['--endpoints', members.map((m) => url(m.peerPort)).join(',')],
      tlsFlags('gateway'),
    ].flat();
    return [path.join(root, 'dist/conclave-gateway.js'), args];
  }
  const args = [
    ['--name', p.name],
    ['--data-dir', path.join(options.data, p.name)],
    ['--listen-client-urls', url(p.clientPort)],
    ['--advertise-client-urls', url(p.clientPort)],
    ['--listen-peer-urls', url(p.peerPort)],
    ['--initial-advertise-peer-urls', url(p.peerPort)],
    ['--initial-cluster', initialCluster],
    tlsFlags('member'),
    options.extra,
  ].flat();
  return [path.join(root, 'dist/conclave-node.js'), args];
}

function start(p) {
  const [file, args] = commandOf(p);
  const child = spawn(process.execPath, [file, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  p.child = child;
  prefix(child.stdout, process.stdout, p);
  prefix(child.stderr, process.stderr, p);
  child.on('exit', (code, signal) => {
    p.child = null;
    if (stopping) return;
    if (code === EXIT_USAGE && !announced) {
      log(`${p.name} rejected its flags; see the error above`);
      process.exitCode = 2;
      stop();
      return;
    }
    if (code === EXIT_REMOVED) {
      log(`${p.name} was removed from the cluster and will not be restarted. To add it again:`);
      log(`1. Run: etcdctl member add ${p.name} --peer-urls ${url(p.peerPort)}`);
      log(`2. Press Ctrl-C, then run: rm -r ${path.join(options.data, p.name)}`);
      log('3. Start the cluster again, appending: -- --initial-cluster-state existing');
      return;
    }
    log(`${p.name} exited (${signal ?? `code ${code}`}); restarting`);
    setTimeout(() => {
      if (stopping) return;
      start(p);
      if (announced) writeState();
    }, RESTART_MS);
  });
  if (announced) writeState();
}

function prefix(from, to, p) {
  const label = to.isTTY ? `\x1b[${p.color}m${p.name}\x1b[0m | ` : `${p.name} | `;
  let rest = '';
  from.setEncoding('utf8');
  from.on('data', (text) => {
    const lines = (rest + text).split('\n');
    rest = lines.pop();
    if (lines.length > 0) to.write(lines.map((line) => `${label}${line}\n`).join(''));
  });
}

function waitReady(p) {
  const { ca, cert, key } = filesOf('user-root');
  const secrets = tls
    ? { ca: fs.readFileSync(ca), cert: fs.readFileSync(cert), key: fs.readFileSync(key) }
    : {};
  const { get } = tls ? https : http;
  return new Promise((resolve) => {
    const poll = () => {
      const retry = () => setTimeout(poll, READY_POLL_MS);
      const requestOptions = { timeout: 1_000, ...secrets };
      const request = get(`${url(p.clientPort)}/health`, requestOptions, (response) => {
        response.resume();
        if (response.statusCode === 200) resolve();
        else retry();
      });
      request.on('timeout', () => request.destroy(new Error('timeout')));
      request.on('error', retry);
    };
    poll();
  });
}

function writeState() {
  announced = true;
  const pid = (p) => p.child?.pid ?? null;
  const state = {
    members: members.map((m) => ({
      name: m.name,
      pid: pid(m),
      url: url(m.peerPort),
      clientUrl: url(m.clientPort),
    })),
    gateways: gateways.map((g) => ({ name: g.name, pid: pid(g), url: url(g.clientPort) })),
  };
  const part = `${stateFile}.${process.pid}.part`;
  fs.writeFileSync(part, `${JSON.stringify(state, null, 2)}\n`);
  fs.renameSync(part, stateFile);
}

function clientEndpoints() {
  return (gateways.length > 0 ? gateways : members)
    .map((p) => `${tls ? 'https://' : ''}127.0.0.1:${p.clientPort}`)
    .join(',');
}

function log(text) {
  console.log(`cluster | ${text}`);
}

function stop() {
  if (stopping) return;
  stopping = true;
  log('stopping');
  const running = processes.filter((p) => p.child);
  let left = running.length;
  const done = () => {
    fs.rmSync(stateFile, { force: true });
    process.exit();
  };
  if (left === 0) done();
  for (const p of running) {
    p.child.on('exit', () => --left === 0 && done());
    p.child.kill('SIGTERM');
  }
  setTimeout(() => {
    for (const p of running) p.child?.kill('SIGKILL');
  }, STOP_MS).unref();
}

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
/** The ninth member's peer port is 181 above. */
const BASE_PORT_MAX = 65_535 - 181;
/** Exit code of a member whose flags are wrong: starting it again does not mend them. */
const WRONG_USAGE = 2;
/** Of one that runs until it is told to end: the cluster has no place for it any more. */
const REMOVED = 0;
const COLOURS = [36, 33, 32, 35, 34, 31, 96, 93, 92];

const USAGE =
  'usage: npm run cluster -- [--members 3] [--gateways 2] [--data DIR] [--base-port 2379] ' +
  '[--tls] [-- member flags]';

const root = path.dirname(path.dirname(fileURLToPath(import.meta.url)));
const options = readOptions(process.argv.slice(2));
const stateFile = path.join(options.data, 'cluster.json');
/** What the data are of, and which process of this kind uses them. */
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

refuseOthersData();
await refuseBusyPorts();
fs.mkdirSync(options.data, { recursive: true });
fs.rmSync(stateFile, { force: true });
const { basePort, tls } = options;
const owner = { pid: process.pid, members: options.members, basePort, tls };
fs.writeFileSync(ownerFile, `${JSON.stringify(owner)}\n`);
if (tls) makeCertificates();
processes.forEach((process_, i) => {
  process_.colour = COLOURS[i % COLOURS.length];
  start(process_);
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, stop);
// Members first: a gateway that is asked before there is a leader says so in its log.
await Promise.all(members.map(waitReady));
await Promise.all(gateways.map(waitReady));
if (!stopping) {
  writeState();
  say(
    `ready: ${gateways.length > 0 ? 'gateways' : 'members'} at ${clientEndpoints()}; process list: ${stateFile}`,
  );
  if (tls) {
    const { ca, cert, key } = filesOf('user-root');
    say(`connect with --cacert ${ca} --cert ${cert} --key ${key}`);
  } else say(`web console: http://${clientEndpoints().split(',')[0]}/console/`);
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

function usage(fault) {
  console.error(fault);
  console.error(USAGE);
  process.exit(2);
}

/** Members know each other by the ports they were born with, and two clusters cannot share data. */
function refuseOthersData() {
  let found;
  try {
    found = JSON.parse(fs.readFileSync(ownerFile, 'utf8'));
  } catch {
    return;
  }
  const { pid, members: count, basePort, tls = false } = found;
  let fault = null;
  if (isRunning(pid))
    fault = `in use by the cluster with PID ${pid}; stop it (or delete ${ownerFile} if that process is not a cluster)`;
  else if (count !== options.members || basePort !== options.basePort || tls !== options.tls) {
    const flags = `--members ${count} --base-port ${basePort}`;
    fault = `created with ${flags} ${tls ? '--tls' : 'and without --tls'}; use the same flags`;
  }
  if (fault === null) return;
  console.error(`${options.data}: ${fault}, or choose another directory with --data`);
  process.exit(1);
}

function isRunning(pid) {
  try {
    return Number.isInteger(pid) && process.kill(pid, 0);
  } catch (error) {
    return error.code === 'EPERM';
  }
}

/** A port taken by somebody else would make a member die for ever: say so at once. */
async function refuseBusyPorts() {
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

/** Once: the next start finds them. */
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

/** `kind`: member or gateway, each with its own certificate for clients and members. */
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
    if (code === WRONG_USAGE && !announced) {
      say(`${p.name} rejected its flags; see the error above`);
      process.exitCode = 2;
      stop();
      return;
    }
    if (code === REMOVED) {
      say(`${p.name} was removed from the cluster and will not be restarted. To add it again:`);
      say(`1. Run: etcdctl member add ${p.name} --peer-urls ${url(p.peerPort)}`);
      say(`2. Press Ctrl-C, then run: rm -r ${path.join(options.data, p.name)}`);
      say('3. Start the cluster again, appending: -- --initial-cluster-state existing');
      return;
    }
    say(`${p.name} exited (${signal ?? `code ${code}`}); restarting`);
    setTimeout(() => {
      if (stopping) return;
      start(p);
      if (announced) writeState();
    }, RESTART_MS);
  });
  if (announced) writeState();
}

function prefix(from, to, p) {
  const label = to.isTTY ? `\x1b[${p.colour}m${p.name}\x1b[0m | ` : `${p.name} | `;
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
    const ask = () => {
      const again = () => setTimeout(ask, READY_POLL_MS);
      const asked = { timeout: 1_000, ...secrets };
      const request = get(`${url(p.clientPort)}/health`, asked, (response) => {
        response.resume();
        if (response.statusCode === 200) resolve();
        else again();
      });
      request.on('timeout', () => request.destroy(new Error('timeout')));
      request.on('error', again);
    };
    ask();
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

function say(text) {
  console.log(`cluster | ${text}`);
}

function stop() {
  if (stopping) return;
  stopping = true;
  say('stopping');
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

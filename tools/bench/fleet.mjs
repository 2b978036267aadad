// Starts and stops local Conclave clusters, etcd clusters and gateways. They listen on free
// loopback ports and keep their data under one directory.
import { execFileSync, spawn } from 'node:child_process';
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const READY_MS = 30_000;
const POLL_MS = 50;
const STOP_MS = 5_000;
const OUTPUT_MAX = 4_000;

const root = path.dirname(path.dirname(path.dirname(fileURLToPath(import.meta.url))));
const url = (port, scheme = 'http') => `${scheme}://127.0.0.1:${port}`;

/** Returns the command that runs `app`, which is `node` or `gateway`. */
export const bundle = (app) => [process.execPath, path.join(root, 'dist', `conclave-${app}.js`)];

export class Fleet {
  /** Holds all data of this run. `stop` removes it. */
  directory;
  /** Client options for `tls.connect`, or null for plaintext. */
  tls = null;
  /** {name, command, env, port, process, output, ended}; `ended` is null while the process runs. */
  #processes = [];
  #files = null;

  constructor(directory, { tls = false } = {}) {
    this.directory = directory;
    if (!tls) return;
    this.#files = makeCertificates(directory);
    const { ca, cert, key } = this.#files;
    this.tls = { ca: fs.readFileSync(ca), cert: fs.readFileSync(cert), key: fs.readFileSync(key) };
  }

  get #scheme() {
    return this.tls === null ? 'http' : 'https';
  }

  /**
   * Bootstraps a cluster of `count` members whose names start with `letter`. Removes two entries
   * from `ports` per member.
   */
  cluster({ letter, command, flags = [], env = {} }, count, ports) {
    const members = Array.from({ length: count }, (_, i) => ({
      name: `${letter}${i + 1}`,
      port: ports.shift(),
      peerUrl: url(ports.shift(), this.#scheme),
    }));
    const initial = members.map((member) => `${member.name}=${member.peerUrl}`).join(',');
    const bootstrap = ['--initial-cluster', initial, '--initial-cluster-token', letter, ...flags];
    for (const member of members) {
      member.child = this.member(member, { command, flags: bootstrap, env });
    }
    return {
      command,
      members,
      gateways: [],
      endpoints: members.map(({ port }) => this.#endpoint(port)),
      pids() {
        return [...this.members, ...this.gateways].map((one) => one.child.process.pid);
      },
    };
  }

  /** Starts one member, whose data directory is named after it, and returns its process record. */
  member({ name, port, peerUrl }, { command, flags, env = {} }) {
    const args = [
      ...command,
      ...['--name', name, '--data-dir', path.join(this.directory, name)],
      ...['--listen-client-urls', url(port, this.#scheme)],
      ...['--advertise-client-urls', url(port, this.#scheme), ...this.#tlsFlags()],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl, ...flags],
    ];
    return this.#spawn(name, args, env, port);
  }

  /** Sends SIGKILL to one process and waits for it to exit. */
  async kill(started) {
    await endProcess(started, 'SIGKILL');
  }

  /** Starts a process again after `kill`, with its existing data. */
  resume(started) {
    this.#run(started);
  }

  /** Starts `count` gateways in front of a Conclave cluster and makes them its endpoints. */
  gateways(cluster, count, ports, env = {}) {
    // Use the gateway of the same build as the members.
    const [node, file] = cluster.command;
    const program = [node, file.replace(/conclave-node(?=[^/]*$)/, 'conclave-gateway')];
    const peers = cluster.members.map((member) => member.peerUrl).join(',');
    for (let i = 0; i < count; i++) {
      const port = ports.shift();
      const name = `g${cluster.gateways.length + 1}`;
      const listenFlags = ['--listen-client-urls', url(port, this.#scheme), ...this.#tlsFlags()];
      const args = [...program, '--name', name, '--endpoints', peers, ...listenFlags];
      cluster.gateways.push({ port, child: this.#spawn(name, args, env, port) });
    }
    if (count > 0) cluster.endpoints = cluster.gateways.map(({ port }) => this.#endpoint(port));
  }

  /** Resolves when all processes are healthy. Rejects if one exits or times out. */
  async healthy() {
    await Promise.all(this.#processes.map((started) => this.#healthy(started)));
  }

  /** Restarts every process with its existing data. */
  async restart() {
    await Promise.all(this.#processes.map((started) => endProcess(started)));
    for (const started of this.#processes) this.#run(started);
    await this.healthy();
  }

  /** Stops the processes and removes their data. */
  async stop() {
    await Promise.all(this.#processes.map((started) => endProcess(started)));
    fs.rmSync(this.directory, { recursive: true, force: true });
  }

  /** Clients and peers use certificates from the same CA. */
  #tlsFlags() {
    if (this.#files === null) return [];
    const { ca, cert, key } = this.#files;
    return ['', 'peer-'].flatMap((kind) => [
      ...[`--${kind}cert-file`, cert, `--${kind}key-file`, key],
      ...[`--${kind}trusted-ca-file`, ca],
    ]);
  }

  #endpoint(port) {
    return { host: '127.0.0.1', port, isTls: this.tls !== null };
  }

  #spawn(name, command, env, port) {
    const started = { name, command, env, port, output: '', process: null, ended: null };
    this.#processes.push(started);
    this.#run(started);
    return started;
  }

  #run(started) {
    const [file, ...args] = started.command;
    started.ended = null;
    const env = { ...process.env, ...started.env };
    started.process = spawn(file, args, { stdio: ['ignore', 'pipe', 'pipe'], env });
    const keep = (chunk) => {
      started.output = (started.output + String(chunk)).slice(-OUTPUT_MAX);
    };
    started.process.stdout.on('data', keep);
    started.process.stderr.on('data', keep);
    started.process.on('error', (error) => (started.ended = error.message));
    started.process.on('exit', (code, signal) => (started.ended = signal ?? `exit code ${code}`));
  }

  async #healthy(started) {
    const until = Date.now() + READY_MS;
    while ((await healthStatus(url(started.port, this.#scheme), this.tls)) !== 200) {
      if (started.ended !== null) {
        throw new Error(`${started.name} ended (${started.ended}): ${started.output}`);
      }
      if (Date.now() > until) throw new Error(`${started.name} is not healthy: ${started.output}`);
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }
}

/**
 * Creates a CA and one certificate for servers, peers and clients. Uses RSA, the most common key
 * type.
 */
function makeCertificates(directory) {
  const file = (name) => path.join(directory, name);
  const [ca, caKey, cert, key] = ['ca.crt', 'ca.key', 'all.crt', 'all.key'].map(file);
  const openssl = (...args) => execFileSync('openssl', args, { stdio: 'pipe' });
  const newKey = ['-newkey', 'rsa:2048', '-nodes'];
  openssl('req', '-x509', ...newKey, '-subj', '/CN=bench', '-keyout', caKey, '-out', ca);
  openssl('req', ...newKey, '-subj', '/CN=member', '-keyout', key, '-out', file('all.csr'));
  const names = 'subjectAltName=IP:127.0.0.1\nextendedKeyUsage=serverAuth,clientAuth\n';
  fs.writeFileSync(file('all.ext'), names);
  const signed = ['-CA', ca, '-CAkey', caKey, '-CAcreateserial', '-extfile', file('all.ext')];
  openssl('x509', '-req', '-in', file('all.csr'), ...signed, '-out', cert);
  return { ca, cert, key };
}

function endProcess({ process: child }, signal = 'SIGTERM') {
  return new Promise((resolve) => {
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_MS);
    child.once('exit', () => {
      clearTimeout(timer);
      resolve();
    });
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) {
      clearTimeout(timer);
      resolve();
    } else child.kill(signal);
  });
}

function healthStatus(at, tls) {
  return new Promise((resolve) => {
    const { get } = tls === null ? http : https;
    const request = get(`${at}/health`, { timeout: 1_000, ...tls }, (response) => {
      response.resume();
      resolve(response.statusCode);
    });
    request.on('timeout', () => request.destroy());
    request.on('error', () => resolve(0));
  });
}

export { freePorts } from '../testing/ports.mjs';

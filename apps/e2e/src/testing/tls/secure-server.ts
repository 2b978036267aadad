/** Runs TLS servers for comparing etcdctl and conclavectl. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TestCa, type Certificate } from './certificates.js';
import { SEGMENT_FLAGS, memberAddressFlags } from '../cluster/cluster.js';
import { freePorts } from '../ports.js';
import {
  type CommandResult,
  TestProcess,
  bundle,
  run,
  runApp,
  startApp,
  until,
} from '../process.js';
import { runOnTerminal } from '../terminal.js';
import { PEER_ETCD } from '../etcd/releases.js';

export interface SecureServer {
  /** `host:port`. */
  readonly endpoint: string;
  readonly process: TestProcess;
}

/** Starts a server on 127.0.0.1 with the given etcd flags. */
export type StartServer = (dataDir: string, flags: readonly string[]) => Promise<SecureServer>;

/** Starts etcd or a member, depending on `run`, and waits until it serves. */
async function started(
  run: (flags: readonly string[]) => TestProcess,
  dataDir: string,
  flags: readonly string[],
): Promise<SecureServer> {
  const [clientPort, peerPort] = await freePorts(2);
  const endpoint = `127.0.0.1:${clientPort}`;
  const peerUrl = `http://127.0.0.1:${peerPort}`;
  const server = run([
    ...memberAddressFlags({ name: 'secure', dataDir, clientUrl: `https://${endpoint}`, peerUrl }),
    '--initial-cluster',
    `secure=${peerUrl}`,
    '--bcrypt-cost',
    '4',
    ...flags,
  ]);
  await until('it serves', () => {
    if (server.exit !== null) throw new Error(`it ended: ${server.output.slice(-2_000)}`);
    return server.output.includes('ready to serve client requests');
  });
  return { endpoint, process: server };
}

export const startEtcd: StartServer = (dataDir, flags) =>
  started((all) => new TestProcess(PEER_ETCD.etcd, all), dataDir, flags);

export const startNode: StartServer = (dataDir, flags) =>
  started((all) => startApp('node', [...all, ...SEGMENT_FLAGS]), dataDir, flags);

type Variables = Record<string, string>;

/**
 * Pairs etcdctl and an etcd with conclavectl and a second server, so that their output can be
 * compared. Both programs read the connection settings from environment variables.
 */
export class SecurePair {
  readonly directory = mkdtempSync(join(tmpdir(), 'conclave-secure-'));
  authority!: TestCa;
  server!: Certificate;
  #theirs!: SecureServer;
  #own!: SecureServer;

  static async start(
    start: StartServer,
    flags: (pair: SecurePair) => readonly string[] = () => [],
  ): Promise<SecurePair> {
    const pair = new SecurePair();
    pair.authority = await TestCa.make(pair.directory, 'authority');
    pair.server = await pair.authority.sign('server');
    const { cert, key } = pair.server;
    const all = ['--cert-file', cert, '--key-file', key, ...flags(pair)];
    pair.#theirs = await startEtcd(join(pair.directory, 'theirs'), all);
    pair.#own = await start(join(pair.directory, 'own'), all);
    return pair;
  }

  async stop(): Promise<void> {
    await this.#theirs?.process.stop('SIGKILL');
    await this.#own?.process.stop('SIGKILL');
    rmSync(this.directory, { recursive: true, force: true });
  }

  get endpoint(): string {
    return this.#own.endpoint;
  }

  #variables(server: SecureServer, more: Variables): Variables {
    const { cert } = this.authority;
    return {
      ETCDCTL_ENDPOINTS: server.endpoint,
      ETCDCTL_CACERT: cert,
      ...more,
    };
  }

  etcdctl(args: readonly string[], input = '', more: Variables = {}): Promise<CommandResult> {
    return run(PEER_ETCD.etcdctl, args, { input, env: this.#variables(this.#theirs, more) });
  }

  conclavectl(args: readonly string[], input = '', more: Variables = {}): Promise<CommandResult> {
    const env = this.#variables(this.#own, more);
    return runApp('cli', args, { input, env });
  }

  /** Runs both programs on pseudo-terminals, and types `answers` at their prompts. */
  typed(
    args: readonly string[],
    answers: readonly string[],
  ): Promise<readonly [CommandResult, CommandResult]> {
    const inputs = answers.map((answer) => ({ after: ':', keys: `${answer}\n`, isSecret: true }));
    const on = (server: SecureServer, command: readonly string[]): Promise<CommandResult> =>
      runOnTerminal([...command, ...args], inputs, this.#variables(server, { NO_COLOR: '1' }));
    return Promise.all([
      on(this.#theirs, [PEER_ETCD.etcdctl]),
      on(this.#own, [process.execPath, bundle('cli')]),
    ]);
  }
}

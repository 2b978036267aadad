/** Runs TLS servers for comparing etcdctl and conclavectl. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TestCa, type Certificate } from './certificates.js';
import { memberAddressFlags } from '../cluster/cluster.js';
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
  started((all) => new TestProcess('etcd', all), dataDir, flags);

export const startNode: StartServer = (dataDir, flags) =>
  started((all) => startApp('node', all), dataDir, flags);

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
      ETCDCTL_API: '3',
      ETCDCTL_ENDPOINTS: server.endpoint,
      ETCDCTL_CACERT: cert,
      ...more,
    };
  }

  etcdctl(args: readonly string[], input = '', more: Variables = {}): Promise<CommandResult> {
    return run('etcdctl', args, { input, env: this.#variables(this.#theirs, more) });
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
    const on = (server: SecureServer, command: readonly string[]): Promise<CommandResult> => {
      const all = ['-c', TERMINAL, JSON.stringify(answers), ...command, ...args];
      return run('python3', all, { env: this.#variables(server, { NO_COLOR: '1' }) });
    };
    return Promise.all([
      on(this.#theirs, ['etcdctl']),
      on(this.#own, [process.execPath, bundle('cli')]),
    ]);
  }
}

/** Types each answer after a prompt once echo is off, and prints the terminal's output. */
const TERMINAL = `
import json, os, pty, sys, termios, time
answers = json.loads(sys.argv[1])
pid, terminal = pty.fork()
if pid == 0:
    os.execvp(sys.argv[2], sys.argv[2:])
seen, asked = b'', 0
while True:
    try:
        piece = os.read(terminal, 4096)
    except OSError:
        break
    if not piece:
        break
    seen += piece
    if answers and seen[asked:].rstrip(b' ').endswith(b':'):
        asked = len(seen)
        while termios.tcgetattr(terminal)[3] & termios.ECHO:
            time.sleep(0.01)
        os.write(terminal, answers.pop(0).encode() + b'\\n')
sys.stdout.buffer.write(seen)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
`;

/** Runs PostgreSQL servers under Patroni, with Conclave as the configuration store. */
import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from './ports.js';
import { type CommandResult, TestProcess, httpGet, run } from './process.js';

const PROGRAMS = '/usr/lib/postgresql';
/** PostgreSQL refuses to run as root, and requires a user with a name. */
const NOBODY = process.getuid?.() === 0 ? 65_534 : undefined;
/** Patroni's minimum TTL. A failed primary keeps the leader lock for this long. */
export const TTL_SECONDS = 20;

const SETTINGS = {
  // The primary demotes itself if the store is unavailable for `retry_timeout`, so that must outlast
  // an election. Patroni requires that loop_wait + 2 * retry_timeout is at most the TTL.
  ttl: TTL_SECONDS,
  loop_wait: 1,
  retry_timeout: 9,
  postgresql: { use_pg_rewind: true },
};
const AUTHENTICATION = {
  superuser: { username: 'postgres', password: 's' },
  replication: { username: 'replicator', password: 'r' },
  rewind: { username: 'rewinder', password: 'w' },
};

export class PatroniServer {
  readonly name: string;
  readonly #home: string;
  readonly #port: number;
  readonly #restUrl: string;
  readonly #process: TestProcess;

  private constructor(name: string, home: string, ports: readonly number[], store: object) {
    this.name = name;
    this.#home = home;
    const [port = 0, rest = 0] = ports;
    this.#port = port;
    this.#restUrl = `http://127.0.0.1:${rest}`;
    const at = (one: number): object => {
      return { listen: `127.0.0.1:${one}`, connect_address: `127.0.0.1:${one}` };
    };
    const postgresql = {
      ...at(port),
      data_dir: join(home, 'data'),
      pgpass: join(home, 'pgpass'),
      bin_dir: programs(),
      authentication: AUTHENTICATION,
      pg_hba: ['host all all 127.0.0.1/32 trust', 'host replication all 127.0.0.1/32 trust'],
      parameters: { unix_socket_directories: home },
    };
    const bootstrap = { dcs: SETTINGS, initdb: ['data-checksums', 'no-sync'] };
    const all = { scope: 'demo', name, restapi: at(rest), etcd3: store, bootstrap, postgresql };
    // JSON is valid YAML.
    const file = join(home, 'patroni.yml');
    writeFileSync(file, JSON.stringify(all));
    this.#process = new TestProcess('patroni', [file], { HOME: home }, NOBODY);
  }

  /** `store` is the `etcd3` section of Patroni's configuration. */
  static async start(name: string, store: object): Promise<PatroniServer> {
    const home = mkdtempSync(join(tmpdir(), `conclave-patroni-${name}-`));
    chmodSync(home, 0o755);
    const own = join(home, 'own');
    mkdirSync(own);
    if (NOBODY !== undefined) chownSync(own, NOBODY, NOBODY);
    return new PatroniServer(name, own, await freePorts(2), store);
  }

  get output(): string {
    return this.#process.output;
  }

  /** Reports whether the server holds the leader lock and has started to accept writes. */
  async leads(): Promise<boolean> {
    if ((await httpGet(`${this.#restUrl}/leader`)).status !== 200) return false;
    return (await this.sql('SELECT pg_is_in_recovery()')).stdout.trim() === 'f';
  }

  async isReplica(): Promise<boolean> {
    return (await httpGet(`${this.#restUrl}/replica`)).status === 200;
  }

  sql(text: string): Promise<CommandResult> {
    const where = ['-h', '127.0.0.1', '-p', String(this.#port), '-U', 'postgres'];
    return run('psql', [...where, '-v', 'ON_ERROR_STOP=1', '-Atc', text]);
  }

  /** Kills Patroni and PostgreSQL, as a machine failure would. */
  async die(): Promise<void> {
    const file = join(this.#home, 'data', 'postmaster.pid');
    const pid = Number(readFileSync(file, 'utf8').split('\n')[0]);
    this.#process.kill('SIGKILL');
    process.kill(pid, 'SIGKILL');
    await this.#process.ended;
  }

  async stop(): Promise<void> {
    await this.#process.stop('SIGTERM');
    rmSync(join(this.#home, '..'), { recursive: true, force: true });
  }
}

/** Returns the bin directory of the newest installed PostgreSQL. */
function programs(): string {
  const versions = readdirSync(PROGRAMS).sort((a, b) => Number(a) - Number(b));
  return join(PROGRAMS, versions.at(-1) ?? '', 'bin');
}

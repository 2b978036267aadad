/**
 * Runs etcdctl and conclavectl against separate servers of the same kind. The same
 * commands must produce the same output and exit codes.
 */
import { TestCluster } from '../cluster/cluster.js';
import { type CommandResult, TestProcess, run, runApp, startApp } from '../process.js';
import { ReferenceEtcd, STOCK_LIMITS } from './reference-etcd.js';
import { PEER_ETCD } from './releases.js';

export type StoreKind = 'etcd' | 'member';

interface Store {
  readonly endpoint: string;
  stop(): Promise<void>;
}

async function startStore(kind: StoreKind): Promise<Store> {
  const flags = ['--bcrypt-cost=4'];
  if (kind === 'etcd') return ReferenceEtcd.start([...STOCK_LIMITS, ...flags]);
  const cluster = await TestCluster.start({ members: 1, flags });
  return { endpoint: cluster.endpoints, stop: () => cluster.stop() };
}

/** The key of a lock or an election. Its lease ID has no leading zeros, so the length varies. */
const LOCK_KEY = /^(\w+)\/[\da-f]{6,16}$/gm;

/** Masks the values that differ between clusters: IDs, terms, addresses and remaining TTLs. */
export function masked(text: string): string {
  return text
    .replace(/127\.0\.0\.1:\d+/g, 'HOST')
    .replace(/"(cluster_id|member_id|ID|id|lease|raft_term)":-?\d+/g, '"$1":N')
    .replace(/"(ClusterID|MemberID|RaftTerm|ID|(?:Prev)?Lease)" : [\da-f]+$/gm, '"$1" : N')
    .replace(/\b[\da-f]{15,16}\b/g, 'ID')
    .replace(LOCK_KEY, '$1/ID')
    .replace(/remaining\(\d+s\)/g, 'remaining(N)')
    .replace(/"(ttl|TTL)"( ?: ?)\d+/g, '"$1"$2N');
}

/** Normalizes output that changed in etcdctl 3.7. See docs/reference/differences-from-etcd.md. */
export function normalizeVersion(text: string): string {
  return text
    .replace(/"response_(put|range|delete_range|txn)":/g, (_all, name: string) => {
      const words = `response_${name}`.split('_');
      return `"${words.map((word) => word.slice(0, 1).toUpperCase() + word.slice(1)).join('')}":`;
    })
    .replace(/,"CancelReason":"[^"]*"/g, '')
    .replace('"Events":null', '"Events":[]')
    .replace('Error: Error', 'Error: error')
    .replace(/Delete with '(.*)' first/, 'Delete with $1 first');
}

/** Keeps the distinct error and warning lines of stderr, without logs and usage text. */
export function reported(text: string): string {
  const lines = text
    .split('\n')
    .filter((line) => /^(Error|Warning|Invalid|watch was)\b/.test(line));
  return masked([...new Set(lines)].join('\n'));
}

/** The usage text, which etcdctl 3.4 prints to stdout after an invalid flag. */
const USAGE = /^NAME:\n[\s\S]*/;

/** Normalizes a result for comparison. */
export function normalizeResult({ code, stdout, stderr }: CommandResult): CommandResult {
  return {
    code,
    stdout: normalizeVersion(masked(stdout)).replace(USAGE, ''),
    stderr: normalizeVersion(reported(stderr)),
  };
}

/** The arguments for both programs, or a function of the side: 0 is etcdctl, 1 is conclavectl. */
export type ArgsOf = readonly string[] | ((side: 0 | 1) => readonly string[]);

interface CtlCall {
  readonly args: readonly string[];
  readonly env: Record<string, string>;
}

export class CtlPair {
  readonly #theirs: Store;
  readonly #own: Store;

  private constructor(theirs: Store, own: Store) {
    this.#theirs = theirs;
    this.#own = own;
  }

  static async start(kind: StoreKind): Promise<CtlPair> {
    const [theirs, own] = await Promise.all([startStore(kind), startStore(kind)]);
    return new CtlPair(theirs, own);
  }

  async stop(): Promise<void> {
    await Promise.all([this.#theirs.stop(), this.#own.stop()]);
  }

  /** The endpoints of etcdctl and conclavectl, in that order. */
  get endpoints(): readonly [string, string] {
    return [this.#theirs.endpoint, this.#own.endpoint];
  }

  /** Runs both programs, and returns etcdctl's result first. */
  both(
    args: ArgsOf,
    input = '',
    env: Record<string, string> = {},
  ): Promise<[CommandResult, CommandResult]> {
    const [theirs, own] = this.#calls(args, env);
    return Promise.all([
      run(PEER_ETCD.etcdctl, theirs.args, { input, env: theirs.env }),
      runApp('cli', own.args, { input, env: own.env }),
    ]);
  }

  /** Starts both programs without waiting for them to exit. */
  started(args: ArgsOf, env: Record<string, string> = {}): [TestProcess, TestProcess] {
    const [theirs, own] = this.#calls(args, env);
    return [
      new TestProcess(PEER_ETCD.etcdctl, theirs.args, theirs.env),
      startApp('cli', own.args, own.env),
    ];
  }

  /** Starts each program against the other's server. */
  crossed(args: readonly string[]): [TestProcess, TestProcess] {
    const [theirs, own] = this.#calls(args, {});
    return [
      new TestProcess(PEER_ETCD.etcdctl, theirs.args, own.env),
      startApp('cli', own.args, theirs.env),
    ];
  }

  #calls(args: ArgsOf, env: Record<string, string>): [CtlCall, CtlCall] {
    const of = (side: 0 | 1): CtlCall => ({
      args: typeof args === 'function' ? args(side) : args,
      env: { ETCDCTL_ENDPOINTS: this.endpoints[side], ...env },
    });
    return [of(0), of(1)];
  }
}

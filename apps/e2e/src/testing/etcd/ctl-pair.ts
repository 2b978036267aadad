/**
 * etcdctl and conclavectl, each with a store of its own of the same kind: the same lines in the
 * same order must have the same outputs and exit codes. The etcdctl is the one in PATH.
 */
import { execFileSync } from 'node:child_process';
import { TestCluster } from '../cluster/cluster.js';
import { type Ran, TestProcess, run, runApp, startApp } from '../process.js';
import { ReferenceEtcd, STOCK_LIMITS } from './reference-etcd.js';

export type StoreKind = 'etcd' | 'member';

interface Store {
  readonly endpoint: string;
  stop(): Promise<void>;
}

/** `4` of 3.4.23. */
export function etcdctlMinor(): number {
  const text = execFileSync('etcdctl', ['version'], { encoding: 'utf8' });
  return Number(/version: 3\.(\d+)/.exec(text)?.[1]);
}

async function startStore(kind: StoreKind): Promise<Store> {
  if (kind === 'etcd') return ReferenceEtcd.start([...STOCK_LIMITS]);
  const cluster = await TestCluster.start({ members: 1 });
  return { endpoint: cluster.endpoints, stop: () => cluster.stop() };
}

/** What differs between any two stores: ids, terms, addresses, and what is left of a lease. */
export function masked(text: string): string {
  return text
    .replace(/127\.0\.0\.1:\d+/g, 'HOST')
    .replace(/"(cluster_id|member_id|ID|id|lease|raft_term)":-?\d+/g, '"$1":N')
    .replace(/"(ClusterID|MemberID|RaftTerm|ID|(?:Prev)?Lease)" : [\da-f]+$/gm, '"$1" : N')
    .replace(/\b[\da-f]{15,16}\b/g, 'ID')
    .replace(/remaining\(\d+s\)/g, 'remaining(N)')
    .replace(/"(ttl|TTL)"( ?: ?)\d+/g, '"$1"$2N');
}

/** What etcdctl 3.7 has changed: docs/reference/differences-from-etcd.md tells whom we follow. */
export function inOneVersion(text: string): string {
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

/** Of standard error what scripts read: no log, not how a verb is used, and nothing twice. */
export function told(text: string): string {
  const lines = text
    .split('\n')
    .filter((line) => /^(Error|Warning|Invalid|watch was)\b/.test(line));
  return masked([...new Set(lines)].join('\n'));
}

/** How a verb is used, which etcdctl 3.4 tells on standard output where a flag is wrong. */
const USAGE = /^NAME:\n[\s\S]*/;

/** What can be compared. */
export function shown({ code, stdout, stderr }: Ran): Ran {
  return {
    code,
    stdout: inOneVersion(masked(stdout)).replace(USAGE, ''),
    stderr: inOneVersion(told(stderr)),
  };
}

/** The same for both, or by the side: 0 is etcdctl. */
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

  /** Of etcdctl, then ours. */
  get endpoints(): readonly [string, string] {
    return [this.#theirs.endpoint, this.#own.endpoint];
  }

  /** Etcdctl's, then ours. */
  both(args: ArgsOf, input = '', env: Record<string, string> = {}): Promise<[Ran, Ran]> {
    const [theirs, own] = this.#calls(args, env);
    return Promise.all([
      run('etcdctl', theirs.args, { input, env: theirs.env }),
      runApp('cli', own.args, { input, env: own.env }),
    ]);
  }

  /** Both, as processes that go on. */
  started(args: ArgsOf, env: Record<string, string> = {}): [TestProcess, TestProcess] {
    const [theirs, own] = this.#calls(args, env);
    return [
      new TestProcess('etcdctl', theirs.args, theirs.env),
      startApp('cli', own.args, own.env),
    ];
  }

  /** As `started`, but each at the other's store. */
  crossed(args: readonly string[]): [TestProcess, TestProcess] {
    const [theirs, own] = this.#calls(args, {});
    return [
      new TestProcess('etcdctl', theirs.args, own.env),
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

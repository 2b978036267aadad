/** A cluster whose servers have so little memory that a client can fill it in seconds. */
import { strict as assert } from 'node:assert';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RawClient } from '../clients/raw-client.js';
import { type MemberSlot, TestCluster } from '../cluster/cluster.js';
import { REPO_ROOT } from '../paths.js';
import { type HttpServerProcess, healthy, httpGet, runApp, until } from '../process.js';

const MIB = 2 ** 20;
/** The smallest limit that the sizing guide recommends. */
const CONTAINER_BYTES = 256 * MIB;
const PRELOAD = join(REPO_ROOT, 'apps/e2e/src/testing/leaks/container-limit.cjs');
const SAMPLE_MS = 20;
/** Detects a hang. A busy machine can delay a request behind all others of a leak. */
const DEADLINE_MS = 60_000;
/** The same for a command, a compaction or a start, which can process millions of versions. */
const SLOW_STEP_MS = 300_000;

export function heapLimit(mib: number): Record<string, string> {
  return { NODE_OPTIONS: `--max-old-space-size=${mib}` };
}

/** Nothing enforces this limit. */
export function containerLimit(bytes: number): Record<string, string> {
  return {
    // Node.js chooses these sizes in a small container.
    NODE_OPTIONS: `--max-old-space-size=256 --max-semi-space-size=1 --require ${JSON.stringify(PRELOAD)}`,
    E2E_MEMORY_LIMIT_BYTES: String(bytes),
  };
}

/** V8 enforces the heap limit. The container's limit is simulated, and `excessMib` reports a violation. */
const ENVIRONMENTS = { heap: heapLimit(48), container: containerLimit(CONTAINER_BYTES) };

export type Limit = keyof typeof ENVIRONMENTS;

export interface Topology {
  readonly members: number;
  /** With a gateway, all clients connect to it. Otherwise, they connect to the first member. */
  readonly gateways: 0 | 1;
}

export class LimitedCluster {
  readonly cluster: TestCluster;
  readonly url: string;
  readonly #clients: { close(): void }[] = [];
  readonly #sampler: NodeJS.Timeout | undefined;
  #peakBytes = 0;
  readonly #excessMib: Record<string, number> = {};

  private constructor(cluster: TestCluster, limit: Limit) {
    this.cluster = cluster;
    this.url = (cluster.gateways[0] ?? (cluster.members[0] as MemberSlot)).clientUrl;
    if (limit === 'container') this.#sampler = setInterval(() => this.#sample(), SAMPLE_MS);
  }

  static async start(
    topology: Topology,
    limit: Limit,
    env: Record<string, string> = ENVIRONMENTS[limit],
  ): Promise<LimitedCluster> {
    const cluster = await TestCluster.start({ ...topology, env, flags: ['--enable-v2'] });
    return new LimitedCluster(cluster, limit);
  }

  get servers(): HttpServerProcess[] {
    return [...this.cluster.members, ...this.cluster.gateways];
  }

  /** For each step, how far the anonymous memory of a server exceeded the container's limit. */
  get excessMib(): Readonly<Record<string, number>> {
    return this.#excessMib;
  }

  /** Attributes the peak since the previous call to `step`. */
  endStep(step: string): void {
    const excess = Math.ceil((this.#peakBytes - CONTAINER_BYTES) / MIB);
    if (excess > 0) this.#excessMib[step] = excess;
    this.#peakBytes = 0;
  }

  /** The end of the log of each server that has exited, or is dumping its core. */
  get crashes(): string[] {
    const ended = this.servers.filter(
      ({ process }) => process.exit !== null || process.output.includes('FATAL ERROR'),
    );
    return ended.map(({ name, process }) => `${name}: ${process.output.slice(-4_000)}`);
  }

  /** Returns a client with its own connection. */
  connect(): RawClient {
    return this.closeAtEnd(new RawClient(this.url, { deadlineMs: DEADLINE_MS }));
  }

  closeAtEnd<Client extends { close(): void }>(client: Client): Client {
    this.#clients.push(client);
    return client;
  }

  /** Runs conclavectl, which must succeed, and returns its output. */
  async cli(...args: string[]): Promise<string> {
    const flags = [`--endpoints=${this.url}`, `--command-timeout=${SLOW_STEP_MS}ms`];
    const { code, stdout, stderr } = await runApp('cli', [...flags, ...args], {
      timeoutMs: SLOW_STEP_MS,
    });
    assert.equal(code, 0, `conclavectl ${args.join(' ')}: ${stderr}`);
    return stdout;
  }

  /** Waits for every member. With `--physical`, the call could take longer than a gateway allows. */
  async compact(revision: number): Promise<void> {
    await this.cli('compaction', String(revision));
    const finished = new RegExp(`finished scheduled compaction.*"compact-revision":${revision}\\b`);
    for (const { name, process } of this.cluster.members) {
      const hasFinished = (): boolean => {
        assert.equal(process.exit, null, process.output);
        return finished.test(process.output);
      };
      await until(`${name} has compacted`, hasFinished, SLOW_STEP_MS);
    }
  }

  /** The command verifies the checksum of the file. */
  async backUp(): Promise<void> {
    await this.cli('snapshot', 'save', join(this.cluster.directory, 'backup.db'));
  }

  /** Restarts the members one at a time. */
  async restartMembers(signal: NodeJS.Signals, env?: Record<string, string>): Promise<void> {
    for (const member of this.cluster.members) {
      assert.equal(member.process.exit, null, member.process.output);
      await member.process.stop(signal);
      this.cluster.startMember(member, [], env);
      await this.#serving(member);
    }
    for (const server of this.servers) await this.#serving(server);
  }

  async restartGateways(): Promise<void> {
    for (const gateway of this.cluster.gateways) {
      assert.equal(gateway.process.exit, null, gateway.process.output);
      await gateway.process.stop('SIGKILL');
      this.cluster.startGateway(gateway);
      await healthy(gateway);
    }
  }

  /** Waits until every server reports less than half of the budget as used. */
  async untilFreed(budget: 'state' | 'clients'): Promise<void> {
    const series = new RegExp(`^conclave_memory_usage_ratio{.*budget="${budget}".*} (.+)$`, 'm');
    for (const { name, clientUrl } of budget === 'state' ? this.cluster.members : this.servers) {
      await until(`${name} has freed the memory for its ${budget}`, async () => {
        const { body } = await httpGet(`${clientUrl}/metrics`);
        return Number(series.exec(body)?.[1]) < 0.5;
      });
    }
  }

  async stop(): Promise<void> {
    clearInterval(this.#sampler);
    for (const client of this.#clients) client.close();
    await this.cluster.stop();
  }

  /** Unlike `/health`, `/readyz` succeeds during the NOSPACE alarm. */
  #serving(server: HttpServerProcess): Promise<void> {
    return until(
      `${server.name} is ready`,
      async () => {
        assert.equal(server.process.exit, null, server.process.output);
        return (await httpGet(`${server.clientUrl}/readyz`)).status === 200;
      },
      SLOW_STEP_MS,
    );
  }

  #sample(): void {
    for (const { process } of this.servers) {
      try {
        const status = readFileSync(`/proc/${process.pid}/status`, 'utf8');
        const kib = Number(/^RssAnon:\s*(\d+)/m.exec(status)?.[1] ?? 0);
        this.#peakBytes = Math.max(this.#peakBytes, 1024 * kib);
      } catch {
        // The server is being restarted.
      }
    }
  }
}

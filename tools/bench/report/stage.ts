/** Runs the clusters that a scenario measures side by side. */
import { Cluster, type Program, type Setup } from '../cluster.js';
import type { Server } from '../connection.js';
import { type KeySpace, runRound } from '../key-load.js';
import { BASELINE, GATEWAY, OURS } from '../results.js';

/** A placeholder for the name of the etcd that is measured. */
export const PEER = 'etcd';

/** Returns the name of the same system in the build that `--against` selects. */
export const baselineOf = (system: string): string => `${system} (${BASELINE})`;

/**
 * Returns, for each pass, whether the baseline goes first. The order in which two builds are started, filled
 * and measured affects their results, so each goes first for half of the rounds, on new clusters.
 */
export const passesOf = (against: string): boolean[] => (against === '' ? [false] : [false, true]);

export interface StageSetup extends Setup {
  readonly auth?: boolean;
}

/** A cluster, accessed directly or through gateways. */
export interface System extends Server {
  readonly name: string;
  readonly cluster: Cluster;
  readonly memberPids: readonly number[];
  readonly gatewayPids: readonly number[];
  /** The number of leases that were granted on the cluster. */
  readonly leases: { count: number };
}

export class Stage {
  readonly #clusters = new Map<string, Promise<Cluster>>();
  readonly #state = new Map<Cluster, { keys: number; leases: { count: number } }>();

  /** `other` is etcd or the baseline build. */
  constructor(
    readonly setup: StageSetup,
    readonly ours: Program,
    readonly other: Program,
    readonly isSwapped = false,
  ) {}

  /** Starts the cluster on first use. The result is valid until a process restarts. */
  async system(name: string): Promise<System> {
    const owner = name.replace(GATEWAY, OURS);
    if (!this.#clusters.has(owner)) this.#clusters.set(owner, this.#start(owner));
    const cluster = await this.#clusters.get(owner)!;
    const gateways = name === owner ? [] : cluster.harness.gateways;
    return {
      name,
      cluster,
      urls: name === owner ? cluster.urls : gateways.map(({ clientUrl }) => clientUrl),
      token: this.setup.auth ? await cluster.login() : undefined,
      memberPids: cluster.members.map(({ process }) => process.pid),
      gatewayPids: gateways.map(({ process }) => process.pid),
      leases: this.#state.get(cluster)!.leases,
    };
  }

  /**
   * Writes the keys unless the cluster has them, and restarts it, so that no system retains buffers from
   * the fill. A load of `compileSeconds` then lets V8 optimize Conclave's hot paths again.
   */
  async fill(names: readonly string[], keys: KeySpace, compileSeconds: number): Promise<void> {
    const filled = new Set<Cluster>();
    for (const name of names) {
      const { cluster } = await this.system(name);
      const state = this.#state.get(cluster)!;
      if (state.keys < keys.count) {
        state.keys = keys.count;
        await keys.fill(await this.system(name.replace(GATEWAY, OURS)));
        await cluster.restartAll();
        filled.add(cluster);
      }
      if (!filled.has(cluster) || !cluster.program.isConclave) continue;
      const shape = { clients: 1_000, conns: 100, seconds: compileSeconds };
      await runRound(await this.system(name), shape, keys.mix(0.9));
    }
  }

  async stop(): Promise<void> {
    await Promise.allSettled([...this.#clusters.values()].map(async (one) => (await one).stop()));
  }

  async #start(name: string): Promise<Cluster> {
    const program = name === OURS ? this.ours : this.other;
    const setup = program.isConclave ? this.setup : { ...this.setup, gateways: 0 };
    const cluster = await Cluster.start(program, setup);
    this.#state.set(cluster, { keys: 0, leases: { count: 0 } });
    return cluster;
  }
}

// Runs the systems that a scenario measures side by side: a Conclave cluster with its gateways, and
// one cluster per baseline. With zero members, it only provides their commands and directories.
import fs from 'node:fs';
import path from 'node:path';
import { Fleet, bundle, freePorts } from '../fleet.mjs';
import { newDirectory } from '../local.mjs';
import { System } from '../system.mjs';
import scenarios from './scenarios.cjs';

const { GATEWAY, OURS, baselineOf } = scenarios;

const isConclave = (name) => name.startsWith(OURS);

export class Stage {
  /** {name, program, directory, endpoints, members, gateways} by name. */
  systems = new Map();
  #fleet;
  #keys = 0;

  /** `kind` is the {members, gateways} of a scenario. */
  constructor(kind, options, log) {
    this.kind = kind;
    this.#fleet = new Fleet(newDirectory(options, log));
  }

  /** `baselines` has the {name, program} of each system to compare with. */
  async open(baselines) {
    const { members, gateways = 0 } = this.kind;
    const ports = await freePorts((2 * members + gateways) * (1 + baselines.length));
    const ours = { name: OURS, program: bundle('node') };
    const clusters = [ours, ...baselines].map(({ name, program }, i) => {
      const letter = 'cdefgh'[i];
      const flags = isConclave(name) ? [] : ['--log-level', 'error'];
      const cluster = this.#fleet.cluster({ letter, command: program, flags }, members, ports);
      const directory = path.join(this.#fleet.directory, `${letter}-own`);
      fs.mkdirSync(directory);
      this.#add({ name, program, directory }, cluster, false);
      return cluster;
    });
    await this.#fleet.healthy();
    if (gateways === 0) return;
    this.#fleet.gateways(clusters[0], gateways, ports);
    this.#add({ name: GATEWAY }, clusters[0], true);
    if (isConclave(baselines[0].name)) {
      this.#fleet.gateways(clusters[1], gateways, ports);
      this.#add({ name: baselineOf(GATEWAY) }, clusters[1], true);
    }
    await this.#fleet.healthy();
  }

  #add(system, cluster, viaGateway) {
    const pids = (list) => list.map((one) => one.child.process.pid);
    const { endpoints } = cluster;
    this.systems.set(system.name, {
      ...{ ...system, endpoints },
      get members() {
        return pids(cluster.members);
      },
      get gateways() {
        return viaGateway ? pids(cluster.gateways) : [];
      },
    });
  }

  /**
   * Fills every system to at least `options.keys` keys and restarts it. Without the restart, etcd
   * 3.4 would copy an enlarged buffer on every read.
   */
  async fill(options) {
    if (options.keys <= this.#keys) return;
    this.#keys = options.keys;
    const clusters = [...this.systems.values()].filter(({ name }) => !name.startsWith(GATEWAY));
    await Promise.all(
      clusters.map(({ name, endpoints }) => new System(name, endpoints, () => [], options).fill()),
    );
    await this.#fleet.restart();
    // Let V8 optimize Conclave's hot paths again.
    const mixed = {
      ...options,
      command: 'mix',
      rate: 0,
      warmup: 0,
      seconds: options.compileSeconds,
    };
    for (const { name, endpoints } of this.systems.values()) {
      if (isConclave(name)) {
        await new System(name, endpoints, () => [], mixed).round();
      }
    }
  }

  stop() {
    return this.#fleet.stop();
  }
}

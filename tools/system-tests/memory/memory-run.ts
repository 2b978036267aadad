/** Runs the phases on one configuration, and checks each. A server that exits is restarted for the next. */
import { strict as assert } from 'node:assert';
import { type Metadata, Random } from '@conclave/base';
import { AuthService, KvService, MaintenanceService } from '@conclave/wire';
import { Bystander } from '../../../apps/e2e/src/testing/cluster/bystander.js';
import { bytesOf, times } from '../../../apps/e2e/src/testing/extreme/shape-data.js';
import { log, messageOf } from '../../command.js';
import { until } from '../deploy/engine.js';
import { LoadClient, Results } from './clients.js';
import type { Containers, Server } from './containers.js';
import { CLIENTS, LARGE, type Load, PHASES, type Phase, compact } from './phases.js';
import { StoredMix, addUser } from './stored-mix.js';

export const PATHS = ['member', 'gateway'] as const;
export type Path = (typeof PATHS)[number];

/** Detects a hang. */
const OPERATOR_DEADLINE_MS = 120_000;
/** The servers may still be working on requests whose clients have left. */
const RECOVERY_SECONDS = 20;
/** The history is compacted once earlier phases have added this much, long before it raises the alarm. */
const EXCESS_FULLNESS_MAX = 0.03;
const PATIENT_CLIENTS = 16;
const ERRORS_SHOWN = 4;
const ROOT_USER = { name: 'root', password: 'root' };

async function alarms(client: LoadClient): Promise<unknown[]> {
  return (await client.call(MaintenanceService.alarm, {})).alarms;
}

export class MemoryRun {
  /** The names of the steps that have failed. */
  readonly failed: string[] = [];
  readonly #mix: StoredMix;
  readonly #fullness: number;
  /** The clients of the current step. */
  readonly #clients: LoadClient[] = [];
  #isAuthEnabled = false;

  constructor(
    readonly containers: Containers,
    readonly seed: number,
  ) {
    const random = new Random(seed);
    this.#fullness = 0.85 + 0.05 * random.fraction();
    this.#mix = new StoredMix(random);
  }

  async run(names: readonly string[], paths: readonly Path[]): Promise<void> {
    const phases = Object.entries(PHASES).filter(([name]) => names.includes(name));
    await this.#step('fill', async (operator) => {
      await addUser(operator, 'root', 'root');
      for (const store of new Set(phases.map(([, phase]) => phase.store)))
        await store?.(operator, this.containers.configuration.mib);
      await this.#mix.fill(this.containers, operator, phases[0]![1].fullness ?? this.#fullness);
    });
    if (this.failed.length > 0) return;
    for (const [name, phase] of phases) {
      for (const path of phase.raisesAlarm ? paths.slice(-1) : paths) {
        // The requests of a phase do not depend on which others are selected.
        const random = new Random(this.seed + 1 + Object.keys(PHASES).indexOf(name));
        await this.#step(`${name} at the ${path}`, (operator, results, notes) => {
          const { containers } = this;
          const server = containers[path];
          const clients = times(phase.clients ?? CLIENTS, () => this.#connect(server));
          const patientClients = times(PATIENT_CLIENTS, () =>
            this.#connect(server, OPERATOR_DEADLINE_MS),
          );
          const load = { containers, server, clients, patientClients, operator, random, results };
          return this.#runPhase(phase, { ...load, mix: this.#mix }, notes);
        });
      }
    }
  }

  async #runPhase(phase: Phase, load: Load, notes: string[]): Promise<void> {
    const { containers, operator, mix, results, server } = load;
    await this.#disableAuth(operator);
    const fullness = await this.#refill(operator, phase.fullness ?? this.#fullness);
    notes.push(`${Math.round(100 * fullness)}% full`);
    if (phase.needsAuth) {
      this.#isAuthEnabled = true;
      await operator.call(AuthService.authEnable, {});
    }
    const holders = await this.#holdWatches(load, await this.#logIn(operator));
    const credentials = phase.needsAuth && { user: ROOT_USER.name, password: ROOT_USER.password };
    const options = { endpoint: server.bystanderUrl, prefix: 'service/', ...credentials };
    const bystander = await Bystander.start(options);
    try {
      await phase.run(load);
      for (const [activity, error] of Object.entries(await bystander.disturbances())) {
        const isExpected =
          phase.raisesAlarm && activity === 'writes' && /space exceeded/.test(error);
        if (!isExpected) results.failures.add(`the bystander's ${activity}: ${error}`);
      }
    } finally {
      await bystander.stop();
    }
    for (const client of [...load.clients, ...load.patientClients, ...holders]) client.close();
    assert.ok(results.counts.ok > 0, 'no request succeeded');
    await this.#disableAuth(operator);
    for (const one of containers.servers) await this.#checkService(this.#connect(one));
    if (phase.deletes) await compact(operator, mix);
  }

  async #refill(operator: LoadClient, target: number): Promise<number> {
    const { containers } = this;
    // Only a phase that has failed leaves an alarm behind.
    if (this.failed.length > 0 && (await alarms(operator)).length > 0) {
      await containers.cli(
        containers.member,
        'del',
        '--prefix',
        'mix/long/',
        '--batch-and-compact',
      );
      await containers.cli(containers.member, 'alarm', 'disarm');
      this.#mix.forget('long', 'versions');
    }
    const fullness = await this.#mix.fill(containers, operator, target);
    if (fullness <= target + EXCESS_FULLNESS_MAX) return fullness;
    await compact(operator, this.#mix);
    return this.#mix.fill(containers, operator, target);
  }

  /** Opens idle connections, streams and watches. They need not all fit. */
  async #holdWatches({ random, results, server }: Load, metadata: Metadata): Promise<LoadClient[]> {
    const holders = times(50 + random.below(100), () => this.#connect(server));
    const held = new Results();
    const watcher = (): { key: Buffer } => ({ key: bytesOf(`idle/${random.uint32()}`) });
    const streams = times(100 + random.below(200), (i) =>
      holders[i % holders.length]!.watch(times(1 + random.below(30), watcher), { metadata }),
    );
    await Promise.all(streams.map((stream) => held.count(stream)));
    for (const failure of held.failures) results.failures.add(`an idle watch: ${failure}`);
    return holders;
  }

  /** A new client can write and read a large value, and no alarm is raised. */
  async #checkService(client: LoadClient): Promise<void> {
    const key = bytesOf('afterward');
    await until(`${client.url} serves normally`, RECOVERY_SECONDS, async () => {
      await client.call(KvService.put, { key, value: LARGE });
      const { kvs } = await client.call(KvService.range, { key });
      assert.ok(LARGE.equals(kvs[0]!.value), 'the value differs');
    });
    assert.deepEqual(await alarms(client), []);
  }

  async #logIn(operator: LoadClient): Promise<Metadata> {
    if (!this.#isAuthEnabled) return new Map();
    return new Map([['token', (await operator.call(AuthService.authenticate, ROOT_USER)).token]]);
  }

  async #disableAuth(operator: LoadClient): Promise<void> {
    if (!this.#isAuthEnabled) return;
    await operator.call(AuthService.authDisable, {}, await this.#logIn(operator));
    this.#isAuthEnabled = false;
  }

  #connect({ url }: Server, deadlineMs?: number): LoadClient {
    this.#clients.push(new LoadClient(url, deadlineMs));
    return this.#clients.at(-1)!;
  }

  /** Runs `action` until it ends or a server exits, and prints the result. */
  async #step(
    name: string,
    action: (operator: LoadClient, results: Results, notes: string[]) => Promise<void>,
  ): Promise<void> {
    const { servers, member } = this.containers;
    await this.containers.start();
    const [results, notes] = [new Results(), [] as string[]];
    const acting = action(this.#connect(member, OPERATOR_DEADLINE_MS), results, notes).catch(
      (error: unknown) => void results.failures.add(messageOf(error)),
    );
    await Promise.race([acting, ...servers.map(({ exited }) => exited)]);
    const counts = Object.entries(results.counts).filter(([, count]) => count > 0);
    for (const client of this.#clients.splice(0)) client.close();
    const exits = (await Promise.all(servers.map((one) => one.exitReport()))).flatMap(
      (one) => one ?? [],
    );
    const errors = exits.length > 0 ? exits : [...results.failures];
    if (errors.length > 0) this.failed.push(name);
    const peaks = servers.map((server) => `${server.name} ${server.takePeakMib()} MiB`);
    const details = [notes, peaks, counts.map(([result, count]) => `${count} ${result}`)];
    const text = details.flatMap((one) => one.join(', ') || []).join('; ');
    log(`${errors.length > 0 ? 'FAIL' : 'ok  '} ${name}: ${text}`);
    for (const error of errors.slice(-ERRORS_SHOWN)) log(`       ${error}`);
  }
}

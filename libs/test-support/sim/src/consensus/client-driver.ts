/** Schedules the operations, timeouts and retries of the model clients. */
import type { Random } from '@conclave/base';
import { MS } from '../clock.js';
import type { Coverage } from '../coverage.js';
import { EventKind, type SimulationEvent } from './events.js';
import type { HistoryChecker } from './checkers/history-checker.js';
import type { RaftOracle } from './checkers/raft-oracle.js';
import { ModelClient, type Operation, type ClusterProgress } from './model-client.js';
import type { RaftMember } from './member/raft-member.js';
import type { Scenario } from './raft-scenario.js';

/** The fraction of reads during recovery. It leaves enough writes to show progress. */
const RECOVERY_READ_SHARE = 0.4;

/** The parts of `RaftSimulation` that the driver uses. */
interface ClientDriverContext {
  readonly scenario: Scenario;
  readonly now: number;
  readonly isRecovering: boolean;
  readonly clientsStopped: boolean;
  readonly members: readonly (RaftMember | undefined)[];
  readonly createdMembers: readonly RaftMember[];
  readonly leader: RaftMember | undefined;
  readonly oracle: RaftOracle;
  readonly historyChecker: HistoryChecker;
  readonly coverage: Coverage;
  push(
    at: number,
    kind: EventKind,
    slot: number,
    run: number,
    mark?: number,
    message?: null,
    operation?: Operation | null,
  ): void;
}

export class ClientDriver {
  readonly #simulation: ClientDriverContext;
  readonly #random: Random;
  readonly #clients: ModelClient[] = [];

  constructor(simulation: ClientDriverContext, random: Random) {
    this.#simulation = simulation;
    this.#random = random;
    const { knobs } = simulation.scenario;
    for (let id = 0; id < knobs.clients; id++) {
      this.#clients.push(new ModelClient(id, knobs, random.fork()));
      simulation.push(1 + random.below(500 * MS), EventKind.CLIENT, id, 0);
    }
  }

  #progress(): ClusterProgress {
    return {
      highestSeen: this.#simulation.historyChecker.highestSeen,
      commit: this.#simulation.oracle.commit,
      revision: this.#simulation.oracle.machine.revision,
    };
  }

  /** Starts the next operation of a client, or retries the current one. */
  onTimer(event: SimulationEvent): void {
    const client = this.#clients[event.slot] as ModelClient;
    if (client.timerGeneration !== event.generation) return;
    if (client.operation !== null) {
      this.#simulation.members[client.target]?.requests.forget(client.operation);
      if (client.exhausted) {
        client.operation = null;
        this.#simulation.coverage.count('sim:operation-abandoned');
      }
    }
    if (client.operation === null) {
      if (this.#simulation.clientsStopped) return;
      client.begin(
        this.#progress(),
        this.#simulation.isRecovering
          ? RECOVERY_READ_SHARE
          : this.#simulation.scenario.knobs.readShare,
      );
    } else client.retry(this.#progress());
    const members = this.#simulation.createdMembers.filter((m) => m.alive).map((m) => m.slot);
    client.attempts++;
    client.timerGeneration++;
    const { tickMs, electionTicks } = this.#simulation.scenario.knobs;
    const timeoutUs = (1 + this.#random.below(2)) * tickMs * electionTicks * MS;
    this.#simulation.push(
      this.#simulation.now + timeoutUs,
      EventKind.CLIENT,
      client.id,
      client.timerGeneration,
    );
    if (members.length === 0) return;
    client.target = client.choose(this.#simulation.leader?.slot ?? 0, members);
    const { target, id, operation } = client;
    this.#simulation.push(
      this.#simulation.now + 50,
      EventKind.SUBMIT,
      target,
      client.timerGeneration,
      id,
      null,
      operation,
    );
  }

  /** Fails the attempt immediately because the member is down. */
  refused(event: SimulationEvent): void {
    const operation = event.operation as Operation;
    const client = this.#clients[operation.command.client] as ModelClient;
    if (client.timerGeneration === event.generation) this.finished(operation, false);
  }

  /** Returns false if the client has timed out in the meantime. */
  submit(event: SimulationEvent, member: RaftMember): boolean {
    const operation = event.operation as Operation;
    const client = this.#clients[operation.command.client] as ModelClient;
    if (client.timerGeneration !== event.generation) return false;
    if (operation.read) {
      member.requests.readStale(operation);
      member.requests.read(operation);
    } else member.requests.propose(operation, client.padding());
    return true;
  }

  finished(operation: Operation, ok: boolean): void {
    const client = this.#clients[operation.command.client] as ModelClient;
    if (client.operation !== operation) return;
    if (ok) client.operation = null;
    else if (operation.read) this.#simulation.coverage.count('sim:reads-dropped');
    client.timerGeneration++;
    const pause = ok ? this.#thinkUs(client) : 5 * MS + this.#random.below(100 * MS);
    this.#simulation.push(
      this.#simulation.now + pause,
      EventKind.CLIENT,
      client.id,
      client.timerGeneration,
    );
  }

  /** Clients slow down during recovery, because a few operations are enough to show progress. */
  #thinkUs(client: ModelClient): number {
    const { tickMs, electionTicks, clients } = this.#simulation.scenario.knobs;
    if (!this.#simulation.isRecovering) return client.thinkUs();
    return 1 + this.#random.below(Math.ceil((clients * tickMs * electionTicks * MS) / 4));
  }
}

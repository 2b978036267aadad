/**
 * The client requests that are pending at one member. A write completes when its entry is applied, and a
 * read when the state machine reaches its read index. Every response goes to the history checker.
 */
import type { Index } from '@conclave/base';
import type { RawNode } from '@conclave/raft';
import { EntryType } from '@conclave/wire';
import { commandClient, commandSequence, encodeCommand } from '../command.js';
import type { ModelMachine } from '../machine.js';
import type { Operation } from '../model-client.js';
import type { MemberPorts } from './ports.js';
import type { Knobs } from '../raft-scenario.js';

const EMPTY_ENTRY = Object.freeze({ type: EntryType.NORMAL, data: new Uint8Array(0) });

interface WaitingRead {
  readonly operation: Operation;
  readonly index: Index;
}

export class ClientRequests {
  readonly #knobs: Knobs;
  readonly #machine: ModelMachine;
  /** Returns the member's current node, which is replaced at every restart. */
  readonly #node: () => RawNode;
  readonly #ports: MemberPorts;
  readonly #writes = new Map<number, Operation>();
  readonly #reads = new Map<number, Operation>();
  #waiting: WaitingRead[] = [];
  #nextContext = 1;

  constructor(knobs: Knobs, machine: ModelMachine, node: () => RawNode, ports: MemberPorts) {
    this.#knobs = knobs;
    this.#machine = machine;
    this.#node = node;
    this.#ports = ports;
  }

  /** Fails every pending request after a crash. */
  failAll(): void {
    for (const operation of this.#writes.values()) this.#ports.finished(operation, false);
    for (const operation of this.#reads.values()) this.#ports.finished(operation, false);
    for (const { operation } of this.#waiting) this.#ports.finished(operation, false);
    this.#writes.clear();
    this.#reads.clear();
    this.#waiting = [];
  }

  /**
   * Proposes a command. `finished` is called when it is applied or rejected, or the member crashes.
   */
  propose(operation: Operation, padding: number): void {
    const data = encodeCommand(operation.command, padding);
    const entries = [{ type: EntryType.NORMAL, data }];
    while (entries.length < (this.#knobs.proposalEntries ?? 1)) entries.unshift(EMPTY_ENTRY);
    const result = this.#node().propose(entries);
    if (!result.ok) {
      this.#ports.finished(operation, false);
      return;
    }
    this.#writes.set(operation.command.client, operation);
  }

  read(operation: Operation): void {
    const context = this.#nextContext++;
    this.#reads.set(context, operation);
    if (this.#node().readIndex(context)) return;
    this.#reads.delete(context);
    this.#ports.finished(operation, false);
  }

  readStale({ request }: Operation): void {
    const value = this.#machine.values[request.key] as number;
    this.#ports.historyChecker.checkStaleRead(request, this.#machine.revision, value);
  }

  /** Drops an operation whose client has timed out. */
  forget(operation: Operation): void {
    const { client } = operation.command;
    if (this.#writes.get(client) === operation) this.#writes.delete(client);
    for (const [context, read] of this.#reads) {
      if (read === operation) this.#reads.delete(context);
    }
    this.#waiting = this.#waiting.filter((read) => read.operation !== operation);
  }

  completeWrite(data: Uint8Array): void {
    const client = commandClient(data);
    const operation = this.#writes.get(client);
    if (operation === undefined) return;
    if (operation.command.sequence !== commandSequence(data)) return;
    this.#writes.delete(client);
    const machine = this.#machine;
    this.#ports.historyChecker.checkWrite(operation.request, {
      revision: machine.resultRevision(client),
      value: machine.resultValue(client),
      ok: machine.resultOk(client),
      applied: machine.index,
      writes: operation.writes,
    });
    this.#ports.finished(operation, true);
  }

  readDropped(context: number): void {
    const operation = this.#reads.get(context);
    if (operation === undefined) return;
    this.#reads.delete(context);
    this.#ports.finished(operation, false);
  }

  readConfirmed(context: number, index: Index): void {
    const operation = this.#reads.get(context);
    if (operation === undefined) return;
    this.#reads.delete(context);
    this.#ports.historyChecker.readConfirmed(operation.request, index);
    this.#waiting.push({ operation, index });
    this.completeReads();
  }

  completeReads(): void {
    if (this.#waiting.length === 0) return;
    const machine = this.#machine;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const read of waiting) {
      if (read.index > machine.index) {
        this.#waiting.push(read);
        continue;
      }
      const { request } = read.operation;
      const value = machine.values[request.key] as number;
      this.#ports.historyChecker.checkRead(request, machine.revision, value);
      this.#ports.finished(read.operation, true);
    }
  }
}

/**
 * Starts a member that has `--auto-join`, as `conclave-node` does: on its data if that is usable,
 * and otherwise with the result of a `Joiner`.
 */
import type { Probe } from '@conclave/base';
import {
  type AutoJoinHostPorts,
  type BootstrapFlags,
  type JoinHandler,
  type JoinOutcome,
  type JoinStore,
  type UnusableData,
  markUnusable,
  readUnusable,
} from '@conclave/member';
import { failLiveness } from '../../failure.js';
import type { Coverage } from '../../coverage.js';
import type { Host } from '../processes/host.js';
import type { MemberDisk } from '../processes/member-disk.js';
import { type JoinContext, TOKEN, newJoiner } from './join-context.js';
import { joinTransport } from './join-transport.js';

export type StartPlan = Extract<JoinOutcome, { type: 'start' }>;

export interface JoiningMachine {
  readonly host: Host;
  readonly disk: MemberDisk;
  readonly flags: BootstrapFlags;
  readonly probe: Probe;
  readonly coverage: Coverage;
  /** Creates the data for `plan`, or opens the existing data if it is null, and runs the member. */
  open(plan: StartPlan | null): void;
  restart(): void;
}

export class JoinStartup {
  readonly ports: AutoJoinHostPorts;
  /** The member that the disk belongs to, or null if it is empty. */
  owner: bigint | null = null;
  /** The join record as it was before the current data was created. */
  recordWhileEmpty: Uint8Array | null = null;
  /** Serves join requests until the member listens. */
  handler: JoinHandler | null = null;
  /** A removal is not recorded on disk, so only the next start sees it. */
  #removal: UnusableData | null = null;
  readonly #context: JoinContext;
  readonly #machine: JoiningMachine;

  constructor(context: JoinContext, machine: JoiningMachine) {
    this.#context = context;
    this.#machine = machine;
    const { disk, host } = machine;
    const store: JoinStore = {
      read: () => disk.joinRecord,
      write: (bytes) => {
        disk.joinRecord = bytes;
        if (this.owner === null && this.recordWhileEmpty === null) this.recordWhileEmpty = bytes;
      },
    };
    this.ports = { token: TOKEN, transport: joinTransport(context, host), store };
  }

  /** Whether the disk has a member's data, which no fault has changed. */
  get isIntact(): boolean {
    return this.owner !== null && !this.#context.checker.isDamaged(this.owner);
  }

  /** Records that a fault has changed the disk, which now belongs to `owner`. */
  damaged(owner: bigint | null): void {
    if (this.owner !== null) this.#context.checker.damaged(this.owner);
    this.owner = owner;
    this.recordWhileEmpty = null;
    this.#removal = null;
  }

  start(): void {
    if (this.#machine.disk.home.identity === null) return this.#join(null);
    const unusable = this.#removal ?? readUnusable(this.ports.store);
    this.#removal = null;
    if (unusable === null) this.#machine.open(null);
    else this.#join(unusable);
  }

  /** Marks the data as unusable, and restarts the process. */
  abandon(unusable: UnusableData): void {
    const { host, coverage } = this.#machine;
    this.#context.checker.abandoning(host.name, this.owner ?? 0n, unusable.cause);
    coverage.count(`data abandoned as ${unusable.cause}`);
    if (unusable.cause === 'removed') this.#removal = unusable;
    else markUnusable(this.ports.store, unusable);
    this.#machine.restart();
  }

  #join(unusable: UnusableData | null): void {
    const { host, flags, probe, disk, coverage } = this.#machine;
    const joiner = newJoiner(this.#context, {
      host,
      flags,
      probe,
      unusable,
      store: this.ports.store,
      moveAside: (done) => {
        coverage.count('data moved aside');
        disk.wipe();
        this.damaged(null);
        host.after(5, done);
      },
    });
    this.handler = (request, respond) => joiner.handle(request, respond);
    joiner.start((outcome) => {
      if (outcome.type === 'failed') failLiveness('C10', `${host.name}: ${outcome.message}`);
      if (outcome.type === 'removed') {
        // An old copy without a successor looks like a deliberate removal, so an operator deletes it.
        coverage.count('stayed out after a removal');
        disk.wipe();
        this.damaged(null);
        return this.#machine.restart();
      }
      const isBootstrap = outcome.initialLog.entries.length > 0;
      this.#context.checker.creating(host.name, outcome.identity, isBootstrap);
      coverage.count(isBootstrap ? 'bootstrapped automatically' : 'joined automatically');
      this.owner = outcome.identity.memberId;
      this.#machine.open(outcome);
    });
  }
}

/**
 * An in-memory `MemberDirectory`: the log, states, identity and peer records of a member. Durable data
 * survives `crash()`.
 */
import type { CurrentState, DataDirectory, DiskDone, Random, Scheduler } from '@conclave/base';
import type { MemberDirectory } from '@conclave/member';
import type { MemberIdentity } from '@conclave/recovery';
import { MemoryBlobStore } from './memory-blob-store.js';
import { MemoryDataDirectory } from './memory-data-directory.js';
import { type CrashFate, MemoryLogDisk } from './memory-log-disk.js';

const FIRST: CurrentState = { stateNumber: 1, firstSegment: 1 };

export interface HomePorts {
  /** Completes log disk operations. `state` completes all others. */
  readonly log: Scheduler;
  readonly state: Scheduler;
  /** Used only to decide what survives a crash. */
  readonly random: Random;
}

export class MemoryHome implements MemberDirectory {
  readonly path = 'memory';
  readonly #ports: HomePorts;
  #identity: MemberIdentity | null = null;
  logDisk: MemoryLogDisk;
  states: MemoryDataDirectory;
  peerFiles: MemoryBlobStore;
  hasHardLinks = true;

  constructor(ports: HomePorts) {
    this.#ports = ports;
    this.logDisk = new MemoryLogDisk(ports.log, ports.random.fork());
    this.states = new MemoryDataDirectory(ports.state, FIRST);
    this.peerFiles = new MemoryBlobStore(ports.state);
  }

  get identity(): MemberIdentity | null {
    return this.#identity;
  }

  get current(): CurrentState {
    return this.states.current;
  }

  get halfReceived(): number | null {
    return this.states.halfReceived;
  }

  get isHalfReceivedAsFiles(): boolean {
    return this.states.isHalfReceivedAsFiles;
  }

  beginBootstrapSync(): void {
    this.wipe();
  }

  finishBootstrapSync(identity: MemberIdentity): void {
    this.#identity = identity;
  }

  openState(...parts: Parameters<DataDirectory['openState']>): void {
    this.states.openState(...parts);
  }

  openIncoming(...parts: Parameters<DataDirectory['openIncoming']>): void {
    this.states.openIncoming(...parts);
  }

  checkpoint(...parts: Parameters<DataDirectory['checkpoint']>): void {
    this.states.hasHardLinks = this.hasHardLinks;
    this.states.checkpoint(...parts);
  }

  switchTo(current: CurrentState, done: DiskDone): void {
    this.states.switchTo(current, done);
  }

  removeState(stateNumber: number, done: DiskDone): void {
    this.states.removeState(stateNumber, done);
  }

  /** Deletes all contents. */
  wipe(): void {
    const { log, state, random } = this.#ports;
    this.#identity = null;
    this.logDisk = new MemoryLogDisk(log, random.fork());
    this.states = new MemoryDataDirectory(state, FIRST);
    this.peerFiles = new MemoryBlobStore(state);
  }

  /** Returns a copy of the durable contents. With `machine`, it uses the ports of that directory. */
  copy(machine: MemoryHome = this): MemoryHome {
    const { log, state } = machine.#ports;
    const copy = new MemoryHome(machine.#ports);
    copy.#identity = this.#identity;
    copy.logDisk = this.logDisk.copy(log);
    copy.states = this.states.copy(state);
    copy.peerFiles = this.peerFiles.copy(state);
    return copy;
  }

  /**
   * Simulates a process crash, or a power loss if `power` is set. `fate` determines how much of
   * each operation in flight survives; if it is null, that is random.
   */
  crash(power: boolean, fate: CrashFate | null = null): void {
    const { random } = this.#ports;
    if (fate !== null) this.logDisk.cut(fate);
    else if (power) this.logDisk.losePower();
    else this.logDisk.kill();
    this.states.crash(fate ?? random);
    this.peerFiles.crash(fate ?? random);
  }
}

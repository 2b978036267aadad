/** The production state machine, with an observer of every applied entry and configuration. */
import type { EngineReader } from '@conclave/base';
import type { Applied, StateMachineOptions, StateMachinePorts } from '@conclave/statemachine';
import { StateMachine } from '@conclave/statemachine';
import type { ConfState, Entry } from '@conclave/wire';
import { type ApplyCost, checkApplyCost } from '../checkers/apply-cost.js';
import type { Host } from './host.js';

/** The member that a state machine belongs to. */
export interface ObservedMember {
  readonly host: Host;
  /** Identifies the member's current process. */
  readonly serverProcess: string;
}

export interface ApplyObserver {
  applied(member: ObservedMember, machine: ObservedMachine, entry: Entry, applied: Applied): void;
  /** Called when the last applied entry has changed the configuration. */
  configured(member: ObservedMember, machine: ObservedMachine, confState: ConfState): void;
}

export class ObservedMachine extends StateMachine {
  readonly #member: ObservedMember;
  readonly #observer: ApplyObserver;
  /** The cost of the next entry so far, or null before its first `prefetch`. */
  #cost: ApplyCost | null = null;

  constructor(
    member: ObservedMember,
    observer: ApplyObserver,
    options: StateMachineOptions,
    ports: StateMachinePorts,
  ) {
    super(options, ports);
    this.#member = member;
    this.#observer = observer;
  }

  override attach(engine: EngineReader): void {
    this.#cost = null;
    super.attach(engine);
  }

  override prefetch(entry: Entry, ready: () => void): boolean {
    return this.#measure(() => super.prefetch(entry, ready));
  }

  override apply(entry: Entry, nowMs: number): Applied {
    const applied = this.#measure(() => super.apply(entry, nowMs));
    const events = applied.large?.events({ key: '', end: null }, Infinity) ?? applied.events;
    const listed = { ...applied, events };
    checkApplyCost(this.#member.host.name, entry, listed, this.#cost as ApplyCost);
    this.#cost = null;
    this.#observer.applied(this.#member, this, entry, listed);
    return applied;
  }

  override confStateChanged(confState: ConfState): void {
    super.confStateChanged(confState);
    this.#observer.configured(this.#member, this, confState);
  }

  /** Reads and flushes run between the slices of an entry, so each call is measured separately. */
  #measure<T>(step: () => T): T {
    const { store } = this;
    const { keyCount, valueReads, overlayBytes } = store;
    const cost = (this.#cost ??= { keyCount, valueReads: 0, overlayBytes: 0 });
    const result = step();
    cost.valueReads += store.valueReads - valueReads;
    cost.overlayBytes += store.overlayBytes - overlayBytes;
    return result;
  }
}

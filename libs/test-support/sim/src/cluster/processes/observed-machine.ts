/** The production state machine, with an observer of every applied entry and configuration. */
import type { Applied, StateMachineOptions, StateMachinePorts } from '@conclave/statemachine';
import { StateMachine } from '@conclave/statemachine';
import type { ConfState, Entry } from '@conclave/wire';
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

  override apply(entry: Entry, nowMs: number): Applied {
    const applied = super.apply(entry, nowMs);
    const events = applied.large?.events({ key: '', end: null }, Infinity) ?? applied.events;
    this.#observer.applied(this.#member, this, entry, { ...applied, events });
    return applied;
  }

  override confStateChanged(confState: ConfState): void {
    super.confStateChanged(confState);
    this.#observer.configured(this.#member, this, confState);
  }
}

/**
 * The states of single members, and the transitions between them. The Raft library runs once for each
 * pair of a state and an input, however many states of the cluster contain that pair.
 *
 * A `RawNode` contains closures and cannot be copied, so a state is rebuilt by replaying its inputs.
 */
import { hash } from 'node:crypto';
import { assert, assertDefined } from '@conclave/base';
import { EntryType, type RaftMessage, encodeConfChange } from '@conclave/wire';
import { testConfig, testInitial } from '../../../libs/core/raft/src/testing/fixtures.js';
import { SteppedMember, decodeChange } from '../../../libs/core/raft/src/testing/stepped-member.js';
import type { Action, Scenario } from './scenarios.js';

/** Equal messages are the same object. */
export interface Message extends RaftMessage {
  readonly id: number;
}

/** `write` and `apply` complete the oldest pending append or batch. */
export type Input = Action | 'write' | 'apply' | Message;

/** Equal states are the same object. A log is given as the terms of its entries. */
export interface MemberState {
  readonly id: number;
  readonly slot: number;
  readonly inputs: readonly Input[];
  readonly transitions: Map<Input, Transition>;
  readonly pending: readonly Input[];
  /** 0 unless the member is a leader. */
  readonly leaderTerm: number;
  /** The voters, and the outgoing voters of a joint configuration. */
  readonly voterSets: readonly (readonly number[])[];
  readonly applied: number;
  readonly committed: readonly number[];
  readonly durable: readonly number[];
}

interface Transition {
  readonly state: MemberState;
  readonly messages: readonly Message[];
  readonly readIndexes: readonly number[];
}

/** These fields are constant, or affect only the election timer and the revert check, which do not run. */
const IGNORED_FIELDS = new Set(['config', 'scenario', 'random', 'electionTimeout', 'watermarks']);

function fingerprint(root: object): string {
  const text = JSON.stringify(root, (key, value: unknown) => {
    if (IGNORED_FIELDS.has(key)) return undefined;
    return value instanceof Map || value instanceof Set ? [...value] : value;
  });
  return hash('sha1', text, 'base64');
}

class ExploredMember extends SteppedMember {
  readonly scenario: Scenario;
  /** The highest applied index whose effects Raft has allowed the state machine to persist. */
  flushed = 0;
  restarts = 0;

  constructor(slot: number, scenario: Scenario, send: (message: RaftMessage) => void) {
    // Without CheckQuorum, a member votes as if its leader's lease had just expired.
    const config = testConfig(slot, { preVote: false, checkQuorum: false, ...scenario.config });
    const initial = testInitial(scenario.voters, [], 1, scenario.learners);
    super(config, initial, [], { send, event: () => undefined, images: new Map() });
    this.scenario = scenario;
  }

  handle(input: Input): void {
    if (typeof input === 'string') HANDLERS[input](this);
    else this.step(input);
    const hasSlowDisk = this.scenario.slowDisks.includes(this.slot);
    const appliesLate = this.scenario.slowStateMachines.includes(this.slot);
    this.node.applyAhead(hasSlowDisk);
    for (;;) {
      if (this.node.hasReady()) this.takeReady();
      else if (this.appends.length > 0 && !hasSlowDisk) this.doAppend();
      else if (this.batches.length > 0 && !appliesLate) this.apply();
      else break;
    }
    if (this.node.hasAppliedAhead || this.applied === this.flushed) return;
    this.flushed = this.applied;
    assert(this.#isDurable(this.applied, this.appliedTerm), 'a flushed entry is durable');
  }

  #isDurable(index: number, term: number): boolean {
    return this.entries[index - 1]?.term === term;
  }

  apply(): void {
    for (const { type, index, term } of this.doApply()) {
      assert(index <= this.node.commit, 'an applied entry is committed');
      if (type !== EntryType.CONF_CHANGE) continue;
      assert(this.#isDurable(index, term), 'an applied configuration is durable');
    }
  }

  restartAt(applied: number): void {
    this.crash();
    this.flushed = applied;
    this.restart(this.slot + 10 * ++this.restarts, undefined, applied);
  }

  proposeChange(data: Uint8Array): void {
    this.node.proposeConfChange(data, decodeChange(data));
  }
}

const HANDLERS: Record<Input & string, (member: ExploredMember) => unknown> = {
  write: (member) => member.doAppend(),
  apply: (member) => member.apply(),
  campaign: ({ node }) => node.campaign(),
  heartbeat: ({ node }) => node.isLeader && node.tick(),
  propose: ({ node }) => node.propose([{ type: EntryType.NORMAL, data: Uint8Array.of(120) }]),
  read: ({ node }) => node.readIndex(1),
  change(member) {
    const change = assertDefined(member.scenario.change, 'the scenario has a change');
    member.proposeChange(encodeConfChange({ ...change, context: new Uint8Array(0) }));
  },
  'leave-joint': (member) => member.proposeChange(new Uint8Array(0)),
  crash: (member) => member.restartAt(member.flushed),
  'crash-unflushed': (member) => member.restartAt(0),
};

export class MemberGraph {
  readonly #scenario: Scenario;
  readonly #states = new Map<string, MemberState>();
  readonly #messages = new Map<string, Message>();

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
  }

  initial(slot: number): MemberState {
    return this.#replay(slot, []).state;
  }

  transition(from: MemberState, input: Input): Transition {
    let transition = from.transitions.get(input);
    if (transition === undefined) {
      transition = this.#replay(from.slot, [...from.inputs, input]);
      from.transitions.set(input, transition);
    }
    return transition;
  }

  /** Returns the transition of the last input. */
  #replay(slot: number, inputs: readonly Input[]): Transition {
    const sent: RaftMessage[] = [];
    const member = new ExploredMember(slot, this.#scenario, (message) => sent.push(message));
    assert(Object.keys(member.node).length > 0, 'loadExplorer has exposed the private fields');
    let readIndexes: number[] = [];
    for (const input of inputs) {
      sent.length = 0;
      member.handle(input);
      readIndexes = member.reads.splice(0).map(({ index }) => index);
      member.readsDropped = [];
    }
    return {
      state: intern(this.#states, member, (id) => summarize(id, member, inputs)),
      messages: sent.map((message) =>
        intern(this.#messages, message, (id) => ({ ...message, id })),
      ),
      readIndexes,
    };
  }
}

function intern<T>(table: Map<string, T>, value: object, create: (id: number) => T): T {
  const key = fingerprint(value);
  const interned = table.get(key) ?? create(table.size);
  table.set(key, interned);
  return interned;
}

function summarize(id: number, member: ExploredMember, inputs: readonly Input[]): MemberState {
  const { slot, node } = member;
  const pending: Input[] = [];
  if (member.appends.length > 0) pending.push('write');
  if (member.batches.length > 0) pending.push('apply');
  return {
    id,
    slot,
    inputs,
    transitions: new Map(),
    pending,
    leaderTerm: node.isLeader ? node.term : 0,
    voterSets: [member.confState.voters, member.confState.votersOutgoing].filter(
      (set) => set.length > 0,
    ),
    applied: member.applied,
    committed: Array.from({ length: node.commit }, (_, i) => node.termAt(i + 1) ?? 0),
    durable: member.entries.map(({ term }) => term),
  };
}

/** An immutable state of the cluster, its possible steps, and the invariants that span members. */
import { assert, assertDefined } from '@conclave/base';
import type { Input, MemberGraph, MemberState, Message } from './member-graph.js';
import type { Event, Scenario } from './scenarios.js';

export type Step = readonly [slot: number, input: Input];

export interface ClusterState {
  readonly members: readonly MemberState[];
  /** The set of messages in flight, sorted by ID. A lost message is one that is never delivered. */
  readonly network: readonly Message[];
  /** Messages between the members of each pair are lost. */
  readonly brokenLinks: Scenario['brokenLinks'];
  /** The events that can still occur. */
  readonly events: readonly Event[];
  /** The leader that each term has had. */
  readonly leaders: readonly (number | undefined)[];
  /** The terms of the entries that any member has ever considered committed. */
  readonly committed: readonly number[];
  /** For each member, the length of `committed` when its read began, or -1. */
  readonly readFloors: readonly number[];
}

/** Runs the scenario's preparation on a new cluster, so the result is a reachable state. */
export function prepare(graph: MemberGraph, scenario: Scenario): ClusterState {
  const members = [...scenario.voters, ...scenario.learners].map((slot) => graph.initial(slot));
  const readFloors = members.map(() => -1);
  let state: ClusterState = {
    members,
    network: [],
    brokenLinks: [],
    events: [],
    leaders: [],
    committed: [],
    readFloors,
  };
  const settle = (isDelivered: (message: Message) => boolean): void => {
    for (;;) {
      const step = stepsOf(state).find(
        ([, input]) => typeof input === 'string' || isDelivered(input),
      );
      if (step === undefined) return;
      state = advance(graph, { ...state, network: without(state.network, step[1]) }, step);
    }
  };
  scenario.prepare({
    run: (...event) => (state = advance(graph, state, event)),
    deliver: (from, to) => settle((message) => message.from === from && message.to === to),
    settle: (...slots) => settle(({ from, to }) => slots.includes(from) && slots.includes(to)),
    dropMessages: () => (state = { ...state, network: [] }),
  });
  const { brokenLinks } = scenario;
  return { ...state, brokenLinks, network: deliverable(state.network, brokenLinks) };
}

export function stepsOf({ members, network, events }: ClusterState): Step[] {
  const steps: Step[] = [...events];
  for (const { slot, pending } of members) for (const input of pending) steps.push([slot, input]);
  for (const message of network) steps.push([message.to, message]);
  return steps;
}

/** Returns the state after a step. Throws if the step violates an invariant. */
export function advance(graph: MemberGraph, state: ClusterState, step: Step): ClusterState {
  const [slot, input] = step;
  const before = assertDefined(state.members[slot - 1], 'the member exists');
  const { state: member, messages, readIndexes } = graph.transition(before, input);
  const { brokenLinks } = state;
  const sent = deliverable(messages, brokenLinks);
  const usesEvent = typeof input === 'string' && sent.length > 0;
  if (member === before && readIndexes.length === 0 && !usesEvent) {
    // The input stays available, so a message that does not change its receiver can be duplicated.
    const network = union(state.network, sent);
    return network === state.network ? state : { ...state, network };
  }
  const members = state.members.with(slot - 1, member);
  let { leaders, committed, readFloors } = state;

  if (member.leaderTerm !== 0 && leaders[member.leaderTerm] !== slot) {
    assert(leaders[member.leaderTerm] === undefined, 'a term has one leader');
    leaders = Object.assign([...leaders], { [member.leaderTerm]: slot });
  }

  if (input === 'read') {
    assert(readFloors[slot - 1] === -1, 'a scenario has at most one read per member');
    readFloors = readFloors.with(slot - 1, committed.length);
  }
  for (const index of readIndexes) {
    assert(index >= (readFloors[slot - 1] ?? 0), 'a read includes all earlier commits');
  }

  const agrees = member.committed.every((term, i) => term === (committed[i] ?? term));
  assert(agrees, 'committed entries agree');
  if (member.committed.length > committed.length) committed = member.committed;
  assert(isInEveryQuorum(members, committed), 'every quorum has the committed entries');

  const network = union(without(state.network, input), sent);
  const events = without(state.events, step);
  return { members, network, brokenLinks, events, leaders, committed, readFloors };
}

/**
 * Whether every quorum of the newest applied configuration has a member with `log` on its disk. That
 * need not be a majority, because a leader may still commit with the previous configuration.
 */
function isInEveryQuorum(members: readonly MemberState[], log: readonly number[]): boolean {
  const { voterSets } = members.reduce((a, b) => (b.applied > a.applied ? b : a));
  const holds = members.map(({ durable }) => log.every((term, i) => durable[i] === term));
  return voterSets.some(
    (voters) => 2 * voters.filter((slot) => holds[slot - 1]).length >= voters.length,
  );
}

function deliverable(messages: readonly Message[], broken: Scenario['brokenLinks']): Message[] {
  return messages.filter(
    ({ from, to }) => !broken.some((link) => link.includes(from) && link.includes(to)),
  );
}

function union(network: readonly Message[], sent: readonly Message[]): readonly Message[] {
  if (sent.every((message) => network.includes(message))) return network;
  return [...new Set([...network, ...sent])].sort((a, b) => a.id - b.id);
}

function without<T>(items: readonly T[], item: unknown): readonly T[] {
  const at = items.indexOf(item as T);
  return at < 0 ? items : items.toSpliced(at, 1);
}

/**
 * A breadth-first search of all states that a scenario can reach.
 *
 * A state covers another if it differs only by having more messages in flight: it can take all of the
 * other's steps, and no invariant depends on the network. The search skips covered states.
 */
import { formatMessage } from '../../../libs/core/raft/src/testing/transcript/format.js';
import { type ClusterState, type Step, advance, prepare, stepsOf } from './cluster-state.js';
import { MemberGraph, type Message } from './member-graph.js';
import type { Event, Scenario } from './scenarios.js';

/** Bounds the time and memory of a search. */
const STATES_MAX = 500_000;

export interface Exploration {
  readonly states: number;
  /** Null only if the search is complete and has found no violation. */
  readonly failure: string | null;
  /** The steps from the prepared state to the violation. */
  readonly trace: readonly string[];
}

type Path = { readonly step: Step; readonly previous: Path } | null;

interface Cursor {
  state: ClusterState;
  path: Path;
}

export function explore(
  scenario: Scenario,
  events: readonly Event[],
  statesMax = STATES_MAX,
): Exploration {
  const graph = new MemberGraph(scenario);
  const visited = new VisitedStates(events);
  const first = { ...prepare(graph, scenario), events };
  visited.add(first);
  let level: Cursor[] = [{ state: first, path: null }];
  while (level.length > 0) {
    const nextLevel: typeof level = [];
    for (const { state, path } of level) {
      if (visited.size > statesMax) {
        const failure = `incomplete after ${statesMax} states; remove an event from the scenario`;
        return { states: visited.size, failure, trace: [] };
      }
      if (!visited.has(state)) continue;
      for (const step of stepsOf(state)) {
        const cursor = { state, path };
        try {
          take(graph, cursor, step);
          if (cursor.state === state || visited.covers(cursor.state)) continue;
          saturate(graph, cursor);
        } catch (error) {
          return { states: visited.size, failure: String(error), trace: formatPath(cursor.path) };
        }
        visited.add(cursor.state);
        nextLevel.push(cursor);
      }
    }
    level = nextLevel;
  }
  return { states: visited.size, failure: null, trace: [] };
}

/** Extends the path first, so that it includes a step that throws. */
function take(graph: MemberGraph, cursor: Cursor, step: Step): void {
  cursor.path = { step, previous: cursor.path };
  cursor.state = advance(graph, cursor.state, step);
}

/** Takes every step that only adds messages, because its result covers the state before it. */
function saturate(graph: MemberGraph, cursor: Cursor): void {
  let start: ClusterState;
  do {
    start = cursor.state;
    for (const step of stepsOf(start)) {
      const { state, path } = cursor;
      take(graph, cursor, step);
      if (cursor.state !== state && cursor.state.members === state.members) continue;
      cursor.state = state;
      cursor.path = path;
    }
  } while (cursor.state !== start);
}

class VisitedStates {
  size = 0;
  readonly #events: readonly Event[];
  /** The key is the rest of the state. */
  readonly #networks = new Map<string, (readonly Message[])[]>();

  constructor(events: readonly Event[]) {
    this.#events = events;
  }

  covers(state: ClusterState): boolean {
    return this.#networksOf(state).some((other) => isSubsequence(state.network, other));
  }

  has(state: ClusterState): boolean {
    return this.#networksOf(state).includes(state.network);
  }

  /** Also removes the states that this one covers. */
  add(state: ClusterState): void {
    const others = this.#networksOf(state).filter((other) => !isSubsequence(other, state.network));
    this.#networks.set(this.#key(state), others.concat([state.network]));
    this.size++;
  }

  #networksOf(state: ClusterState): (readonly Message[])[] {
    return this.#networks.get(this.#key(state)) ?? [];
  }

  #key({ members, events, leaders, committed, readFloors }: ClusterState): string {
    const memberIds = members.map(({ id }) => id);
    const eventIds = events.map((event) => this.#events.indexOf(event));
    return JSON.stringify([memberIds, eventIds, leaders, committed, readFloors]);
  }
}

function isSubsequence(part: readonly Message[], whole: readonly Message[]): boolean {
  let matched = 0;
  for (const message of whole) if (message === part[matched]) matched++;
  return matched === part.length;
}

function formatPath(path: Path): string[] {
  if (path === null) return [];
  const [slot, input] = path.step;
  const line = typeof input === 'string' ? `${slot} ${input}` : formatMessage(input);
  return [...formatPath(path.previous), line];
}

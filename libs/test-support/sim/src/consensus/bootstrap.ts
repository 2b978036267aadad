/**
 * Creates the initial members, which share a log that the oracle also starts from, and new members,
 * which start empty.
 */
import type { Random } from '@conclave/base';
import { EMPTY_CONF_STATE, type SlotConfState } from '@conclave/raft';
import { type Entry, EntryType } from '@conclave/wire';
import type { TrueTime } from '../clock.js';
import { encodeChange } from './conf-codec.js';
import { ModelDisk, type MemberStore, type Recovered } from './member/disk.js';
import { RaftOracle } from './checkers/raft-oracle.js';
import { RaftChecker } from './checkers/raft-checker.js';
import { extendChain } from './checkers/shadow-log.js';
import { LogStore } from './member/log-store.js';
import { type MachineImage, ModelMachine } from './machine.js';
import { RaftMember } from './member/raft-member.js';
import type { NetworkOptions } from './raft-network.js';
import { type MemberPorts, Work } from './member/ports.js';
import { type Knobs, type Scenario, checkScenario } from './raft-scenario.js';

export function networkOptions(knobs: Knobs): NetworkOptions {
  return {
    delayMin: knobs.delayMinUs,
    delayMean: knobs.delayMeanUs,
    drop: knobs.drop,
    duplicate: knobs.duplicate,
    replay: knobs.replay,
    reorder: knobs.reorder,
  };
}

function votersOf(knobs: Knobs): SlotConfState {
  const voters = Array.from({ length: knobs.voters }, (_, i) => i + 1);
  return { ...EMPTY_CONF_STATE, voters };
}

/** Returns the initial log, with one entry that adds each initial member. */
function bootstrapLog(knobs: Knobs): Entry[] {
  const entries: Entry[] = [];
  for (let slot = 1; slot <= knobs.voters; slot++) {
    const data = encodeChange({ transition: 0, changes: [{ type: 0, slot }] });
    entries.push({ term: 1, index: slot, type: EntryType.CONF_CHANGE, data });
  }
  return entries;
}

/** The state that all initial members start from, and the checkers initialized with it. */
export interface Bootstrap {
  readonly oracle: RaftOracle;
  readonly checker: RaftChecker;
  readonly initial: Recovered;
  readonly image: MachineImage;
}

export function createBootstrap(scenario: Scenario): Bootstrap {
  checkScenario(scenario);
  const { knobs } = scenario;
  const confState = knobs.foundersInLog ? EMPTY_CONF_STATE : votersOf(knobs);
  const oracle = new RaftOracle(knobs.keys, knobs.clients, confState);
  const checker = new RaftChecker(oracle, knobs.voters + knobs.spares);
  const entries = knobs.foundersInLog ? bootstrapLog(knobs) : [];
  const machine = new ModelMachine(knobs.keys, knobs.clients, confState);
  if (!knobs.foundersInLog) {
    oracle.begin(1);
    machine.skip(1, 1);
  }
  for (const entry of entries) {
    const chain = extendChain(oracle.log.chain(oracle.commit) as number, entry);
    oracle.commitEntry(entry, chain, 1);
  }
  const cutIndex = knobs.foundersInLog ? 0 : 1;
  const initial: Recovered = {
    hardState: { term: 1, vote: 0, commit: oracle.commit },
    cut: { index: cutIndex, term: cutIndex, confState },
    entries,
  };
  return { oracle, checker, initial, image: machine.image() };
}

/** The parts of the simulation that are needed to create a member. */
export interface MemberEnvironment {
  readonly scenario: Scenario;
  readonly seeds: Random;
  readonly time: TrueTime;
  readonly ports: MemberPorts;
}

export function createInitialMember(
  { checker, initial, image }: Bootstrap,
  slot: number,
  environment: MemberEnvironment,
): RaftMember {
  checker.initMember(slot, initial.hardState);
  return createMember(slot, initial, image, environment);
}

/** Creates a member with no configuration and an empty log. */
export function createEmptyMember(slot: number, environment: MemberEnvironment): RaftMember {
  const { keys, clients } = environment.scenario.knobs;
  const initial: Recovered = {
    hardState: { term: 0, vote: 0, commit: 0 },
    cut: { index: 0, term: 0, confState: EMPTY_CONF_STATE },
    entries: [],
  };
  const image = new ModelMachine(keys, clients, EMPTY_CONF_STATE).image();
  return createMember(slot, initial, image, environment);
}

function createMember(
  slot: number,
  initial: Recovered,
  image: MachineImage,
  { scenario, seeds, time, ports }: MemberEnvironment,
): RaftMember {
  const { knobs } = scenario;
  const diskPorts = {
    later: (delayUs: number, task: () => void) => ports.later(slot, Work.DISK, delayUs, task),
    latencyUs: () => ports.diskLatencyUs(slot),
    fatal: () => ports.fatal(slot),
    count: (name: string) => ports.count(name),
  };
  const random = seeds.fork();
  const store: MemberStore = knobs.realLog
    ? new LogStore(slot, initial, random, time, diskPorts, knobs.segmentBytes)
    : new ModelDisk(initial, knobs.diskGroupMax, random, diskPorts);
  return new RaftMember(slot, knobs, initial, image, seeds.uint32(), store, ports);
}

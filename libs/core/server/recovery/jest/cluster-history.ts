/**
 * Generates the history of three hosts: writes, crashes, recoveries and an operator's mistakes.
 *
 * Entries are compared by identity, so the generator knows the true tree of timelines, whatever the terms,
 * indexes and IDs suggest. Raft is reduced to its result: a quorum of compatible logs has a leader.
 */
import { type Random, assertDefined, quorumOf } from '@conclave/base';
import type { ListedMember } from '../src/formats/recovery-status.js';

/** An entry, with the state after it. */
export interface TrueEntry {
  readonly term: number;
  /** The process that appended it, or 0. */
  readonly leader: number;
  /** The ID of the epoch that it starts, or 0. */
  readonly epochId: number;
  readonly members: readonly ListedMember[];
  readonly recoveryStamp: number;
  readonly archiveId: bigint;
  /** The upgrade is held, so there is no first epoch yet. */
  readonly isHeld: boolean;
}

export interface Disk {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly incarnation: bigint;
  readonly log: readonly TrueEntry[];
  readonly commitIndex: number;
}

export interface Host {
  readonly name: string;
  readonly url: string;
  disk: Disk | null;
  /** Unique to each start, and 0 while the host is stopped. */
  process: number;
  leader: Host | null;
  /** A process reports its leader only after it has applied the log that it found there (ADR 29). */
  readyIndex: number;
}

export type HostWithData = Host & { disk: Disk };

export const lastEntry = ({ log }: Pick<Disk, 'log'>): TrueEntry =>
  assertDefined(log.at(-1), 'a log begins with its members');
export const hasEpochs = ({ log }: Disk): boolean => log.some(({ epochId }) => epochId !== 0);

/** The true length of the common prefix. */
export function commonLength(a: Pick<Disk, 'log'>, b: Pick<Disk, 'log'>): number {
  const index = a.log.findIndex((entry, i) => entry !== b.log[i]);
  return index < 0 ? a.log.length : index;
}

export class ClusterHistory {
  readonly hosts: readonly Host[];
  /** The hosts of the first cluster, which is bootstrapped and restored with the same flags. */
  readonly initial: readonly Host[];
  readonly acknowledged = new Set<TrueEntry>();
  readonly steps: string[] = [];
  backup: Disk | null = null;
  /** No client writes. */
  isIdle = false;
  readonly #random: Random;
  #snapshot: readonly (Disk | null)[];
  #lastId = 100;

  constructor(random: Random) {
    this.#random = random;
    this.hosts = ['m1', 'm2', 'm3'].map((name) => {
      return {
        name,
        url: `http://${name}`,
        disk: null,
        process: 0,
        leader: null,
        readyIndex: Infinity,
      };
    });
    this.initial = this.hosts.slice(0, random.pick([1, 3]));
    this.#bootstrap(this.initial, 1n, { isHeld: random.chance(0.15) });
    this.#snapshot = this.hosts.map(({ disk }) => disk);
  }

  get withData(): HostWithData[] {
    return this.hosts.filter((host): host is HostWithData => host.disk !== null);
  }

  get running(): HostWithData[] {
    return this.withData.filter(({ process }) => process !== 0);
  }

  get leaders(): HostWithData[] {
    return this.running.filter((host) => host.leader === host);
  }

  /** Performs one random action of an operator, or one accident. The arguments limit the choice. */
  step(names?: readonly string[], host = this.#random.pick(this.hosts)): void {
    const other = this.#random.pick(this.hosts);
    const actions: Record<string, () => void> = {
      crash: () => this.#crash(host),
      'crash all': () => this.hosts.forEach((one) => this.#crash(one)),
      start: () => this.#start(host, host.disk),
      'start all': () => this.hosts.forEach((one) => this.#start(one, one.disk)),
      'back up': () => (this.backup = this.leaders[0]?.disk ?? this.backup),
      'snapshot disks': () => (this.#snapshot = this.hosts.map(({ disk }) => disk)),
      revert: () => this.#start(host, this.#snapshot[this.hosts.indexOf(host)] ?? null),
      'revert all': () =>
        this.hosts.forEach((one, i) => this.#start(one, this.#snapshot[i] ?? null)),
      [`clone ${other.name} to`]: () => this.#start(host, other.disk),
      'wipe all': () => this.#bootstrap(this.initial, 1n, {}),
      'reuse the address of': () => this.#bootstrap([host], this.#random.pick([1n, 2n]), {}),
      restore: () => this.#restore(),
      force: () => this.#force(host),
      rejoin: () => this.#rejoin(host),
      finalize: () => this.leaders.forEach((one) => this.#append(one, { isHeld: false })),
    };
    const [name, perform] = this.#random.pick(
      Object.entries(actions).filter(([one]) => names?.includes(one) ?? true),
    );
    this.steps.push(`${name} (${host.name})`);
    perform();
  }

  /** Restarts `host` without its disk. */
  loseDisk(host: Host): void {
    this.steps.push(`lose the disk (${host.name})`);
    this.#start(host, null);
  }

  /** Forces `host` while the other members keep running. */
  forceBeside(host: Host): void {
    this.steps.push(`force beside the others (${host.name})`);
    this.#force(host, 0);
  }

  /** Removes the member at `host` from the leader's cluster, and stops it. */
  remove(host: Host): void {
    this.steps.push(`remove (${host.name})`);
    for (const leader of this.leaders) {
      const members = lastEntry(leader.disk).members.filter(({ name }) => name !== host.name);
      this.#append(leader, { members });
    }
    this.#crash(host);
  }

  /** Bootstraps a cluster that is not finalized at `host`. As for a first member, its flags give it `clusterId`. */
  bootstrapStranger(host: Host, clusterId: bigint): void {
    this.steps.push(`bootstrap a stranger (${host.name})`);
    this.#bootstrap([host], 1n, { isHeld: true });
    host.disk &&= { ...host.disk, clusterId };
  }

  /** Lets each group of compatible members elect a leader and commit. */
  tick(): void {
    const newest = (a: HostWithData, b: HostWithData): number =>
      lastEntry(b.disk).term - lastEntry(a.disk).term || b.disk.log.length - a.disk.log.length;
    for (const host of this.hosts) host.leader = null;
    for (const candidate of this.running.toSorted(newest)) {
      const { members } = lastEntry(candidate.disk);
      const followers = [candidate, ...this.running].filter(
        ({ disk, leader }) =>
          leader === null &&
          disk.clusterId === candidate.disk.clusterId &&
          commonLength(disk, candidate.disk) >= disk.commitIndex,
      );
      const group = members.flatMap(
        ({ id }) => followers.find(({ disk }) => disk.memberId === id) ?? [],
      );
      if (group.includes(candidate) && group.length >= quorumOf(members.length))
        this.#commit(candidate, group);
    }
  }

  #commit(candidate: HostWithData, group: readonly HostWithData[]): void {
    const { members, isHeld, leader: process } = lastEntry(candidate.disk);
    const previous = group.find(
      (one) => one.process === process && lastEntry(one.disk) === lastEntry(candidate.disk),
    );
    const leader = previous ?? candidate;
    if (previous === undefined) {
      const term = Math.max(...group.map(({ disk }) => lastEntry(disk).term)) + 1;
      const epochId = hasEpochs(leader.disk) ? ++this.#lastId : 0;
      this.#append(leader, { term, leader: leader.process, epochId });
    } else if (this.#random.chance(0.5)) {
      const finalizes = !isHeld && !hasEpochs(leader.disk) && group.length === members.length;
      if (finalizes) this.#append(leader, { epochId: ++this.#lastId });
      else if (!this.isIdle && this.#random.chance(0.1)) this.#append(leader, {});
    }
    const { log, commitIndex } = leader.disk;
    for (const entry of log.slice(commitIndex)) this.acknowledged.add(entry);
    for (const [i, host] of [leader, ...group.filter((one) => one !== leader)].entries()) {
      host.leader = leader;
      host.readyIndex = Math.min(host.readyIndex, log.length);
      if (i >= quorumOf(members.length) && this.#random.chance(0.3)) continue;
      // A follower receives the commit index with the next message.
      const known = i === 0 ? log.length : Math.max(commitIndex, host.disk.commitIndex);
      host.disk = { ...host.disk, log, commitIndex: known };
    }
  }

  #append(host: HostWithData, change: Partial<TrueEntry>): void {
    const entry = { ...lastEntry(host.disk), epochId: 0, ...change };
    host.disk = { ...host.disk, log: [...host.disk.log, entry] };
  }

  #crash(host: Host): void {
    const leader = this.leaders.find((one) => one === host);
    if (leader !== undefined && this.#random.chance(0.5)) this.#append(leader, {});
    [host.process, host.leader] = [0, null];
  }

  #start(host: Host, disk: Disk | null): void {
    [host.disk, host.process, host.leader] = [disk, ++this.#lastId, null];
    host.readyIndex = Infinity;
  }

  /** As in etcd, the IDs are derived from the addresses and the token. Some members may start later. */
  #bootstrap(hosts: readonly Host[], token: bigint, state: Partial<TrueEntry>): void {
    const members = hosts.map((host) =>
      memberAt(host, 10n * token + BigInt(this.hosts.indexOf(host))),
    );
    const clusterId = members.reduce((sum, { id }) => sum + id, 0n);
    const first = { term: 1, leader: 0, epochId: 0, members, recoveryStamp: 0, isHeld: false };
    const archiveId = BigInt(++this.#lastId);
    const log = members.map(() => ({ ...first, archiveId, ...state }));
    for (const [i, host] of hosts.entries()) {
      const ids = {
        clusterId,
        memberId: members[i]?.id ?? 0n,
        incarnation: BigInt(++this.#lastId),
      };
      this.#start(host, { ...ids, log, commitIndex: log.length });
      if (i > 0 && this.#random.chance(0.15)) this.#crash(host);
    }
  }

  #restore(): void {
    if (this.backup === null) return;
    const { archiveId, isHeld } = lastEntry(this.backup);
    const recoveryStamp = isHeld ? 0 : ++this.#lastId;
    this.#bootstrap(this.initial, 1n, { archiveId, isHeld, recoveryStamp });
  }

  #force(target: Host, stopChance = 0.7): void {
    const host = this.withData.find((one) => one === target);
    if (host === undefined) return;
    if (this.#random.chance(stopChance)) this.hosts.forEach((one) => this.#crash(one));
    const { disk } = host;
    const [epochId, recoveryStamp] = hasEpochs(disk) ? [++this.#lastId, ++this.#lastId] : [0, 0];
    const members = [memberAt(host, disk.memberId)];
    this.#append(host, { term: lastEntry(disk).term + 1, epochId, recoveryStamp, members });
    this.#start(host, { ...host.disk, commitIndex: host.disk.log.length });
  }

  #rejoin(host: Host): void {
    const leader = this.leaders.find((one) => one !== host);
    if (leader === undefined) return;
    const id = BigInt(++this.#lastId);
    const others = lastEntry(leader.disk).members.filter(
      ({ name, id: other }) => name !== host.name || other === leader.disk.memberId,
    );
    this.#append(leader, { members: [...others, memberAt(host, id)] });
    this.#start(host, { ...leader.disk, memberId: id, incarnation: id });
  }
}

function memberAt({ name, url }: Host, id: bigint): ListedMember {
  return { id, name, isLearner: false, peerURLs: [url], clientURLs: [url] };
}

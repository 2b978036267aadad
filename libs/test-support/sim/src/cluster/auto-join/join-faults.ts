/**
 * Injects the faults that are specific to auto-join scenarios. Those that destroy data preserve a
 * quorum of disks, unless the scenario has `losesQuorum`.
 */
import { NO_PROBE, Random } from '@conclave/base';
import { MemoryHome, memoryStartupDisk } from '@conclave/testkit';
import { segmentSequence } from '@conclave/log';
import type { Cluster } from '../cluster.js';
import type { Host } from '../processes/host.js';
import type { SimMember } from '../processes/member.js';
import { peerURL } from '../processes/member-settings.js';
import { type JoinFaultKind, isJoinFault } from '../scenario.js';
import { newStartup } from './join-context.js';
import type { JoinSupervisor } from './join-supervisor.js';

const CRASH_POINTS: readonly string[] = [
  'bootstrapping a new cluster',
  'removing a dead member, because its replacement has started',
  'joining the cluster as a learner',
  'promoted to a voting member',
];
const MACHINES_MAX = 5;
/** The first byte of a segment header that its checksum covers and that is not a format field. */
const HEADER_PAYLOAD_AT = 20;
const WATCH_MS = 50;

export class JoinFaultDriver {
  readonly #cluster: Cluster;
  readonly #joins: JoinSupervisor;
  #random = new Random(0);
  /** Two outdated disks could confirm each other, so a run has at most one. */
  #hasOutdatedDisk = false;

  constructor(cluster: Cluster, joins: JoinSupervisor) {
    this.#cluster = cluster;
    this.#joins = joins;
    for (const { atMs, kind, salt } of cluster.scenario.faults) {
      if (!isJoinFault(kind)) continue;
      cluster.time.after(atMs, () => {
        if (!this.#isAllowed) return;
        this.#random = new Random(salt);
        this.#inject(kind, this.#random.pick(cluster.members));
      });
    }
  }

  get #isAllowed(): boolean {
    return !this.#cluster.isEnding && !this.#cluster.isFaultExclusive;
  }

  #inject(kind: JoinFaultKind, member: SimMember): void {
    switch (kind) {
      case 'erase':
        return this.#damage(kind, [member], () => member.wipe());
      case 'erase-majority':
        return this.#eraseMajority(member);
      case 'corrupt':
        return this.#corrupt(member);
      case 'rewind':
        return this.#rewind(member);
      case 'old-copy':
        return this.#oldCopy(member);
      case 'impostor':
        return this.#impostor(member);
      case 'grow':
        if (this.#cluster.members.length >= MACHINES_MAX) return;
        this.#cluster.coverage.count('fault grow');
        return this.#cluster.addMachine();
      case 'join-crash':
        return this.#cluster.addCrashTrigger({
          member: null,
          message: this.#random.pick(CRASH_POINTS),
          power: true,
          delayMs: this.#random.fraction() * 3,
          downMs: 1 + this.#random.below(3_000),
        });
    }
  }

  /** Applies `destroy` to the victims if the scenario can afford it, and restarts them later. */
  #damage(kind: JoinFaultKind, victims: SimMember[], destroy: (one: SimMember) => void): void {
    const { scenario, coverage, time } = this.#cluster;
    const isAffordable = scenario.autoJoin?.losesQuorum || this.#joins.hasQuorumWithout(victims);
    if (!isAffordable || !this.#joins.isRememberedWithout(victims)) return;
    coverage.count(`fault ${kind}`);
    for (const victim of victims) {
      destroy(victim);
      time.after(1 + this.#random.below(1_000), () => victim.start());
    }
  }

  /** Wipes all machines but one, which is unreachable for longer than a bootstrap takes. */
  #eraseMajority(survivor: SimMember): void {
    const { members, network, time } = this.#cluster;
    const others = members.filter((m) => m !== survivor);
    this.#damage('erase-majority', others, (victim) => {
      victim.wipe();
      const links: [Host, Host][] = [
        [victim.host, survivor.host],
        [survivor.host, victim.host],
      ];
      for (const link of links) network.block(...link);
      time.after(12_000, () => links.forEach((link) => network.unblock(...link)));
    });
  }

  /** Deletes the log segments, or alters their headers. The mark would let the member repair those. */
  #corrupt(member: SimMember): void {
    if (member.disk.home.identity === null) return;
    this.#damage('corrupt', [member], ({ disk, joining, host }) => {
      member.crash(true);
      joining?.damaged(joining.owner);
      this.#cluster.trace.note(host.name, 'has a corrupt log');
      const { logDisk } = disk.home;
      const deletes = this.#random.chance(0.3);
      for (const name of logDisk.list().filter((one) => segmentSequence(one) !== null)) {
        if (deletes) logDisk.removeSync(name);
        else if (logDisk.size(name) <= HEADER_PAYLOAD_AT) continue;
        else logDisk.flip(name, HEADER_PAYLOAD_AT, 1 + this.#random.below(255));
      }
      if (!deletes) logDisk.truncateSync('mark', 0);
    });
  }

  /** Restores a copy from before the member had data, which has its incarnation but nothing else. */
  #rewind(member: SimMember): void {
    const record = member.joining?.recordWhileEmpty ?? null;
    // Like any reverted disk, this is detectable only by peers that have a record of the member.
    const isKnown = this.#cluster.members.every(({ machine, isServing }) => {
      return isServing && machine?.members.some((m) => m.id === member.id && m.incarnation !== 0n);
    });
    if (record === null || !isKnown || this.#hasOutdatedDisk) return;
    this.#damage('rewind', [member], () => {
      this.#hasOutdatedDisk = true;
      member.wipe();
      member.disk.joinRecord = record;
    });
  }

  /** Wipes a member and, once it has been replaced, restores the data of its former ID. */
  #oldCopy(member: SimMember): void {
    if (!member.isServing || this.#hasOutdatedDisk) return;
    const { id } = member;
    const image = member.disk.image();
    const restore = (): void => {
      if (this.#cluster.isEnding) return;
      if (member.id === id || !this.#joins.isWhole() || !this.#isAllowed) {
        return this.#cluster.time.after(500, restore);
      }
      this.#damage('old-copy', [member], () => member.revert(image));
    };
    this.#damage('erase', [member], () => {
      this.#hasOutdatedDisk = true;
      member.wipe();
      restore();
    });
  }

  /**
   * Starts an empty process with the name of a running member, at another URL. It runs only while
   * the member is connected, because a member that is cut off is indistinguishable from a dead one.
   */
  #impostor(member: SimMember): void {
    const cluster = this.#cluster;
    const { id } = member;
    const { generation } = member.host;
    const isConnected = (): boolean =>
      member.host.generation === generation &&
      cluster.members.every((m) => m.isServing && (m === member || m.replica?.isConnected(id)));
    if (!isConnected()) return;
    cluster.coverage.count('fault impostor');
    const host = cluster.newHost(`${member.host.name}-impostor`);
    host.start();
    const flags = { ...member.flags, advertisePeerURLs: [peerURL(99n)] };
    const { scheduler } = host;
    const home = new MemoryHome({ log: scheduler, state: scheduler, random: this.#random.fork() });
    const disk = memoryStartupDisk(() => home, scheduler, {
      open: () => host.kill(),
    });
    newStartup(this.#joins, { host, flags, disk, probe: NO_PROBE }).start(null, () => host.kill());
    host.every(WATCH_MS, () => {
      if (cluster.isEnding || !isConnected()) host.kill();
    });
  }
}

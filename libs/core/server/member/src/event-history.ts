/**
 * Records this member's starts and stops, and the elections and membership changes that it observes,
 * for Insight.Events.
 *
 * Until the member has published itself, it is replaying or catching up, and what it observes happened
 * earlier. It therefore records only its own election until then. Other members cover the gap.
 *
 * The history is not replicated. It is saved in `member/peers/events` as a version byte and an
 * `EventsResponse`. The member runs without that file, so errors are only logged.
 */
import { type BlobStore, type Clock, type Probe, hexId } from '@conclave/base';
import type { Alarm, MemberRecord, StateMachine } from '@conclave/statemachine';
import { ClusterEvent, ClusterEventType, EventsResponse } from '@conclave/wire';

const FILE = 'events';
const FORMAT = 1;
/** The limit applies to each type, so that many elections do not displace the other events. */
export const EVENTS_PER_TYPE_MAX = 50;

const EVENT_TYPES = {
  added: ClusterEventType.MEMBER_ADDED,
  promoted: ClusterEventType.MEMBER_PROMOTED,
  updated: ClusterEventType.MEMBER_UPDATED,
  removed: ClusterEventType.MEMBER_REMOVED,
} as const;

export interface EventHistoryPorts {
  readonly clock: Clock;
  readonly probe: Probe;
  readonly files: BlobStore;
}

export interface ObservedReplica {
  readonly memberId: bigint;
  readonly leaderId: bigint;
  readonly term: number;
  readonly published: boolean;
  readonly machine: { readonly members: readonly MemberRecord[] };
}

export class EventHistory {
  readonly #self: { readonly name: string; readonly version: string };
  readonly #ports: EventHistoryPorts;
  readonly #replica: ObservedReplica;
  /** Oldest first. */
  readonly #events: ClusterEvent[];
  /** Null until the member has published itself. */
  #members: readonly MemberRecord[] | null = null;
  #leaderTerm = 0;
  #isWriting = false;
  #isDirty = false;
  #hasWarned = false;
  #stopped: (() => void) | null = null;

  /** Records the start. */
  constructor(
    self: { readonly name: string; readonly version: string },
    ports: EventHistoryPorts,
    replica: ObservedReplica,
  ) {
    this.#self = self;
    this.#ports = ports;
    this.#replica = replica;
    this.#events = this.#load();
    const { STARTED, STOPPED } = ClusterEventType;
    const last = this.#events.at(-1);
    const unclean = last !== undefined && last.type !== STOPPED;
    this.#record({ type: STARTED, memberID: replica.memberId, ...self, unclean });
  }

  get events(): readonly ClusterEvent[] {
    return this.#events;
  }

  /** Call this when the leader changes, and when the member has published itself. */
  leaderChanged(): void {
    const { leaderId, memberId, term, machine } = this.#replica;
    if (leaderId !== 0n && term > this.#leaderTerm) {
      this.#leaderTerm = term;
      if (leaderId === memberId || this.#members !== null) {
        const leader =
          leaderId === memberId ? this.#self : machine.members.find(({ id }) => id === leaderId);
        const name = leader?.name ?? '';
        this.#record({ type: ClusterEventType.LEADER_ELECTED, memberID: leaderId, name, term });
      }
    }
    if (this.#replica.published) this.#members ??= machine.members;
  }

  /** Call this on every poll. It costs one comparison if the membership has not changed. */
  poll(): void {
    const { members } = this.#replica.machine;
    if (this.#members === null || members === this.#members) return;
    const changes = membershipChanges(this.#members, members);
    this.#members = members;
    for (const { type, member } of changes) {
      const { id: memberID, name, isLearner } = member;
      const peerURLs = [...member.peerURLs];
      this.#record({ type: EVENT_TYPES[type], memberID, name, peerURLs, isLearner });
    }
  }

  /** Records a clean stop, and calls `done` once it is saved. Nothing is recorded afterwards. */
  stop(done: () => void): void {
    this.#record({
      type: ClusterEventType.STOPPED,
      memberID: this.#replica.memberId,
      ...this.#self,
    });
    this.#stopped = done;
    if (!this.#isWriting) done();
  }

  #record(fields: Partial<ClusterEvent>): void {
    if (this.#stopped !== null) return;
    const event = ClusterEvent.create({
      ...fields,
      timeMs: Math.floor(this.#ports.clock.wallMs()),
    });
    const isSameType = ({ type }: ClusterEvent): boolean => type === event.type;
    if (this.#events.filter(isSameType).length >= EVENTS_PER_TYPE_MAX) {
      this.#events.splice(this.#events.findIndex(isSameType), 1);
    }
    this.#events.push(event);
    this.#isDirty = true;
    if (!this.#isWriting) this.#save();
  }

  #save(): void {
    this.#isWriting = true;
    this.#isDirty = false;
    const body = EventsResponse.encode({ header: null, events: this.#events });
    const bytes = new Uint8Array(1 + body.length);
    bytes[0] = FORMAT;
    bytes.set(body, 1);
    this.#ports.files.replace(FILE, bytes, (failure) => {
      this.#isWriting = false;
      if (failure !== null) this.#warnOnce('failed to save the event history', failure.message);
      if (this.#isDirty) this.#save();
      else this.#stopped?.();
    });
  }

  #load(): ClusterEvent[] {
    try {
      const bytes = this.#ports.files.readSync(FILE);
      if (bytes === null) return [];
      if (bytes[0] !== FORMAT) throw new Error(`unknown format ${bytes[0]}`);
      return EventsResponse.decode(bytes.subarray(1)).events;
    } catch (error) {
      this.#warnOnce(
        'failed to read the event history; starting a new one',
        (error as Error).message,
      );
      return [];
    }
  }

  #warnOnce(message: string, error: string): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    this.#ports.probe.log('warn', message, { file: `member/peers/${FILE}`, error });
  }
}

/** By AlarmType number. */
export const ALARM_NAMES: Readonly<Record<number, 'NOSPACE' | 'CORRUPT'>> = {
  1: 'NOSPACE',
  2: 'CORRUPT',
};

type ClusterState = Pick<StateMachine, 'members' | 'alarms' | 'clusterVersion'>;

export interface ClusterLogOptions {
  readonly clusterId: bigint;
  readonly memberId: bigint;
}

/**
 * Logs changes of members, alarms and the cluster version with etcd's messages, which alert rules
 * match on.
 *
 * It compares the state machine with its state at the previous poll, which keeps this work off the
 * apply path. The state at startup is not logged.
 */
export class ClusterLog {
  readonly #probe: Probe;
  readonly #machine: ClusterState;
  readonly #self: Readonly<Record<string, string>>;
  #members: readonly MemberRecord[];
  #alarms: readonly Alarm[];
  #version: string;

  constructor(probe: Probe, machine: ClusterState, { clusterId, memberId }: ClusterLogOptions) {
    this.#probe = probe;
    this.#machine = machine;
    this.#self = { 'cluster-id': hexId(clusterId), 'local-member-id': hexId(memberId) };
    this.#members = machine.members;
    this.#alarms = machine.alarms;
    this.#version = machine.clusterVersion;
  }

  /** Call this on every poll. It costs three comparisons if nothing changed. */
  poll(): void {
    const { members, alarms, clusterVersion } = this.#machine;
    if (members !== this.#members) this.#membersChanged(members);
    if (alarms !== this.#alarms) this.#alarmsChanged(alarms);
    if (clusterVersion !== this.#version) this.#versionChanged(clusterVersion);
  }

  #membersChanged(members: readonly MemberRecord[]): void {
    const changes = membershipChanges(this.#members, members);
    this.#members = members;
    for (const { type, member } of changes) {
      if (type === 'added') this.#info('added member', 'added-peer', member, 'peer-urls');
      else if (type === 'updated')
        this.#info('updated member', 'updated-remote-peer', member, 'urls');
      else if (type === 'removed')
        this.#info('removed member', 'removed-remote-peer', member, 'urls');
      else {
        const id = { 'promoted-member-id': hexId(member.id) };
        this.#probe.log('info', 'promote member', { ...this.#self, ...id });
      }
    }
  }

  /** etcd's field names are irregular: `added-peer-peer-urls`, but `removed-remote-peer-urls`. */
  #info(message: string, prefix: string, member: MemberRecord, urls: string): void {
    this.#probe.log('info', message, {
      ...this.#self,
      [`${prefix}-id`]: hexId(member.id),
      [`${prefix}-${urls}`]: member.peerURLs,
      [`${prefix}-is-learner`]: member.isLearner,
    });
  }

  #alarmsChanged(alarms: readonly Alarm[]): void {
    const [before, now] = [this.#alarms, alarms];
    this.#alarms = alarms;
    for (const alarm of now) if (!hasAlarm(before, alarm)) this.#alarm('alarm raised', alarm);
    for (const alarm of before) if (!hasAlarm(now, alarm)) this.#alarm('alarm disarmed', alarm);
  }

  #alarm(message: string, { alarm, memberId }: Alarm): void {
    const name = ALARM_NAMES[alarm] ?? String(alarm);
    this.#probe.log('warn', message, { alarm: name, from: hexId(memberId) });
  }

  #versionChanged(version: string): void {
    const from = majorMinor(this.#version);
    this.#version = version;
    if (from === '') {
      const fields = { ...this.#self, 'cluster-version': majorMinor(version) };
      this.#probe.log('info', 'set initial cluster version', fields);
    } else {
      const fields = { ...this.#self, from, to: majorMinor(version) };
      this.#probe.log('info', 'updated cluster version', fields);
    }
  }
}

function hasAlarm(alarms: readonly Alarm[], { alarm, memberId }: Alarm): boolean {
  return alarms.some((one) => one.alarm === alarm && one.memberId === memberId);
}

/** Shortens `3.6.0` to `3.6`. */
function majorMinor(version: string): string {
  return version.split('.').slice(0, 2).join('.');
}

export interface MembershipChange {
  readonly type: 'added' | 'promoted' | 'updated' | 'removed';
  /** The member after the change, or before it if it was removed. */
  readonly member: MemberRecord;
}

/** Compares two member lists. Removals come first, as they do when a member is replaced. */
function membershipChanges(
  before: readonly MemberRecord[],
  after: readonly MemberRecord[],
): MembershipChange[] {
  const changes: MembershipChange[] = before
    .filter(({ id }) => !after.some((member) => member.id === id))
    .map((member) => ({ type: 'removed', member }));
  for (const member of after) {
    const known = before.find(({ id }) => id === member.id);
    if (known === undefined) changes.push({ type: 'added', member });
    else if (known.isLearner && !member.isLearner) changes.push({ type: 'promoted', member });
    else if (known.peerURLs.join() !== member.peerURLs.join()) {
      changes.push({ type: 'updated', member });
    }
  }
  return changes;
}

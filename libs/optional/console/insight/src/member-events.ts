/**
 * Records this member's starts and stops, and the elections and membership changes that it observes,
 * for Insight.Events.
 *
 * Until the member has published itself, it is replaying or catching up, and what it observes happened
 * earlier. It therefore records only its own election until then. Other members cover the gap.
 *
 * The events are not replicated. They are saved in `member/peers/events` as a version byte and an
 * `EventsResponse`. The member runs without that file, so errors are only logged.
 */
import type { BlobStore, Clock, Probe } from '@conclave/base';
import type { MemberRecord } from '@conclave/statemachine';
import { ClusterEvent, ClusterEventType, EventsResponse } from '@conclave/wire';
import { membershipChanges } from '@conclave/member';

const FILE = 'events';
const FORMAT = 1;
/** The limit applies to each type, so that many elections do not displace the other events. */
const EVENTS_PER_TYPE_MAX = 50;

const EVENT_TYPES = {
  added: ClusterEventType.MEMBER_ADDED,
  promoted: ClusterEventType.MEMBER_PROMOTED,
  updated: ClusterEventType.MEMBER_UPDATED,
  removed: ClusterEventType.MEMBER_REMOVED,
} as const;

export interface MemberEventsPorts {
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

export class MemberEvents {
  readonly #self: { readonly name: string; readonly version: string };
  readonly #ports: MemberEventsPorts;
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
    ports: MemberEventsPorts,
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

/**
 * Checks that acknowledged writes, watch events and the stored objects describe one history.
 *
 * The workload is the only writer, each of its writes creates one revision, and each attempt has a new,
 * higher write ID. A write that ended in an error may or may not have been applied; its events decide.
 * A revision is retained only until it is acknowledged and every API server has received it.
 */
import type { ObjectVersion } from '../../bench/kubernetes/resources.js';

export interface CheckedResource {
  readonly id: number;
  readonly count: number;
  key(index: number): string;
}

interface PendingWrite extends ObjectVersion {
  readonly resource: CheckedResource;
  isAcknowledged: boolean;
  receivedBy: number;
}

interface ResourceHistory {
  /** The newest version of each object that was acknowledged or watched. */
  readonly revisions: Float64Array;
  readonly writeIds: Float64Array;
  /** For each API server, the revision of its last event. */
  readonly positions: number[];
}

export class WriteChecker {
  /** The number of events that each API server has received. */
  readonly events: number[];
  readonly #report: (violation: string) => void;
  readonly #histories: ResourceHistory[];
  readonly #pending = new Map<number, PendingWrite>();
  #watchedAfter = Infinity;

  constructor(
    resources: readonly CheckedResource[],
    servers: number,
    report: (violation: string) => void,
  ) {
    this.#report = report;
    this.events = new Array<number>(servers).fill(0);
    this.#histories = resources.map(({ count }) => ({
      revisions: new Float64Array(count),
      writeIds: new Float64Array(count),
      positions: [...this.events],
    }));
  }

  /** Every revision after `revision` must reach every API server. */
  watchFrom(revision: number): void {
    this.#watchedAfter = revision;
  }

  acknowledged(resource: CheckedResource, write: ObjectVersion): void {
    if (write.revision <= this.#watchedAfter) return this.#advance(resource, write);
    const pending = this.#match(resource, write);
    pending.isAcknowledged = true;
    this.#release(pending);
  }

  /** `revision` is the modification revision that a failed comparison found. */
  conflicted(resource: CheckedResource, index: number, revision: number, expected: number): void {
    if (revision > expected) return;
    this.#report(`lost write: ${resource.key(index)} is at revision ${revision}, not ${expected}`);
  }

  received(server: number, resource: CheckedResource, event: ObjectVersion): void {
    const { positions } = this.#histories[resource.id]!;
    const last = positions[server]!;
    if (event.revision <= last) {
      const what = `API server ${server} received revision ${event.revision} after ${last}`;
      return this.#report(`duplicate or reordered event: ${what}`);
    }
    positions[server] = event.revision;
    this.events[server]!++;
    const pending = this.#match(resource, event);
    pending.receivedBy++;
    this.#release(pending);
  }

  /** Call this after the last write, when the watches have had time to reach `revision`. */
  checkEvents(revision: number): void {
    const expected = revision - this.#watchedAfter;
    this.events.forEach((events, server) => {
      if (events === expected) return;
      this.#report(`lost event: API server ${server} received ${events} of ${expected} events`);
    });
    for (const write of this.#pending.values()) {
      if (write.receivedBy === this.events.length) continue;
      const receivers = `${write.receivedBy} of ${this.events.length} API servers`;
      this.#report(`lost write or event: ${describe(write.resource, write)} reached ${receivers}`);
    }
  }

  /** Call this after `checkEvents` for each object that `member` stores. */
  checkStored(member: string, resource: CheckedResource, stored: ObjectVersion): void {
    const { revisions, writeIds } = this.#histories[resource.id]!;
    const [revision, writeId] = [revisions[stored.index], writeIds[stored.index]];
    if (stored.revision === revision && stored.writeId === writeId) return;
    const expected = `write ${writeId} at revision ${revision}`;
    this.#report(`lost write: ${member} stores ${describe(resource, stored)}, not ${expected}`);
  }

  /** Returns the record of a revision. All reports of one revision must describe the same write. */
  #match(resource: CheckedResource, write: ObjectVersion): PendingWrite {
    const { index, revision, writeId } = write;
    let pending = this.#pending.get(revision);
    if (pending === undefined) {
      pending = { resource, index, revision, writeId, isAcknowledged: false, receivedBy: 0 };
      this.#pending.set(revision, pending);
      this.#advance(resource, write);
    }
    if (pending.resource !== resource || pending.index !== index || pending.writeId !== writeId) {
      const both = `${describe(pending.resource, pending)} and ${describe(resource, write)}`;
      this.#report(`two writes have one revision: ${both}`);
    }
    return pending;
  }

  #advance(resource: CheckedResource, write: ObjectVersion): void {
    const { revisions, writeIds } = this.#histories[resource.id]!;
    const [revision, writeId] = [revisions[write.index]!, writeIds[write.index]!];
    if (Math.sign(write.revision - revision) !== Math.sign(write.writeId - writeId)) {
      const other = `write ${writeId} at revision ${revision}`;
      this.#report(`duplicate or reordered write: ${describe(resource, write)} and ${other}`);
    }
    if (write.revision < revision) return;
    revisions[write.index] = write.revision;
    writeIds[write.index] = write.writeId;
  }

  #release({ isAcknowledged, receivedBy, revision }: PendingWrite): void {
    if (isAcknowledged && receivedBy === this.events.length) this.#pending.delete(revision);
  }
}

function describe(resource: CheckedResource, { index, revision, writeId }: ObjectVersion): string {
  return `write ${writeId} of ${resource.key(index)} at revision ${revision}`;
}

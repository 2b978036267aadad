/** The position of one watch, and the state that the hub needs to move it between streams. */
import type { Metadata, StatusCode } from '@conclave/base';
import { type WatchCreateRequest, WatchRequest, type WatchResponse } from '@conclave/wire';
import type { Staleness } from './staleness.js';
import type { WatchBuffer } from './watch-buffer.js';

export abstract class Watcher {
  abstract readonly buffer: Pick<WatchBuffer, 'fail' | 'stop'>;
  /** Metadata applies to a whole stream, so a watcher that has any cannot share one. */
  readonly metadata: Metadata;
  staleness: Staleness | null = null;
  /** True if it has a dedicated stream, which is paused while its consumer is slow. */
  hasOwnStream: boolean;
  /** True while its buffer is full. Set by the hub. */
  isFull = false;
  /** True if it has already been retried with a new token. */
  hasNewToken = false;
  /** True once any server has accepted it. */
  hasStarted = false;
  /** The first revision not yet delivered; 0 means the next change. */
  protected next: number;

  constructor(metadata: Metadata, next: number) {
    this.metadata = metadata;
    this.hasOwnStream = metadata.size > 0;
    this.next = next;
  }

  /** The create request that starts or resumes this watcher. */
  request(watchId: number): Uint8Array {
    const createRequest = { ...this.restart(watchId), startRevision: this.next };
    return WatchRequest.encode({ requestUnion: { $case: 'createRequest', createRequest } });
  }

  /** Called when a server accepts the watcher, with that server's current revision and term. */
  created(revision: number, _term = 0): void {
    this.hasNewToken = false;
    this.hasStarted = true;
    this.staleness?.set(null);
    if (this.next === 0) this.next = revision + 1;
  }

  /** Called when a server cancels the watcher. Returns true if the watcher reports that itself. */
  canceled(_response: WatchResponse): boolean {
    return false;
  }

  /** Called when its stream fails with a status that the hub would retry. Returns false to give up. */
  shouldResume(_status: StatusCode): boolean {
    return true;
  }

  /** Receives a response with events, or a progress notification. */
  abstract receive(response: WatchResponse): void;

  /** Discards the fragments of an incomplete response, and returns the fields of a create request. */
  protected abstract restart(watchId: number): Omit<WatchCreateRequest, 'startRevision'>;
}

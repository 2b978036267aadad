/**
 * Converts watch responses to server-sent events, once for all subscribers that receive the same response.
 *
 * Each revision ends with a `sync` event, which alone carries its ID. A client that disconnects within
 * a revision therefore receives all of it again.
 */
import { ChunkedMessage, Status, assertDefined, toByteString } from '@conclave/base';
import { CacheMap } from '@conclave/memory';
import { isSameTimeline } from '@conclave/sdk/same-timeline';
import { EventType, type KeyValue, WatchResponse } from '@conclave/wire';
import { ApiError, callError } from './api-error.js';
import { JsonWriter } from './json-writer.js';
import type { KeySelection, Position } from './key-selection.js';

/** What a subscriber has received. */
export interface Cursor {
  readonly position: Position;
  /** The revision whose remaining fragments have not arrived, or 0. */
  readonly partialRevision: number;
  /** The number of its events that have arrived. */
  readonly partialEvents: number;
}

/** `restart`: a compaction or a recovery has broken the sequence of changes. */
export type WatchUpdate =
  | { readonly type: 'changes'; readonly cursor: Cursor; readonly events: Buffer }
  | { readonly type: 'progress'; readonly cursor: Cursor }
  | { readonly type: 'restart' }
  | { readonly type: 'failure'; readonly error: ApiError };

/** Its ID replaces the client's last one, so a stream that breaks during the state starts it again. */
export const RESET_EVENT = 'event: reset\nid: reset\ndata: {}\n\n';

export function writePutEvent(events: JsonWriter, entry: KeyValue): void {
  events.ascii('event: put\ndata: ').entry(entry).ascii('\n\n');
}

export function positionEvent(
  type: 'sync' | 'heartbeat',
  selection: KeySelection,
  position: Position,
): string {
  const id = selection.eventId(position);
  return `event: ${type}\nid: ${id}\ndata: {"revision":${position.revision}}\n\n`;
}

const CACHE_BYTES_MAX = 8 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 640;
/** Longer than any response without events, and than any response header. */
const COMPARED_BYTES = 192;

export class EventEncoder {
  readonly cache = new CacheMap<Extract<WatchUpdate, { type: 'changes' }>>(
    CACHE_BYTES_MAX,
    (name, { events }) => ENTRY_OVERHEAD_BYTES + name.length + events.length,
  );

  /**
   * A large response is neither copied nor compared in full. Two responses that continue the same
   * selection from the same cursor on the same timeline are equal if their lengths are.
   */
  encode(
    selection: KeySelection,
    cursor: Cursor,
    response: Uint8Array | ChunkedMessage,
  ): WatchUpdate {
    const message = response.length <= COMPARED_BYTES ? joined(response) : response;
    const first = message instanceof ChunkedMessage ? message.firstChunk : message;
    const start = toByteString(first.subarray(0, COMPARED_BYTES));
    const { position, partialEvents } = cursor;
    const numbers = `${position.revision} ${position.raftTerm} ${partialEvents} ${message.length}`;
    const name = `${numbers} ${start.length} ${start}${selection.name}`;
    const cached = this.cache.get(name);
    if (cached !== undefined) return cached;
    const update = updateOf(selection, cursor, WatchResponse.decode(joined(message)));
    if (update.type !== 'changes') return update;
    this.cache.set(name, update);
    return update;
  }
}

function joined(message: Uint8Array | ChunkedMessage): Uint8Array {
  return message instanceof ChunkedMessage ? message.join() : message;
}

function updateOf(selection: KeySelection, cursor: Cursor, response: WatchResponse): WatchUpdate {
  if (response.compactRevision > 0) return { type: 'restart' };
  if (response.canceled) return { type: 'failure', error: cancelError(response.cancelReason) };
  let { position, partialRevision, partialEvents } = cursor;
  const { revision, raftTerm, clusterId } = response.header ?? position;
  if (clusterId !== position.clusterId || !isSameTimeline(position.raftTerm, raftTerm)) {
    return { type: 'restart' };
  }
  position = { ...position, raftTerm };
  if (response.events.length === 0) {
    // The revision of a `created` response says nothing about the events that have been sent.
    const isProgress = !response.created && partialRevision === 0 && revision > position.revision;
    if (isProgress) position = { ...position, revision };
    return { type: 'progress', cursor: { ...cursor, position } };
  }
  const entries = response.events.map(({ kv }) => assertDefined(kv, 'an event has a key'));
  const events = new JsonWriter(entries);
  const completeRevision = (): void => {
    position = { ...position, revision: partialRevision };
    events.ascii(positionEvent('sync', selection, position));
    partialRevision = partialEvents = 0;
  };
  for (const [i, entry] of entries.entries()) {
    if (partialRevision !== 0 && partialRevision !== entry.modRevision) completeRevision();
    partialRevision = entry.modRevision;
    partialEvents++;
    if (response.events[i]?.type === EventType.PUT) writePutEvent(events, entry);
    else events.ascii('event: delete\ndata: ').deletion(entry).ascii('\n\n');
  }
  if (!response.fragment) completeRevision();
  const next = { position, partialRevision, partialEvents };
  return { type: 'changes', cursor: next, events: events.finish() };
}

/** The reason may be a status in Go's format. */
function cancelError(reason: string): ApiError {
  const error = callError(Status.UNAVAILABLE, reason.replace(/^rpc error: .*? desc = /, ''));
  // A read has just accepted the token. The next request logs in again, or is rejected.
  return error.code === 'unauthenticated' ? new ApiError('unavailable', error.message) : error;
}

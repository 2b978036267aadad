/**
 * `GET /api/events`: the state of a selection, and then its changes, as server-sent events.
 *
 *     stream = (state | heartbeat) (state | change | heartbeat)* error
 *     state  = reset put* sync
 *     change = (put | delete)+ sync
 *
 * Invariant: at each `sync`, a client that has applied all events holds the state at that revision.
 * A `reset` may also interrupt a state or a change.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { EtcdError } from '@conclave/wire';
import { ApiError, hasCode } from './api-error.js';
import type { ApiRequest } from './api-request.js';
import { RESET_EVENT, positionEvent, writePutEvent } from './event-encoder.js';
import type { Exchange } from './exchange.js';
import { JsonWriter } from './json-writer.js';
import { KeySelection, type Position } from './key-selection.js';
import type { Page, PageStart } from './page-reader.js';
import { PAGE_KEYS_MAX } from './plain-limits.js';
import { resumePosition, streamChanges } from './selection-watch.js';

/** Keeps a stream from spinning, for example while a lagging member still reports an earlier term. */
const RESTART_DELAY_MS = 100;

export async function streamEvents(request: ApiRequest): Promise<void> {
  const { message, target, key, exchange } = request;
  const prefix = target.text('prefix');
  if (key !== null && prefix !== null) {
    throw new ApiError('invalid-request', 'give either key or prefix, but not both');
  }
  const selection = key === null ? KeySelection.ofPrefix(prefix) : KeySelection.ofKey(key);
  // An EventSource repeats its first URL with a newer header. Its polyfill adds a parameter instead.
  const eventId =
    message.headers['last-event-id'] ?? target.text('lastEventId') ?? target.text('after') ?? '';
  let position = await resumePosition(request, selection, String(eventId));
  if (position !== null) {
    exchange.send(Buffer.from(positionEvent('heartbeat', selection, position)));
  }
  while (!exchange.isStopped) {
    position ??= await sendState(request, selection);
    if (position !== null) await streamChanges(request, selection, position);
    position = null;
    if (!exchange.isStopped) await sleep(RESTART_DELAY_MS);
  }
  throw new ApiError('unavailable', EtcdError.STOPPED);
}

/** Returns null if the state is incomplete. A page is read only when the client has received the last. */
async function sendState(request: ApiRequest, selection: KeySelection): Promise<Position | null> {
  const { caller, exchange, pages } = request;
  let start: PageStart | null = null;
  try {
    while (!exchange.isStopped) {
      const page: Page = await pages.read(caller, selection, start, PAGE_KEYS_MAX);
      const { position, next } = page;
      await sendAndDrain(exchange, (page.events ??= pageEvents(page, selection, start === null)));
      if (next === null) return position;
      start = next;
    }
  } catch (error) {
    if (!hasCode(error, 'page-expired')) throw error;
  }
  return null;
}

function pageEvents(
  { position, entries, next }: Page,
  selection: KeySelection,
  isFirst: boolean,
): Buffer {
  const events = new JsonWriter(entries).ascii(isFirst ? RESET_EVENT : '');
  for (const entry of entries) writePutEvent(events, entry);
  return events.ascii(next === null ? positionEvent('sync', selection, position) : '').finish();
}

function sendAndDrain(exchange: Exchange, events: Buffer): Promise<void> {
  const hasCredit = exchange.send(events);
  return new Promise((resolve) => {
    if (hasCredit || exchange.isStopped) resolve();
    else exchange.listen({ stop: resolve, drained: resolve });
  });
}

/** Adds the author and time to the events of a key, from the members' audit logs. */
import { Status, escapeText } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { type Author, InsightService } from '@conclave/wire';
import type { Endpoints } from '../connection/endpoints.js';
import type { KeyEvent } from './key-events.js';

export interface AuthoredEvent {
  readonly event: KeyEvent;
  /** Null if no member has a record of the change, or if the server is etcd. */
  readonly author: Author | null;
}

/** Events per Authors request. Their values are held in memory until it returns. */
const BATCH_EVENTS = 64;
const LEASE_EXPIRE = 'LeaseExpire';

/** If authors cannot be fetched, calls `warn` once and yields the remaining events without them. */
export async function* withAuthors(
  endpoints: Pick<Endpoints, 'request'>,
  key: Uint8Array,
  events: AsyncIterable<KeyEvent>,
  warn: (reason: string) => void,
): AsyncGenerator<AuthoredEvent, void> {
  let isAvailable = true;
  for await (const batch of batchesOf(events)) {
    const revisions = batch.flatMap((event) => changeRevision(event) ?? []);
    let authors: readonly Author[] = [];
    try {
      if (isAvailable && revisions.length > 0) {
        ({ authors } = await endpoints.request(InsightService.authors, { key, revisions }));
      }
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (error.status !== Status.UNIMPLEMENTED) warn(error.message);
      isAvailable = false;
    }
    for (const event of batch) {
      const author = authors.find(({ revision }) => revision === changeRevision(event));
      yield { event, author: author === undefined || author.timeMs === 0 ? null : author };
    }
  }
}

async function* batchesOf(events: AsyncIterable<KeyEvent>): AsyncGenerator<readonly KeyEvent[]> {
  let batch: KeyEvent[] = [];
  for await (const event of events) {
    if (batch.push(event) < BATCH_EVENTS) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}

/** A `compacted` event carries a value that was written at an earlier revision, or none. */
function changeRevision(event: KeyEvent): number | undefined {
  return event.type === 'delete' ? event.revision : event.kv?.modRevision;
}

/** `2026-03-01T09:30:00Z by alice from 10.0.0.7 via gateway g1` */
export function authorText({ timeMs, user, address, gateway, method }: Author): string {
  if (method === LEASE_EXPIRE) return `${timeText(timeMs)} by lease expiry`;
  const parts = [
    timeText(timeMs),
    user && `by ${user}`,
    address && `from ${address}`,
    gateway && `via gateway ${gateway}`,
  ];
  return escapeText(parts.filter((part) => part !== '').join(' '));
}

/** Omits the fields that are unknown. */
export function authorFields({ timeMs, user, address, gateway, method }: Author): object {
  const fields = { time: timeText(timeMs), user, address, gateway, method };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== ''));
}

/** The audit log has a resolution of one second. */
function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/\.\d+Z$/, 'Z');
}

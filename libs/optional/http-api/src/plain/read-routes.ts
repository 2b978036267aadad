/**
 * `GET` of a key or a list. With `wait`, the same linearizable read follows a wait for a change, so its
 * result is current even if the watch has missed something.
 */
import type { OutgoingHttpHeaders } from 'node:http';
import { type ByteString, fromByteString, toByteString } from '@conclave/base';
import { KvService, type RangeResponse } from '@conclave/wire';
import { ApiError, invalidValue } from './api-error.js';
import { type ApiRequest, EVENT_ID_HEADER, FENCING_TOKEN_HEADER } from './api-request.js';
import { JSON_TYPE } from './exchange.js';
import { JsonWriter } from './json-writer.js';
import { KeySelection, positionOf } from './key-selection.js';
import type { Page, PageStart } from './page-reader.js';
import { PAGE_KEYS_MAX, WAIT_SECONDS_MAX } from './plain-limits.js';
import { Preconditions, entityTag, preconditionFailed } from './preconditions.js';
import { resumePosition } from './selection-watch.js';

export function keyNotFound(): ApiError {
  return new ApiError('key-not-found', 'the key does not exist');
}

export async function getKey(request: ApiRequest): Promise<void> {
  const { message, target, caller, exchange, gets } = request;
  const selection = KeySelection.ofKey(request.key);
  const conditions = new Preconditions(message);
  const seconds = target.count('wait', WAIT_SECONDS_MAX);
  // A limit bypasses a gateway's cache. Its revision may be compacted, which would end every wait at once.
  const range = { key: selection.key, limit: seconds === null ? 0 : 1 };
  const read = (): Promise<RangeResponse> =>
    gets.read(caller, {
      group: selection.name,
      name: String(range.limit),
      mustComplete: false,
      run: (cancellation) => caller.call(KvService.range, range, { cancellation }),
    });
  if (seconds !== null) await waitAfterEventId(request, selection, seconds);
  let response = await read();
  const isUnchanged = !conditions.passesIfNoneMatch(response.kvs[0]?.modRevision ?? 0);
  if (seconds !== null && isUnchanged && !target.text('after')) {
    await request.waits.forChange(request, selection, positionOf(response), 1_000 * seconds);
    response = await read();
  }
  const [entry] = response.kvs;
  const eventId = selection.eventId(positionOf(response));
  const headers: OutgoingHttpHeaders = { [EVENT_ID_HEADER]: eventId };
  if (entry === undefined) return exchange.fail(keyNotFound(), headers);
  if (!conditions.passesIfMatch(entry.modRevision)) throw preconditionFailed();
  headers['ETag'] = entityTag(entry.modRevision);
  headers[FENCING_TOKEN_HEADER] = entry.createRevision;
  if (!conditions.passesIfNoneMatch(entry.modRevision)) return exchange.respond(304, headers);
  // Browsers do not render this type, so a value cannot run as a page on the console's origin.
  headers['Content-Type'] = 'application/octet-stream';
  exchange.respond(200, headers, entry.value);
}

export async function listKeys(request: ApiRequest): Promise<void> {
  const { target, caller, exchange, pages } = request;
  const prefix = target.text('prefix');
  const selection = KeySelection.ofPrefix(prefix);
  const delimiter = target.text('delimiter');
  if (delimiter === '') throw invalidValue('delimiter', 'at least one byte, such as /', delimiter);
  const level = delimiter === null ? null : { prefix: prefix ?? '', delimiter };
  const limit = target.count('limit', PAGE_KEYS_MAX) ?? PAGE_KEYS_MAX;
  const seconds = target.count('wait', WAIT_SECONDS_MAX);
  const start = parsePageToken(target.text('page') ?? '', prefix ?? '');
  if (seconds !== null && start === null) await waitAfterEventId(request, selection, seconds);
  const page = await pages.read(caller, selection, start, limit, level);
  const headers = {
    'Content-Type': JSON_TYPE,
    [EVENT_ID_HEADER]: selection.eventId(page.position),
  };
  exchange.respond(200, headers, (page.json ??= pageJson(page, prefix ?? '')));
}

function pageJson({ position, entries, folders, next }: Page, prefix: ByteString): Buffer {
  const json = new JsonWriter(entries).ascii(`{"revision":${position.revision},"keys":[`);
  entries.forEach((entry, i) => json.ascii(i > 0 ? ',' : '').entry(entry));
  if (folders) json.ascii('],"folders":[');
  folders?.forEach((name, i) => json.ascii(i > 0 ? ',' : '').folder(name));
  return json.ascii(next === null ? ']}\n' : `],"next":"${pageToken(next, prefix)}"}\n`).finish();
}

/** Without a usable `after`, the client has no state that could be current, so there is no wait. */
async function waitAfterEventId(
  request: ApiRequest,
  selection: KeySelection,
  seconds: number,
): Promise<void> {
  const { target, caller, waits } = request;
  const eventId = target.text('after') ?? '';
  await caller.login();
  const from =
    waits.awaited(request, selection, eventId) ??
    (await resumePosition(request, selection, eventId));
  if (from !== null) await waits.forChange(request, selection, from, 1_000 * seconds);
}

export const PAGE_TOKEN_PATTERN = /^(?:([0-9a-f-]+)\.([A-Za-z0-9_-]+))?$/;

/** The token omits the prefix, so a page cannot start outside it. */
function pageToken({ eventId, key }: PageStart, prefix: ByteString): string {
  return `${eventId}.${Buffer.from(key.subarray(prefix.length)).toString('base64url')}`;
}

/** Returns null for an empty token, which selects the first page. */
function parsePageToken(token: string, prefix: ByteString): PageStart | null {
  if (token === '') return null;
  const [, eventId, rest = ''] = PAGE_TOKEN_PATTERN.exec(token) ?? [];
  if (eventId === undefined) throw invalidValue('page', 'the "next" field of a list', token);
  const key = prefix + toByteString(Buffer.from(rest, 'base64url'));
  return { eventId, key: fromByteString(key || '\0') };
}

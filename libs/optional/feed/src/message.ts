/**
 * Builds feed messages, and reads a message's position back from its headers.
 *
 * The headers are a contract with consumers (docs/reference/extensions.md). A change's
 * position is (revision, sub), where `sub` numbers the changes of a revision from 0. `previous` is
 * the revision that was published before it, which lets a consumer detect missing messages.
 */
import { type ByteString, EMPTY_BYTES, hexId } from '@conclave/base';
import { GAP_TOKEN, MARK_TOKEN, STATE_TOKEN, escapeKey, subjectOf } from './subject.js';

export const Header = {
  TYPE: 'Conclave-Type',
  REVISION: 'Conclave-Revision',
  PREVIOUS: 'Conclave-Previous',
  SUB: 'Conclave-Sub',
  COUNT: 'Conclave-Count',
  KEY: 'Conclave-Key',
  CREATE_REVISION: 'Conclave-Create-Revision',
  VERSION: 'Conclave-Version',
  LEASE: 'Conclave-Lease',
  FROM: 'Conclave-From',
  TO: 'Conclave-To',
  OMITTED: 'Conclave-Omitted',
  VALUE_BYTES: 'Conclave-Value-Bytes',
  STATE: 'Conclave-State',
  MOD_REVISION: 'Conclave-Mod-Revision',
  SEGMENT: 'Conclave-Segment',
  SOURCE: 'Conclave-Source',
} as const;

export type FeedType = 'put' | 'delete' | 'gap' | 'mark';

/** One watch event, or one key of a state. */
export interface FeedChange {
  readonly type: 'put' | 'delete';
  readonly key: ByteString;
  readonly value: Uint8Array;
  readonly revision: number;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: bigint;
  /** Set only in a state, whose keys all have the state's `revision`. */
  readonly modRevision?: number;
}

/** An item to publish. */
export type FeedItem =
  | {
      readonly type: 'change';
      readonly change: FeedChange;
      readonly sub: number;
      /**
       * The number of changes in the revision. Null for all but the last chunk of a very large one.
       */
      readonly count: number | null;
      readonly previous: number;
    }
  /** The history in [from, to] was compacted or lost before it could be published. */
  | { readonly type: 'gap'; readonly from: number; readonly to: number; readonly previous: number }
  /** The stream contains every change up to `revision`. */
  | {
      readonly type: 'mark';
      readonly revision: number;
      readonly previous: number;
      readonly state?: 'begin' | 'end' | undefined;
    };

export interface FeedMessage {
  readonly subject: string;
  readonly id: string;
  readonly headers: readonly (readonly [string, string])[];
  readonly payload: Uint8Array;
  readonly type: FeedType;
  /** The key or the value was too large to include. */
  readonly omitted: boolean;
}

/** A message's position in the feed, according to its headers. */
export interface FeedPosition {
  readonly cluster: string;
  readonly type: FeedType;
  readonly revision: number;
  readonly sub: number;
  readonly count: number | null;
  readonly previous: number;
  /** The value of the state header. */
  readonly state: string;
  /** The sequence of the last `gap` message that the publisher knew. Null if the message does not record it. */
  readonly segment: number | null;
}

/** Where a message is expected in the stream. */
export interface MessageSlot {
  /** It distinguishes the IDs of two marks of one revision. */
  readonly sequence: number;
  readonly segment: number;
  readonly idSuffix: string;
}

export interface MessageOptions {
  /** The cluster ID in hexadecimal. */
  readonly cluster: string;
  /** Returns the value of the source header. */
  readonly source: () => string;
  readonly prefix: string;
  /** The server's limit for headers and payload together. */
  readonly payloadBytesMax: number;
  readonly digest: (key: ByteString) => string;
}

/** A key that is longer than this after escaping is omitted from the headers. */
export const KEY_HEADER_BYTES_MAX = 8_192;
/** Reserved for `NATS/1.0`, the message ID, and the expectation, segment and source headers. */
const OWN_HEADERS_BYTES = 640;
/** The maximum size of all headers except the key. A stream must accept messages of this size. */
export const HEADERS_BYTES_MAX = 1_024;

export function itemRevision(item: FeedItem): number {
  switch (item.type) {
    case 'change':
      return item.change.revision;
    case 'gap':
      return item.to;
    case 'mark':
      return item.revision;
  }
}

/** Estimates an item's memory use. */
export function itemBytes(item: FeedItem): number {
  return item.type === 'change' ? 256 + item.change.key.length + item.change.value.length : 256;
}

export function buildMessage(
  item: FeedItem,
  slot: MessageSlot,
  options: MessageOptions,
): FeedMessage {
  if (item.type === 'change') return changeMessage(item, slot, options);
  const headers = publisherHeaders(slot, options);
  const add = (name: string, value: number | string): void => void headers.push([name, `${value}`]);
  const revision = itemRevision(item);
  add(Header.TYPE, item.type);
  add(Header.REVISION, revision);
  add(Header.PREVIOUS, item.previous);
  if (item.type === 'gap') {
    add(Header.FROM, item.from);
    add(Header.TO, item.to);
  }
  let token = item.type === 'gap' ? GAP_TOKEN : MARK_TOKEN;
  if (item.type === 'mark' && item.state !== undefined) {
    add(Header.STATE, item.state);
    token = `${STATE_TOKEN}.${item.state}`;
  }
  return {
    subject: `${options.prefix}.${token}`,
    id: `${options.cluster}-${revision}-${item.type}-${slot.sequence}${slot.idSuffix}`,
    headers,
    payload: EMPTY_BYTES,
    type: item.type,
    omitted: false,
  };
}

function publisherHeaders({ segment }: MessageSlot, options: MessageOptions): [string, string][] {
  return [
    [Header.SEGMENT, `${segment}`],
    [Header.SOURCE, options.source()],
  ];
}

function changeMessage(
  item: Extract<FeedItem, { type: 'change' }>,
  slot: MessageSlot,
  options: MessageOptions,
): FeedMessage {
  const { change, sub, count, previous } = item;
  const headers: [string, string][] = [
    [Header.TYPE, change.type],
    [Header.REVISION, `${change.revision}`],
    [Header.PREVIOUS, `${previous}`],
    [Header.SUB, `${sub}`],
  ];
  if (count !== null) headers.push([Header.COUNT, `${count}`]);
  if (change.type === 'put') {
    headers.push([Header.CREATE_REVISION, `${change.createRevision}`]);
    headers.push([Header.VERSION, `${change.version}`]);
    if (change.lease !== 0n) headers.push([Header.LEASE, hexId(change.lease)]);
  }
  if (change.modRevision !== undefined) headers.push([Header.STATE, 'key']);
  if (change.modRevision) headers.push([Header.MOD_REVISION, `${change.modRevision}`]);
  const name = change.key.length > KEY_HEADER_BYTES_MAX ? null : escapeKey(change.key);
  const omitted: string[] = [];
  const keyBytesMax = Math.min(KEY_HEADER_BYTES_MAX, options.payloadBytesMax - HEADERS_BYTES_MAX);
  if (name === null || name.length > keyBytesMax) omitted.push('key');
  else headers.push([Header.KEY, name]);
  let size = OWN_HEADERS_BYTES + change.value.length;
  for (const [key, value] of headers) size += key.length + value.length + 4;
  const tooLarge = size > options.payloadBytesMax;
  if (tooLarge) {
    omitted.push('value');
    headers.push([Header.VALUE_BYTES, `${change.value.length}`]);
  }
  if (omitted.length > 0) headers.push([Header.OMITTED, omitted.join(',')]);
  headers.push(...publisherHeaders(slot, options));
  return {
    subject: subjectOf(options.prefix, change.key, options.digest),
    id: `${options.cluster}-${change.revision}-${sub}${slot.idSuffix}`,
    headers,
    payload: tooLarge ? EMPTY_BYTES : change.value,
    type: change.type,
    omitted: omitted.length > 0,
  };
}

/** Returns a header's value, or '' if it is missing. */
export type HeaderReader = (name: string) => string;

function numberOf(text: string): number | null {
  if (!/^\d{1,16}$/.test(text)) return null;
  const value = Number(text);
  return Number.isSafeInteger(value) ? value : null;
}

/** Returns null if the message was not written by a feed. */
export function readPosition(header: HeaderReader): FeedPosition | null {
  const type = header(Header.TYPE);
  const id = /^([0-9a-f]{1,16})-\d+-/.exec(header('Nats-Msg-Id'));
  const revision = numberOf(header(Header.REVISION));
  const previous = numberOf(header(Header.PREVIOUS));
  if (id === null || revision === null || previous === null) return null;
  const segment = numberOf(header(Header.SEGMENT));
  const common = {
    cluster: id[1] as string,
    revision,
    previous,
    state: header(Header.STATE),
    segment,
  };
  if (type === 'gap' || type === 'mark') {
    return { ...common, type, sub: 0, count: 1 };
  }
  if (type !== 'put' && type !== 'delete') return null;
  const sub = numberOf(header(Header.SUB));
  const countText = header(Header.COUNT);
  const count = countText === '' ? null : numberOf(countText);
  if (sub === null || (countText !== '' && (count === null || sub >= count))) return null;
  return { ...common, type, sub, count };
}

/** Reports whether this is the last message of its revision. */
export function endsRevision(position: FeedPosition): boolean {
  return position.count !== null && position.sub + 1 === position.count;
}

/**
 * `-w json`: prints messages as Go's encoder prints their structs. Fields have their protobuf
 * names, 64-bit integers remain numbers, bytes are base64, and zero values are omitted.
 *
 * For the responses in `CUSTOM_WRITERS`, etcdctl prints types of its client library instead, which
 * omit nothing.
 */
import { hexId, quoteText } from '@conclave/base';
import {
  type FieldShape,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseTimeToLiveResponse,
  MESSAGE_SHAPES,
  type ResponseHeader,
  WatchResponse,
} from '@conclave/wire';
import { type PrintBuffer, type Writers, on } from './print-buffer.js';

type Fields = Readonly<Record<string, unknown>>;

const SHAPES = new Map(MESSAGE_SHAPES.map((shape) => [shape.typeName, shape.fields]));
const HEADER = 'etcdserverpb.ResponseHeader';
/** `--hex` affects IDs only in membership responses. */
const WITH_HEX = new Set(
  ['List', 'Add', 'Remove', 'Update', 'Promote'].map(
    (action) => `etcdserverpb.Member${action}Response`,
  ),
);

/**
 * Encodes a message, given its full type name. If `hex` is true, member and cluster IDs are hex
 * strings.
 */
export function messageJson(typeName: string, message: object, hex = false): string {
  const parts: string[] = [];
  for (const shape of SHAPES.get(typeName) ?? []) {
    const text = fieldJson(typeName, shape, message as Fields, hex);
    if (text !== '') parts.push(text);
  }
  return `{${parts.join(',')}}`;
}

/** Returns '' for a zero value. */
function fieldJson(typeName: string, shape: FieldShape, message: Fields, hex: boolean): string {
  const { name, property, oneof, isRepeated } = shape;
  if (oneof !== null) return caseJson(shape, message[oneof] as Fields | null, hex);
  const value = message[property];
  if (hex && typeof value === 'bigint') return `"${name}":"${hexId(value)}"`;
  if (isZero(value)) return '';
  const one = (item: unknown): string => valueJson(shape, item, hex);
  return `"${name}":${isRepeated ? `[${(value as unknown[]).map(one).join(',')}]` : one(value)}`;
}

/**
 * In Go, a oneof is a field that holds a struct with one field: `"Response":{"ResponsePut":...}`.
 */
function caseJson(shape: FieldShape, held: Fields | null, hex: boolean): string {
  if (held === null || held['$case'] !== shape.property) return '';
  const value = valueJson(shape, held[shape.property], hex);
  return `"${capital(shape.oneof ?? '')}":{"${capital(shape.property)}":${value}}`;
}

function valueJson({ kind, type }: FieldShape, value: unknown, hex: boolean): string {
  if (kind === 'message') return messageJson(type, value as object, hex);
  if (kind === 'bytes') return base64(value as Uint8Array);
  return kind === 'string' ? quoteText(value as string) : String(value);
}

function isZero(value: unknown): boolean {
  if (typeof value === 'object' && value !== null)
    return (value as ArrayLike<unknown>).length === 0;
  return !value;
}

function base64(bytes: Uint8Array): string {
  return `"${Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64')}"`;
}

function capital(name: string): string {
  return name.slice(0, 1).toUpperCase() + name.slice(1);
}

/** Opens an object that embeds the header's fields: `{"cluster_id":1,`. */
function open(header: ResponseHeader | null): string {
  const fields = header === null ? '' : messageJson(HEADER, header).slice(1, -1);
  return fields === '' ? '{' : `{${fields},`;
}

const CUSTOM_WRITERS: Writers = new Map([
  on(LeaseGrantResponse, ({ header, ID, TTL, error }, buffer) =>
    buffer.line(`${open(header)}"ID":${ID},"TTL":${TTL},"Error":${quoteText(error)}}`),
  ),
  on(LeaseKeepAliveResponse, ({ header, ID, TTL }, buffer) =>
    buffer.line(`${open(header)}"ID":${ID},"TTL":${TTL}}`),
  ),
  on(LeaseTimeToLiveResponse, ({ header, ID, TTL, grantedTTL, keys }, buffer) => {
    const shown = keys.length === 0 ? 'null' : `[${keys.map(base64).join(',')}]`;
    buffer.line(
      `${open(header)}"id":${ID},"ttl":${TTL},"granted-ttl":${grantedTTL},"keys":${shown}}`,
    );
  }),
  on(LeaseLeasesResponse, ({ header, leases }, buffer) =>
    buffer.line(`${open(header)}"leases":[${leases.map(({ ID }) => `{"id":${ID}}`).join(',')}]}`),
  ),
  on(WatchResponse, (response, buffer) => {
    const { header, compactRevision, canceled, created, cancelReason } = response;
    const events = response.events.map((event) => messageJson('mvccpb.Event', event));
    buffer.line(
      `{"Header":${messageJson(HEADER, header ?? {})},"Events":[${events.join(',')}],` +
        `"CompactRevision":${compactRevision},"Canceled":${canceled},"Created":${created},` +
        `"CancelReason":${quoteText(cancelReason)}}`,
    );
  }),
]);

export function writeJson(typeName: string, message: object, buffer: PrintBuffer): void {
  const own = CUSTOM_WRITERS.get(typeName);
  if (own !== undefined) return own(message as never, buffer);
  writeMessage(typeName, message, buffer);
}

/** Writes lists item by item, because a range may exceed the maximum length of a string. */
function writeMessage(typeName: string, message: object, buffer: PrintBuffer): void {
  const hex = buffer.hex && WITH_HEX.has(typeName);
  let before = '{';
  for (const shape of SHAPES.get(typeName) ?? []) {
    const items = (message as Fields)[shape.property];
    if (shape.isRepeated && !isZero(items)) {
      buffer.raw(`${before}"${shape.name}":`);
      before = '[';
      for (const item of items as readonly unknown[]) {
        buffer.raw(before + valueJson(shape, item, hex));
        before = ',';
      }
      buffer.raw(']');
    } else {
      const text = fieldJson(typeName, shape, message as Fields, hex);
      if (text === '') continue;
      buffer.raw(before + text);
    }
    before = ',';
  }
  buffer.line(before === '{' ? '{}' : '}');
}

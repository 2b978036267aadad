/**
 * Describes a request for a log line, in etcd's format: `key:"a" value_size:3 lease:7`.
 *
 * Only the text fields in `SHOWN` are printed, so a field that is added later cannot disclose a
 * value, a password or a token.
 */
import { encodeUtf8, escapeBytes } from '@conclave/base';
import { RequestField, decodeInternalRaftRequest } from './internal-raft-request.js';
import type { Codec } from './protobuf/codec.js';
import { DecodeError } from './protobuf/decode-error.js';
import { isTxnInspectable } from './protobuf/txn-lists.js';

const TEXT_CHARS_MAX = 1_024;
const FIELD_BYTES_MAX = 256;
const TXN = 'etcdserverpb.TxnRequest';
const IMPORT = 'conclave.ImportRequest';
const IMPORT_BYTES_MAX = 64 * 1024;
const SHOWN = new Set([
  'key',
  'rangeEnd',
  'glob',
  'prefix',
  'path',
  'method',
  'name',
  'user',
  'role',
]);
/** Only the size of these is printed. */
const SIZED = new Set(['value', 'val', 'prevValue']);

/** Returns about `TEXT_CHARS_MAX` characters at most. Decodes the whole request. */
export function describeRequest(
  codec: Pick<Codec<unknown>, 'decode' | 'typeName'>,
  bytes: Uint8Array,
): string {
  let text = '';
  const addFields = (message: object): void => {
    for (const [property, value] of Object.entries(message)) add(property, value);
  };
  const add = (property: string, value: unknown): void => {
    // An entry's header identifies the proposal, and is not part of the request.
    if (!value || property === 'header' || text.length > TEXT_CHARS_MAX) return;
    const name = property.replace(/(?<=[a-z])[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
    if (typeof value === 'string' || value instanceof Uint8Array) {
      if (SIZED.has(property) && value.length > 0) text += `${name}_size:${value.length} `;
      if (SHOWN.has(property) && value.length > 0) text += `${name}:${quote(value)} `;
    } else if (typeof value !== 'object') text += `${name}:${value as number | bigint | boolean} `;
    else if (Array.isArray(value)) for (const each of value) add(property, each);
    else if ('$case' in value) addFields(value);
    else {
      text += `${name}:<`;
      addFields(value);
      text += '> ';
    }
  };
  try {
    const omitted = describeWide(codec.typeName, bytes);
    if (omitted !== null) return omitted;
    addFields(codec.decode(bytes) as object);
  } catch (error) {
    if (error instanceof DecodeError) return 'malformed request';
    throw error;
  }
  return text.length > TEXT_CHARS_MAX ? `${text.slice(0, TEXT_CHARS_MAX)}...` : text.trimEnd();
}

/** Returns null unless decoding the request could take fifty times its size in memory. */
function describeWide(typeName: string, bytes: Uint8Array): string | null {
  if (typeName === 'etcdserverpb.InternalRaftRequest') {
    const { field, body } = decodeInternalRaftRequest(bytes);
    if (field === RequestField.TXN) return describeWide(TXN, body);
    if (field === RequestField.IMPORT) return describeWide(IMPORT, body);
  } else if (typeName === TXN && !isTxnInspectable(bytes)) {
    return 'transaction with too many operations to show';
  } else if (typeName === IMPORT && bytes.length > IMPORT_BYTES_MAX) {
    return 'import step that is too large to show';
  }
  return null;
}

function quote(value: string | Uint8Array): string {
  const bytes = typeof value === 'string' ? encodeUtf8(value.slice(0, FIELD_BYTES_MAX + 1)) : value;
  const shown = escapeBytes(bytes.subarray(0, FIELD_BYTES_MAX)).replaceAll('"', '\\"');
  return `"${shown}"${bytes.length > FIELD_BYTES_MAX ? '...' : ''}`;
}

/**
 * Parses query strings and form bodies like Go's net/http, including its error texts, because v2
 * clients depend on that behavior.
 *
 * Inputs are byte strings with one character per byte, as node:http provides them.
 */
import { hexValue } from '../json/text.js';

/** The first value of each name. */
export type FormValues = ReadonlyMap<string, string>;

export interface Form {
  readonly values: FormValues;
  /** The parse error, if any. The valid fields are still returned. */
  readonly error: string | null;
}

/** The same limit as in recent Go releases. */
const FIELDS_MAX = 10_000;
const NO_FORM: Form = Object.freeze({ values: new Map(), error: null });
const FORM_TYPE = 'application/x-www-form-urlencoded';
const TOKEN = "[!#$%&'*+.^_`|~0-9A-Za-z-]+";
const MEDIA_TYPE = new RegExp(`^((?:${TOKEN})?)(/?)((?:${TOKEN})?)(.*)$`, 's');
const PARAMETERS = new RegExp(
  `^(;\\s*${TOKEN}\\s*=\\s*(${TOKEN}|"([^"\\\\]|\\\\.)*")\\s*)*;?\\s*$`,
);

/** Values in the body override those in the query. */
export function readForm(query: string, contentType: string | null, body: Buffer): Form {
  const fromQuery = readFields(query);
  if (contentType === null) return fromQuery;
  const fromBody = readBody(contentType, body);
  if (fromBody.values.size === 0 && fromBody.error === null) return fromQuery;
  const values = new Map([...fromQuery.values, ...fromBody.values]);
  return { values, error: fromBody.error ?? fromQuery.error };
}

/** Ignores a body that is not form-encoded. */
function readBody(contentType: string, body: Buffer): Form {
  const semicolon = contentType.indexOf(';');
  const type = (semicolon < 0 ? contentType : contentType.slice(0, semicolon)).trim().toLowerCase();
  const error = mediaTypeError(type, semicolon < 0 ? '' : contentType.slice(semicolon));
  if (type !== FORM_TYPE) return error === null ? NO_FORM : { ...NO_FORM, error };
  const form = readFields(body.toString('latin1'));
  return { values: form.values, error: error ?? form.error };
}

function mediaTypeError(type: string, parameters: string): string | null {
  const [, name = '', slash = '', subtype = '', rest = ''] = MEDIA_TYPE.exec(type) ?? [];
  if (name === '') return 'mime: no media type';
  if (slash === '') {
    if (subtype + rest !== '') return 'mime: expected slash after first token';
  } else if (subtype === '') return 'mime: expected token after slash';
  else if (rest !== '') return 'mime: unexpected content after media subtype';
  return PARAMETERS.test(parameters) ? null : 'mime: invalid media parameter';
}

function readFields(text: string): Form {
  const values = new Map<string, string>();
  let error: string | null = null;
  let at = 0;
  for (let count = 0; at < text.length; count++) {
    if (count === FIELDS_MAX) {
      return { values, error: 'number of URL query parameters exceeded limit' };
    }
    const ampersand = text.indexOf('&', at);
    const end = ampersand < 0 ? text.length : ampersand;
    const field = text.slice(at, end);
    at = end + 1;
    if (field.includes(';')) {
      error = 'invalid semicolon separator in query';
      continue;
    }
    if (field === '') continue;
    const equals = field.indexOf('=');
    const name = equals < 0 ? field : field.slice(0, equals);
    const value = equals < 0 ? '' : field.slice(equals + 1);
    const bad = badEscape(name) ?? badEscape(value);
    if (bad !== null) {
      error ??= `invalid URL escape ${JSON.stringify(bad)}`;
      continue;
    }
    const key = unescape(name);
    if (!values.has(key)) values.set(key, unescape(value));
  }
  return { values, error };
}

function badEscape(text: string): string | null {
  const at = text.search(/%(?![0-9a-fA-F]{2})/);
  return at < 0 ? null : text.slice(at, at + 3);
}

const ENCODED = /[%+\u0080-\u00ff]/;

/** The escapes must be valid. */
function unescape(text: string): string {
  if (!ENCODED.test(text)) return text;
  const bytes = Buffer.from(text, 'latin1');
  let length = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    if (byte === 0x25) {
      bytes[length++] = hexValue(bytes, at + 1, 2);
      at += 2;
    } else bytes[length++] = byte === 0x2b ? 0x20 : byte;
  }
  return bytes.toString('utf8', 0, length);
}

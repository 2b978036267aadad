/** Validating readers for the JSON of automatic joining. 64-bit IDs are strings in hex. */
import { crc32c, decodeUtf8, encodeUtf8, hexId } from '@conclave/base';

/** Returns the validated value, or throws. */
export type Schema<T> = (value: unknown) => T;

const TEXT_LENGTH_MAX = 4_096;
const LIST_LENGTH_MAX = 100;

function check(isValid: boolean): asserts isValid {
  if (!isValid) throw new TypeError('the value does not match the schema');
}

export const text: Schema<string> = (value) => {
  check(typeof value === 'string' && value.length <= TEXT_LENGTH_MAX);
  return value as string;
};

export const flag: Schema<boolean> = (value) => {
  check(typeof value === 'boolean');
  return value as boolean;
};

/** A flag that is false if it is absent. */
export const optionalFlag: Schema<boolean> = (value) => flag(value ?? false);

export const count: Schema<number> = (value) => {
  check(Number.isSafeInteger(value) && (value as number) >= 0);
  return value as number;
};

export const id: Schema<bigint> = (value) => {
  check(/^[\da-f]{1,16}$/.test(text(value)));
  return BigInt(`0x${value as string}`);
};

export function oneOf<const T extends string>(...values: readonly T[]): Schema<T> {
  return (value) => {
    check(values.includes(value as T));
    return value as T;
  };
}

export function nullable<T>(schema: Schema<T>): Schema<T | null> {
  return (value) => (value === null ? null : schema(value));
}

export function optional<T>(schema: Schema<T>): Schema<T | undefined> {
  return (value) => (value === undefined ? undefined : schema(value));
}

export function list<T>(item: Schema<T>, lengthMax = LIST_LENGTH_MAX): Schema<readonly T[]> {
  return (value) => {
    check(Array.isArray(value) && value.length <= lengthMax);
    return (value as unknown[]).map(item);
  };
}

/** Ignores unknown fields, so that later releases can add some. */
export function object<T>(fields: { readonly [K in keyof T]-?: Schema<T[K]> }): Schema<T> {
  return (value) => {
    const source = value as Record<string, unknown>;
    const entries = Object.entries<Schema<unknown>>(fields);
    return Object.fromEntries(entries.map(([name, read]) => [name, read(source[name])])) as T;
  };
}

/** A union that is tagged by `type`. */
export function union<T extends { readonly type: string }>(variants: {
  readonly [K in T['type']]: Schema<Omit<Extract<T, { readonly type: K }>, 'type'>>;
}): Schema<T> {
  const readType = oneOf(...Object.keys(variants));
  return (value) => {
    const type: T['type'] = readType((value as T).type);
    return { ...variants[type](value), type } as unknown as T;
  };
}

export function encodeJson(value: object): string {
  return JSON.stringify(value, (_name, field: unknown) =>
    typeof field === 'bigint' ? hexId(field) : field,
  );
}

/** Returns null if `json` is malformed or does not match the schema. */
export function decodeJson<T>(schema: Schema<T>, json: string): T | null {
  try {
    return schema(JSON.parse(json));
  } catch {
    return null;
  }
}

/** Encodes a file with two lines: `header` followed by a CRC-32C, and the JSON. */
export function encodeChecked(header: string, value: object): Uint8Array {
  const json = encodeJson(value);
  return encodeUtf8(`${checkedHeader(header, json)}\n${json}\n`);
}

/** Returns null if the file is damaged or has another header. */
export function decodeChecked<T>(header: string, schema: Schema<T>, bytes: Uint8Array): T | null {
  const [first, json = ''] = decodeUtf8(bytes).split('\n');
  return first === checkedHeader(header, json) ? decodeJson(schema, json) : null;
}

function checkedHeader(header: string, json: string): string {
  return `${header} ${crc32c(encodeUtf8(json)).toString(16)}`;
}

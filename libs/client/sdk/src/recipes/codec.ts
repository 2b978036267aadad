/** Codecs convert between application values and the bytes that are stored under a key. */
import { decodeUtf8 } from '@conclave/base';
import type { Logger } from '../calls/connection-state.js';
import { ClientError } from '../client-error.js';
import type { Entry } from '../entry.js';
import type { Key, Value } from '../key-space.js';

/**
 * Converts values to and from bytes. `Out` is the type that is read and `In` the type that is written;
 * they differ only if a schema transforms values. Both methods may be asynchronous, and throw to reject
 * a value.
 */
export interface Codec<Out, In = Out> {
  encode(value: In): string | Uint8Array | Promise<string | Uint8Array>;
  decode(bytes: Uint8Array): Out | Promise<Out>;
}

const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** The codec for UTF-8 text. It rejects invalid UTF-8. */
export const text: Codec<string> = {
  encode: (value) => value,
  decode: (bytes) => UTF8.decode(bytes),
};

/** The codec that passes bytes through unchanged. */
export const bytes: Codec<Uint8Array> = {
  encode: (value) => value,
  decode: (value) => value,
};

/** Returns a JSON codec. Without a schema, values are not validated and `T` is only an assertion. */
export function json<T = unknown>(): Codec<T>;
/** Returns a JSON codec that validates each value against `schema`, both on reads and on writes. */
export function json<In, Out>(schema: StandardSchema<In, Out>): Codec<Out, In>;
export function json(schema?: StandardSchema): Codec<unknown> {
  return {
    async encode(value) {
      // Store the input, not the schema's output, which a reader would transform a second time.
      if (schema !== undefined) await validate(schema, value);
      const encoded = JSON.stringify(value) as string | undefined;
      if (encoded === undefined) throw new TypeError(`cannot encode ${typeof value} as JSON`);
      return encoded;
    },
    async decode(value) {
      const parsed: unknown = JSON.parse(UTF8.decode(value));
      return schema === undefined ? parsed : validate(schema, parsed);
    },
  };
}

async function validate<Out>(schema: StandardSchema<unknown, Out>, value: unknown): Promise<Out> {
  const result = await schema['~standard'].validate(value);
  if (result.issues !== undefined) throw new TypeError(describeIssues(result.issues));
  return result.value;
}

export function checkCodec(
  codec: Partial<Codec<unknown, never>>,
  method: 'encode' | 'decode',
): void {
  if (typeof codec?.[method] === 'function') return;
  throw new ClientError(
    'invalid-argument',
    `codec has no ${method}() method; pass text, bytes, json() or json(schema)`,
  );
}

/** Rejects with code `invalid-value` if the codec throws. */
export async function encodeValue<In>(
  codec: Pick<Codec<unknown, In>, 'encode'>,
  key: Key,
  value: In,
): Promise<Value> {
  try {
    return await codec.encode(value);
  } catch (error) {
    throw invalidValue(`for key "${typeof key === 'string' ? key : decodeUtf8(key)}"`, error);
  }
}

/** Rejects with code `invalid-value` if the codec throws. */
export async function decodeEntry<Out>(
  codec: Pick<Codec<Out>, 'decode'>,
  entry: Entry,
): Promise<Out> {
  try {
    return await codec.decode(entry.value);
  } catch (error) {
    throw invalidValue(`in key "${entry.key}" at revision ${entry.revision}`, error);
  }
}

/** Like `decodeEntry`, but passes the error to `onInvalid` and returns null. */
export async function decodeOrReport<Out>(
  codec: Pick<Codec<Out>, 'decode'>,
  entry: Entry,
  onInvalid: (error: ClientError, entry: Entry) => void,
): Promise<{ readonly value: Out } | null> {
  try {
    return { value: await decodeEntry(codec, entry) };
  } catch (error) {
    onInvalid(error as ClientError, entry);
    return null;
  }
}

/** Returns the default for `onInvalid`. */
export function logInvalidValue(logger: Logger): (error: ClientError) => void {
  return ({ message }) => logger.warn(`${message}; ignoring this value`);
}

function invalidValue(location: string, cause: unknown): ClientError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new ClientError('invalid-value', `invalid value ${location}: ${reason}`, { cause });
}

// The Standard Schema types are copied here, as their authors recommend, to avoid a dependency.

/**
 * A schema that implements [Standard Schema](https://standardschema.dev) version 1, as Zod, Valibot and
 * ArkType schemas do.
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** The result of validating a value against a `StandardSchema`. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** One validation error of a `StandardSchema`. */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** Formats issues on one line: `port: expected a number; host: required`. */
export function describeIssues(issues: readonly SchemaIssue[]): string {
  return issues
    .map(({ path = [], message }) => {
      const field = path
        .map((part) => String(typeof part === 'object' ? part.key : part))
        .join('.');
      return field === '' ? message : `${field}: ${message}`;
    })
    .join('; ');
}

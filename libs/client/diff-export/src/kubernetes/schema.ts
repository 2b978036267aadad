/**
 * Reads the schema of Kubernetes' built-in types, which tools/kubernetes-schema generates.
 *
 * The schema is text. A line such as `[apps/v1]` starts a package, and every other line is a message:
 * its name, followed by its fields as `NUMBER:NAME:TYPE`.
 *
 * - NAME is the JSON name, or empty for a struct that JSON inlines. The suffix `?` omits a zero value,
 *   and the suffix `!` shows an absent field as null.
 * - TYPE has the prefix `[` for a list and `{` for a map with string keys. It is a scalar (lowercase),
 *   a message of the same package, or `PACKAGE/MESSAGE`.
 */
import { SCHEMA } from './generated/schema.js';

export interface FieldType {
  /** Empty if the fields of this message belong to its parent. */
  readonly name: string;
  /** A scalar, or the full name of a message. */
  readonly type: string;
  readonly shape: 'single' | 'list' | 'map';
  readonly omitsZero: boolean;
  readonly isNullIfAbsent: boolean;
}

/** By field number. */
export type MessageType = ReadonlyMap<number, FieldType>;

const FIELD = /^(\d+):([^?!:]*)([?!]?):([[{]?)(.+)$/;
const MESSAGES = parseSchema(SCHEMA);

/** The name of a kind is `API_VERSION/KIND`. */
export function messageType(name: string): MessageType | undefined {
  return MESSAGES.get(name);
}

/** Parses fields in the notation of the schema. */
export function parseFields(fields: readonly string[], packageName = ''): MessageType {
  return new Map(
    fields.map((field) => {
      const [, number, name = '', presence, prefix, type = ''] = FIELD.exec(field) ?? [];
      const parsed: FieldType = {
        name,
        type: /^[A-Z]/.test(type) ? `${packageName}/${type}` : type,
        shape: prefix === '[' ? 'list' : prefix === '{' ? 'map' : 'single',
        omitsZero: presence === '?',
        isNullIfAbsent: presence === '!',
      };
      return [Number(number), parsed];
    }),
  );
}

function parseSchema(text: string): ReadonlyMap<string, MessageType> {
  const messages = new Map<string, MessageType>();
  let packageName = '';
  for (const line of text.trim().split('\n')) {
    const [name = '', ...fields] = line.split(' ');
    if (name.startsWith('[')) packageName = name.slice(1, -1);
    else messages.set(`${packageName}/${name}`, parseFields(fields, packageName));
  }
  return messages;
}

/**
 * Combines the protobuf definitions and the Go structs of one Kubernetes release. The former define the
 * stored encoding, and only the latter define the JSON names, inlining and omitted values.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { readText } from '../workspace/files.js';
import { type GoField, type GoPackage, readGoPackage } from './go-types.js';

/** In the notation of the schema, by field number. */
type Fields = ReadonlyMap<number, string>;
/** By package and message name. */
export type Schema = Map<string, Map<string, Fields>>;

export interface ModuleDirectories {
  readonly api: string;
  readonly apimachinery: string;
}

interface ApiPackage extends GoPackage {
  /** The name in the schema: an API version, or `meta`. */
  readonly name: string;
  readonly protoName: string;
  /** The bodies of the messages, by name. */
  readonly messages: ReadonlyMap<string, string>;
}

const MACHINERY = '.k8s.io.apimachinery.pkg';
/** The types that the decoder implements. */
const SCALARS: Readonly<Record<string, string>> = {
  string: 'string',
  bytes: 'bytes',
  bool: 'bool',
  int32: 'int',
  int64: 'int',
  [`${MACHINERY}.apis.meta.v1.Time`]: 'time',
  [`${MACHINERY}.apis.meta.v1.MicroTime`]: 'microtime',
  [`${MACHINERY}.apis.meta.v1.FieldsV1`]: 'json',
  [`${MACHINERY}.runtime.RawExtension`]: 'json',
  [`${MACHINERY}.api.resource.Quantity`]: 'quantity',
  [`${MACHINERY}.util.intstr.IntOrString`]: 'intorstring',
};
const PRIMITIVES = new Set(['string', 'bytes', 'bool', 'int']);
const MESSAGE = /^message (\w+) \{\n([^]*?)^\}/gm;
const FIELD = /^ +(?:(optional|repeated) (\S+)|map<string, (\S+)>) \w+ = (\d+);/gm;
/** Protobuf wraps a Go `[]string` in this message if it is the value of a map. */
const STRING_LIST = /^ +repeated string items = 1;/m;

/** Adds every kind and the messages that it uses. */
export function addRelease(schema: Schema, { api, apimachinery }: ModuleDirectories): void {
  const directories = fs
    .readdirSync(api, { recursive: true, encoding: 'utf8' })
    .filter((file) => path.basename(file) === 'generated.proto')
    .map((file) => path.join(api, path.dirname(file)));
  const packages = [path.join(apimachinery, 'pkg/apis/meta/v1'), ...directories].map(readPackage);
  const visited = new Set<string>();

  const resolve = (from: ApiPackage, protoType: string): string => {
    const fullName = /^[A-Z]/.test(protoType) ? `${from.protoName}.${protoType}` : protoType;
    const scalar = SCALARS[fullName];
    if (scalar !== undefined) return scalar;
    const name = fullName.slice(fullName.lastIndexOf('.') + 1);
    const owner = packages.find(({ protoName }) => `${protoName}.${name}` === fullName);
    const body = owner?.messages.get(name);
    if (owner === undefined || body === undefined || owner.customJson.has(name)) {
      throw new Error(`the decoder does not support the type ${fullName}`);
    }
    if (!owner.structs.has(name) && STRING_LIST.test(body)) return 'strings';
    if (!visited.has(fullName)) {
      visited.add(fullName);
      addMessage(owner, name, body);
    }
    return owner === from ? name : `${owner.name}/${name}`;
  };

  const addMessage = (owner: ApiPackage, name: string, body: string): void => {
    const fields = new Map<number, string>();
    // A few alpha types are declared as `type X v1.X`.
    const stable = packages.find((other) => other.name === `${owner.group}/v1`);
    const struct = owner.structs.get(name) ?? stable?.structs.get(name);
    for (const [, label, protoType, mapType, digits] of body.matchAll(FIELD)) {
      const number = Number(digits);
      const field = struct?.fields.get(number);
      if (field === undefined) throw new Error(`${owner.name}/${name}: no Go field ${number}`);
      const prefix = label === 'repeated' ? '[' : label === undefined ? '{' : '';
      const type = prefix + resolve(owner, protoType ?? mapType ?? '');
      fields.set(number, `${number}:${field.jsonName}${presenceSuffix(field, type)}:${type}`);
    }
    const messages = schema.get(owner.name) ?? new Map<string, Fields>();
    schema.set(owner.name, messages.set(name, mergeFields(messages.get(name) ?? fields, fields)));
  };

  for (const owner of packages) {
    for (const name of owner.messages.keys()) {
      if (owner.structs.get(name)?.isKind) resolve(owner, name);
    }
  }
}

/** Protobuf stores every field that is not nil in Go, including the zero values that JSON omits. */
function presenceSuffix(field: GoField, type: string): string {
  const { jsonName, isPointer, omitsEmpty, omitsZero } = field;
  if (omitsEmpty || omitsZero) return !isPointer && (omitsZero || PRIMITIVES.has(type)) ? '?' : '';
  const mayBeNil = isPointer || /^[[{]|^bytes$/.test(type);
  return mayBeNil && jsonName !== '' ? '!' : '';
}

function readPackage(directory: string): ApiPackage {
  const go = readGoPackage(directory);
  const proto = readText(directory, 'generated.proto');
  const apiVersion = [go.group, path.basename(directory)].filter(Boolean).join('/');
  const messages = [...proto.matchAll(MESSAGE)].map(
    ([, name = '', body = '']) => [name, body] as const,
  );
  return {
    ...go,
    name: go.group === 'meta.k8s.io' ? 'meta' : apiVersion,
    protoName: `.${/^package (.+);/m.exec(proto)?.[1]}`,
    messages: new Map(messages),
  };
}

/** A field that some releases lack is not shown as null, because an object may be from any release. */
function mergeFields(older: Fields, newer: Fields): Fields {
  return new Map(
    [...older, ...newer].map(([number, field]) => {
      const isNullInAll = [older, newer].every((fields) => fields.get(number)?.includes('!'));
      return [number, isNullInAll ? field : field.replace('!', '')];
    }),
  );
}

/** Reads the .proto files of the wire package, and rejects what the generator does not support. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import * as protobuf from 'protobufjs';

const SCALARS = ['bytes', 'string', 'bool', 'int64', 'uint64', 'int32', 'uint32'] as const;

/** Messages on hot paths get straight-line codecs, which are eight times as large as table codecs. */
const FAST_SERVICES = ['KV', 'Watch', 'Lease', 'Changes', 'V2', 'Import'];
const FAST_MESSAGES =
  `RequestHeader Lease LeaseExpire LeaseCheckpointRequest SnapshotResponse SessionAnswer
  SessionRow V2NodeRow V2EventRow V2HeadRow WalRecord WalEntry`.split(/\s+/);
/** This message is fast too, but most of the requests that it can contain are rare. */
const FAST_ENVELOPE = 'InternalRaftRequest';

export interface NamedType {
  /** The name in TypeScript. */
  readonly name: string;
  readonly fullName: string;
  /** The name of the .proto file and of the generated file, without the extension. */
  readonly file: string;
}

export interface Enum extends NamedType {
  readonly values: Readonly<Record<string, number>>;
}

export interface Message extends NamedType {
  /** In ascending order of field numbers. */
  fields: Field[];
  isFast: boolean;
}

export interface Field {
  readonly name: string;
  readonly property: string;
  readonly number: number;
  readonly kind: (typeof SCALARS)[number] | 'enum' | 'message';
  readonly message: Message | undefined;
  readonly enum: Enum | undefined;
  /** The property of the enclosing oneof. */
  readonly oneof: string | null;
  readonly isRepeated: boolean;
  readonly isOptional: boolean;
  /** A 64-bit integer that is represented as a number (`jstype = JS_NUMBER`). */
  readonly isNumber: boolean;
}

export interface Method {
  readonly name: string;
  readonly request: Message;
  readonly response: Message;
  readonly clientStreaming: boolean;
  readonly serverStreaming: boolean;
  readonly httpPaths: readonly string[];
}

export interface Service extends NamedType {
  readonly methods: readonly Method[];
}

export interface Model {
  readonly enums: readonly Enum[];
  readonly messages: readonly Message[];
  readonly services: readonly Service[];
}

/** `range_end` -> `rangeEnd`, `ID` -> `ID`, `RemainingTTL` -> `remainingTTL`, `peerURLs` stays. */
export function propertyName(name: string): string {
  const joined = name.replace(/_([A-Za-z])/g, (_, letter: string) => letter.toUpperCase());
  return /^[A-Z0-9]+$/.test(joined) ? joined : joined.charAt(0).toLowerCase() + joined.slice(1);
}

/** Returns the requests and responses of the methods. */
export function messagesOf(methods: readonly Method[]): Message[] {
  return methods.flatMap(({ request, response }) => [request, response]);
}

/** Returns the messages and all messages nested in them, each once and outer messages first. */
export function withNested(messages: readonly Message[], found = new Set<Message>()): Message[] {
  for (const message of messages) {
    if (found.has(message)) continue;
    withNested(
      message.fields.flatMap((field) => field.message ?? []),
      found.add(message),
    );
  }
  return [...found];
}

export function readModel(folder: string): Model {
  const nodes = parseFiles(folder);
  const enums = new Map<unknown, Enum>();
  const messages = new Map<unknown, Message>();
  for (const node of nodes) {
    if (node instanceof protobuf.Enum) enums.set(node, { ...named(node), values: node.values });
    if (node instanceof protobuf.Type) {
      messages.set(node, { ...named(node), fields: [], isFast: node.name === FAST_ENVELOPE });
    }
  }
  for (const [node, message] of messages) {
    message.fields = (node as protobuf.Type).fieldsArray
      .map((field) =>
        toField(field, messages.get(field.resolvedType), enums.get(field.resolvedType)),
      )
      .sort((a, b) => a.number - b.number);
  }
  const toMethod = (method: protobuf.Method): Method => ({
    name: method.name,
    request: messages.get(method.resolvedRequestType) as Message,
    response: messages.get(method.resolvedResponseType) as Message,
    clientStreaming: method.requestStream ?? false,
    serverStreaming: method.responseStream ?? false,
    httpPaths: ((method.parsedOptions ?? []) as Record<string, string>[]).flatMap(
      (option) => option['(conclave.http_path)'] ?? [],
    ),
  });
  const services = nodes
    .filter((node) => node instanceof protobuf.Service)
    .map((node) => ({ ...named(node), methods: node.methodsArray.map(toMethod) }));
  const fastRoots = [
    ...services.flatMap((s) => (FAST_SERVICES.includes(s.name) ? messagesOf(s.methods) : [])),
    ...[...messages.values()].filter(({ name }) => FAST_MESSAGES.includes(name)),
  ];
  for (const message of withNested(fastRoots)) message.isFast = true;
  return { enums: [...enums.values()], messages: [...messages.values()], services };
}

/** Returns the definitions of all files, in the order of the files' names. */
function parseFiles(folder: string): protobuf.ReflectionObject[] {
  const root = new protobuf.Root();
  const nodes = new Set<protobuf.ReflectionObject>();
  const visit = (node: protobuf.ReflectionObject, file: string): void => {
    if (!nodes.has(node)) node.filename = file;
    nodes.add(node);
    if (node instanceof protobuf.Namespace)
      for (const child of node.nestedArray) visit(child, file);
  };
  for (const name of fs.readdirSync(folder).sort()) {
    // This file only declares the `http_path` option.
    if (name === 'options.proto') continue;
    protobuf.parse(fs.readFileSync(path.join(folder, name), 'utf8'), root, { keepCase: true });
    visit(root, path.basename(name, '.proto'));
  }
  root.resolveAll();
  return [...nodes];
}

/** A nested enum keeps its own name, unless that name is too generic. */
function named({ name, fullName, filename, parent }: protobuf.ReflectionObject): NamedType {
  const prefix = name === 'Type' ? (parent?.name ?? '') : '';
  return { name: prefix + name, fullName: fullName.slice(1), file: filename ?? '' };
}

function toField(field: protobuf.Field, message?: Message, enumType?: Enum): Field {
  const kind = message ? 'message' : enumType ? 'enum' : SCALARS.find((s) => s === field.type);
  const isOptional = field.options?.['proto3_optional'] === true;
  const isNumber = field.options?.['jstype'] === 'JS_NUMBER';
  const oneof = field.partOf && !isOptional ? propertyName(field.partOf.name) : null;
  const isSupported =
    kind === 'bool' ? !field.repeated && oneof === null : !isOptional && !field.map;
  if (kind === undefined || !isSupported || (isNumber && !kind.endsWith('64'))) {
    throw new Error(`${field.fullName}: the generator does not support this kind of field`);
  }
  return {
    name: field.name,
    property: propertyName(field.name),
    number: field.id,
    kind,
    message,
    enum: enumType,
    oneof,
    isRepeated: field.repeated,
    isOptional,
    isNumber,
  };
}

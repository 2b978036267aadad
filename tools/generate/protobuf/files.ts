/** Emits `libs/core/protocol/wire/src/generated` from the .proto files. */
import * as path from 'node:path';
import { emitFastCodec, emitType, indent } from './fast-codec.js';
import {
  type Enum,
  type Field,
  type Message,
  type Method,
  type Model,
  type NamedType,
  type Service,
  messagesOf,
  propertyName,
  readModel,
  withNested,
} from './model.js';

const WIRE = 'libs/core/protocol/wire';
const HEAD = `// Generated from ${WIRE}/proto by \`npm run generate\`. Do not edit.`;

/** The names that generated code may use, by module. */
const RUNTIME: Readonly<Record<string, RegExp>> = {
  '@conclave/base': /\bEMPTY_BYTES\b/g,
  '../protobuf/allocate.js': /\ballocate\b/g,
  '../protobuf/codec.js': /\b(Codec|MethodDescriptor)(?=[<[>])|\bdescribeMethod\b/g,
  '../protobuf/compact.js': /\b(compact|tableCodec)(?=\()/g,
  '../protobuf/reader.js': /\b(FieldNames|Reader)\b/g,
  '../protobuf/shape.js': /\b(Enum|Message)Shape\b/g,
  '../protobuf/writer.js':
    /\b(Sizes|checkEnd|(size|write)(Packed)?(Bytes|String|Int32|Uint32|Number|Bigint))\b/g,
};
const TYPE_ONLY = /^(Codec|MethodDescriptor|FieldNames|\w+Shape)$/;

/** The letters of `compact.ts`. Numbers that are 64 bits wide use `n` and `N` in place of `l` and `L`. */
const KIND_LETTERS = {
  bytes: 'b',
  string: 's',
  bool: 'o',
  int32: 'i',
  enum: 'i',
  uint32: 'u',
  message: 'm',
  int64: 'l',
  uint64: 'L',
};

type Import = readonly [module: string, name: string];

/** Returns a file's text, with imports of `imports` and of the runtime names that `body` uses. */
function fileText(body: readonly string[], imports: readonly Import[]): string {
  const text = body.join('\n').trim();
  const runtime = Object.entries(RUNTIME).flatMap(([module, pattern]) =>
    (text.match(pattern) ?? []).map((n): Import => [module, TYPE_ONLY.test(n) ? `type ${n}` : n]),
  );
  const byModule = new Map<string, Set<string>>();
  for (const [module, name] of [...runtime, ...imports]) {
    byModule.set(module, (byModule.get(module) ?? new Set<string>()).add(name));
  }
  const lines = [...byModule].map(
    ([module, names]) => `import {\n  ${[...names].sort().join(',\n  ')},\n} from '${module}';`,
  );
  return [HEAD, ...lines, '', text, ''].join('\n');
}

const importOf = ({ file, name }: NamedType): Import => [`./${file}.js`, name];

function emitEnum({ name, fullName, values }: Enum): string[] {
  return [
    '',
    `/** \`${fullName}\`. Unknown values are kept, hence any number. */`,
    `export const ${name} = {`,
    ...Object.entries(values).map(([key, value]) => `  ${key}: ${value},`),
    '} as const;',
    `export type ${name} = number;`,
  ];
}

/** Returns the arguments of `compact`: the schema and the codecs of nested messages. */
function tableArguments({ fields }: Message): string {
  const schema = fields.map(
    ({ property, oneof, kind, isNumber, isRepeated, isOptional, number }) => {
      const letter = isNumber ? (kind === 'int64' ? 'n' : 'N') : KIND_LETTERS[kind];
      const marks = (isRepeated ? '*' : '') + (isOptional ? '?' : '');
      return `${property}${oneof === null ? '' : `@${oneof}`}:${letter}${marks}${number}`;
    },
  );
  const refs = fields.flatMap(({ message }) => message?.name ?? []);
  return `'${schema.join(' ')}'${refs.length === 0 ? '' : `, () => [${refs.join(', ')}]`}`;
}

function messageFile(file: string, enums: Enum[], messages: Message[]): string {
  const imports = messages.flatMap(({ fields, isFast }) =>
    fields.flatMap(({ message, enum: enumType }): Import[] => {
      const ref = message ?? enumType;
      if (ref === undefined || ref.file === file) return [];
      const verbs = isFast && message?.isFast ? ['', 'new', 'merge', 'size', 'write'] : [''];
      return verbs.map((verb) => [`./${ref.file}.js`, verb + ref.name]);
    }),
  );
  const body = messages.flatMap((message) => {
    const { name, fullName } = message;
    const table = `/* @__PURE__ */ tableCodec('${fullName}', ${tableArguments(message)})`;
    const codec = message.isFast
      ? emitFastCodec(message)
      : [`export const ${name}: Codec<${name}> = ${table};`];
    return ['', ...emitType(message), ...codec];
  });
  return fileText([...enums.flatMap(emitEnum), ...body], imports);
}

/** Browser bundles use this version of a file, which has only table codecs and no type names. */
function compactFile(file: string, enums: Enum[], messages: Message[]): string {
  const imports = messages
    .flatMap(({ fields }) => fields.flatMap(({ message }) => message ?? []))
    .filter((ref) => ref.file !== file)
    .map((ref): Import => [`./compact-${ref.file}.js`, ref.name]);
  const codecs = messages.map(
    (m) => `export const ${m.name}: Codec<object> = /* @__PURE__ */ compact(${tableArguments(m)});`,
  );
  return fileText([...enums.flatMap(emitEnum), '', ...codecs], imports);
}

const serviceName = ({ name }: Service): string => `${name === 'KV' ? 'Kv' : name}Service`;

function emitMethod({ fullName }: Service, method: Method): string {
  const { name, request, response, clientStreaming, serverStreaming } = method;
  const streams = clientStreaming ? ['client', 'both'] : ['none', 'server'];
  const rest = [streams[Number(serverStreaming)], ...method.httpPaths].map((text) => `'${text}'`);
  const args = [`'/${fullName}/${name}'`, request.name, response.name, ...rest].join(', ');
  return `  ${propertyName(name)}: /* @__PURE__ */ describeMethod(${args}),`;
}

function servicesFile(services: readonly Service[]): string {
  const body = services.flatMap((service) => [
    '',
    `/** Methods of \`${service.fullName}\`. */`,
    `export const ${serviceName(service)} = {`,
    ...service.methods.map((method) => emitMethod(service, method)),
    '} as const;',
  ]);
  return fileText(body, messagesOf(services.flatMap(({ methods }) => methods)).map(importOf));
}

/** This is a separate file, so that a client that calls few methods does not bundle every codec. */
function methodTableFile(services: readonly Service[]): string {
  const names = services.map(serviceName);
  const body = `/** Every method of every service, with untyped codecs; a service has typed ones. */
export const METHODS: readonly MethodDescriptor[] = [
${names.map((name) => `  ...(Object.values(${name}) as unknown as MethodDescriptor[]),`).join('\n')}
];

/** gRPC path to method. */
export const METHODS_BY_PATH: ReadonlyMap<string, MethodDescriptor> = new Map(
  METHODS.map((method) => [method.path, method]),
);

/** HTTP path of the JSON gateway to method. */
export const METHODS_BY_HTTP_PATH: ReadonlyMap<string, MethodDescriptor> = new Map(
  METHODS.flatMap((method) => method.httpPaths.map((path) => [path, method] as const)),
);`;
  return fileText(
    [body],
    names.map((name) => ['./services.js', name]),
  );
}

function fieldShape(field: Field): string {
  // This is protoc's `json_name`. Unlike a property, it keeps a leading capital.
  const jsonName = field.name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase());
  return (
    `{ name: '${field.name}', jsonName: '${jsonName}', property: '${field.property}', ` +
    `kind: '${field.kind}', type: '${(field.message ?? field.enum)?.fullName ?? ''}', ` +
    `isRepeated: ${field.isRepeated}, isNumber: ${field.isNumber}, ` +
    `oneof: ${field.oneof === null ? 'null' : `'${field.oneof}'`} },`
  );
}

/** Describes the messages of the JSON gateway. */
function shapesFile(services: readonly Service[]): string {
  const methods = services.flatMap((s) => s.methods).filter((m) => m.httpPaths.length > 0);
  const messages = withNested(messagesOf(methods));
  const enums = [...new Set(messages.flatMap(({ fields }) => fields.flatMap((f) => f.enum ?? [])))];
  const shapes = messages.flatMap(({ name, fullName, fields }) => [
    '{',
    `  typeName: '${fullName}',`,
    `  create: () => ${name}.create(),`,
    ...indent(['fields: [', ...indent(fields.map(fieldShape)), '],']),
    '},',
  ]);
  const body = [
    '/** Messages of the JSON gateway. */',
    'export const MESSAGE_SHAPES: readonly MessageShape[] = [',
    ...indent(shapes),
    '];\n\n/** Enums of their fields. */',
    'export const ENUM_SHAPES: readonly EnumShape[] = [',
    ...enums.map(({ name, fullName }) => `  { typeName: '${fullName}', values: ${name} },`),
    '];',
  ];
  return fileText(body, [...messages, ...enums].map(importOf));
}

function emitFiles({ enums, messages, services }: Model): Map<string, string> {
  const files = new Map([
    ['services', servicesFile(services)],
    ['method-table', methodTableFile(services)],
    ['shapes', shapesFile(services)],
  ]);
  const index = [HEAD, ...[...files.keys()].map((name) => `export * from './${name}.js';`)];
  const clientMessages = withNested(messagesOf(services.flatMap(({ methods }) => methods)));
  for (const file of new Set(messages.map((message) => message.file))) {
    const ownEnums = enums.filter((one) => one.file === file);
    const ownMessages = messages.filter((one) => one.file === file);
    files.set(file, messageFile(file, ownEnums, ownMessages));
    if (clientMessages.some((one) => one.file === file)) {
      files.set(`compact-${file}`, compactFile(file, ownEnums, ownMessages));
    }
    const names = [...ownEnums, ...ownMessages].map(({ name, fullName }) =>
      fullName === 'membershippb.Member' ? 'Member as MembershipMember' : name,
    );
    index.push(`export {\n  ${names.join(',\n  ')},\n} from './${file}.js';`);
  }
  return files.set('index', `${index.join('\n')}\n`);
}

export function protobufFiles(root: string): [file: string, text: string][] {
  const files = emitFiles(readModel(path.join(root, WIRE, 'proto')));
  return [...files].map(([name, text]) => [`${WIRE}/src/generated/${name}.ts`, text]);
}

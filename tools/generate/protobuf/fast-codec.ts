/** Emits the type of a message, and the straight-line codec of a message on a hot path. */
import type { Field, Message } from './model.js';

export function indent(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}

function block(head: string, body: readonly string[]): string[] {
  return [`${head} {`, ...indent(body), '}'];
}

function elementType({ kind, message, enum: enumType, isNumber }: Field): string {
  const ref = message ?? enumType;
  if (ref !== undefined) return ref.name;
  if (kind === 'bytes') return 'Uint8Array';
  if (kind === 'string') return 'string';
  if (kind === 'bool') return 'boolean';
  return kind.endsWith('64') && !isNumber ? 'bigint' : 'number';
}

function isNullable(field: Field): boolean {
  return field.kind === 'message' || field.isOptional;
}

function defaultValue(field: Field): string {
  if (field.isRepeated) return '[]';
  if (isNullable(field)) return 'null';
  if (field.kind === 'bytes') return 'EMPTY_BYTES';
  if (field.kind === 'string') return "''";
  if (field.kind === 'bool') return 'false';
  return elementType(field) === 'bigint' ? '0n' : '0';
}

function isPresent(field: Field, value: string): string {
  if (field.isRepeated || field.kind === 'bytes') return `${value}.length !== 0`;
  return defaultValue(field) === 'false' ? value : `${value} !== ${defaultValue(field)}`;
}

/** Returns the suffix of the `size*` and `write*` functions for a scalar. */
function writerKind({ kind, isNumber }: Field): string {
  if (kind.endsWith('64')) return isNumber ? 'Number' : 'Bigint';
  return kind === 'enum' ? 'Int32' : kind.charAt(0).toUpperCase() + kind.slice(1);
}

function hasLength({ kind }: Field): boolean {
  return kind === 'bytes' || kind === 'string' || kind === 'message';
}

function isPacked(field: Field): boolean {
  return field.isRepeated && !hasLength(field);
}

/** A flat codec needs no list of the sizes of nested messages. */
function isFlat({ isFast, fields }: Message): boolean {
  return !isFast || fields.every(({ kind }) => kind !== 'message');
}

/** Returns the function that performs an operation on a nested message. */
function operation({ name, isFast }: Message, verb: 'new' | 'size' | 'write' | 'merge'): string {
  const method = { new: 'create', size: 'sizeOf', write: 'write', merge: 'merge' }[verb];
  return isFast ? verb + name : `${name}.${method}`;
}

function tagBytes(field: Field): number[] {
  const varint = (n: number): number[] =>
    n < 0x80 ? [n] : [(n & 0x7f) | 0x80, ...varint(n >>> 7)];
  return varint(field.number * 8 + (hasLength(field) || field.isRepeated ? 2 : 0));
}

/** Returns the lines that add a value's size to `n`. */
function sizeValue(field: Field, value: string): string[] {
  const { message } = field;
  const tag = tagBytes(field).length;
  const add = `n += ${tag} + sizeUint32(size) + size;`;
  if (field.kind === 'bool') return [`n += ${tag + 1};`];
  if (isPacked(field)) return [`const size = sizePacked${writerKind(field)}(${value});`, add];
  if (message === undefined) return [`n += ${tag} + size${writerKind(field)}(${value});`];
  const size = operation(message, 'size');
  if (isFlat(message)) return [`const size = ${size}(${value});`, 'sizes.add(size);', add];
  const measure = `const size = ${size}(${value}, sizes);`;
  return ['const slot = sizes.reserve();', measure, 'sizes.fill(slot, size);', add];
}

function writeValue(field: Field, value: string): string[] {
  const { message } = field;
  const tag = tagBytes(field).map((byte) => `out[at++] = ${byte};`);
  if (field.isOptional) return [...tag, `out[at++] = ${value} ? 1 : 0;`];
  if (field.kind === 'bool') return [...tag, 'out[at++] = 1;'];
  if (message === undefined) {
    const packed = isPacked(field) ? 'Packed' : '';
    return [...tag, `at = write${packed}${writerKind(field)}(${value}, out, at);`];
  }
  return [
    ...tag,
    'at = writeUint32(sizes.next(), out, at);',
    `at = ${operation(message, 'write')}(${value}, out, at${isFlat(message) ? '' : ', sizes'});`,
  ];
}

/** Emits each property of a message in wire order. A oneof is one property with several fields. */
function eachProperty(
  { fields }: Message,
  emitField: (field: Field) => string[],
  emitOneof: (property: string, cases: Field[]) => string[],
): string[] {
  return fields.flatMap((field) => {
    if (field.oneof === null) return emitField(field);
    const cases = fields.filter(({ oneof }) => oneof === field.oneof);
    return cases[0] === field ? emitOneof(field.oneof, cases) : [];
  });
}

/** Emits code that runs `emitValue`'s lines for each value that is present. */
function eachValue(message: Message, emitValue: typeof sizeValue): string[] {
  const emitField = (field: Field): string[] => {
    const { property } = field;
    const value = `m.${property}`;
    if (!field.isRepeated || isPacked(field)) {
      return block(`if (${isPresent(field, value)})`, emitValue(field, value));
    }
    const loop = `for (let i = 0, ${property} = ${value}; i < ${property}.length; i++)`;
    return block(loop, emitValue(field, `${property}[i] as ${elementType(field)}`));
  };
  return eachProperty(message, emitField, (oneof, fields) => {
    const cases = fields.flatMap((f) =>
      block(`case '${f.property}':`, [...emitValue(f, `${oneof}.${f.property}`), 'break;']),
    );
    const dispatch = block(`switch (${oneof}.$case)`, cases);
    return [`const ${oneof} = m.${oneof};`, ...block(`if (${oneof} !== null)`, dispatch)];
  });
}

export function emitType(message: Message): string[] {
  const members = eachProperty(
    message,
    (f) => [
      `${f.property}: ${elementType(f)}${f.isRepeated ? '[]' : isNullable(f) ? ' | null' : ''};`,
    ],
    (oneof, cases) => [
      `${oneof}:`,
      ...cases.map((f) => `  | { $case: '${f.property}'; ${f.property}: ${elementType(f)} }`),
      '  | null;',
    ],
  );
  const comment = `/** \`${message.fullName}\` */`;
  if (members.length === 0) return [comment, `export type ${message.name} = object;`];
  return [comment, ...block(`export interface ${message.name}`, members)];
}

function readValue(field: Field): string[] {
  const { kind, message, property, oneof } = field;
  const store = (value: string): string => {
    if (field.isRepeated) return `m.${property}.push(${value});`;
    if (oneof === null) return `m.${property} = ${value};`;
    return `m.${oneof} = { $case: '${property}', ${property}: ${value} };`;
  };
  if (message === undefined) {
    const reader = kind === 'bytes' ? 'view' : kind === 'enum' ? 'int32' : kind;
    return [store(`r.${reader}${field.isNumber ? 'Number' : ''}()`)];
  }
  const create = `${operation(message, 'new')}()`;
  const read = [
    'const outer = r.enter();',
    `${operation(message, 'merge')}(r, v);`,
    'r.leave(outer);',
  ];
  // A second occurrence of a singular message is merged into the first.
  if (!field.isRepeated && oneof === null)
    return [`const v = (m.${property} ??= ${create});`, ...read];
  return [`const v = ${create};`, ...read, store('v')];
}

function mergeLoop({ name, fields }: Message): string[] {
  const cases = fields.flatMap((field) => {
    const read = readValue(field);
    const tag = field.number * 8;
    const single = block(`case ${tag + (hasLength(field) ? 2 : 0)}:`, [...read, 'break;']);
    if (!isPacked(field)) return single;
    const loop = `while (r.pos < r.end) ${read[0]}`;
    const packed = ['const outer = r.enter();', loop, 'r.leave(outer);', 'break;'];
    return [...single, ...block(`case ${tag + 2}:`, packed)];
  });
  cases.push('default:', `  r.other(tag, '${name}', ${name}Fields);`);
  return block('while (r.pos < r.end)', ['const tag = r.tag();', ...block('switch (tag)', cases)]);
}

/** Each codec has its own methods, so that V8 can inline the functions that they call. */
function codecObject(message: Message): string {
  const { name } = message;
  const sizes = isFlat(message) ? '' : ', sizes';
  const newSizes = sizes && 'const sizes = new Sizes();\n    ';
  return `export const ${name}: Codec<${name}> = {
  typeName: '${message.fullName}',
  create(fields) {
    const m = new${name}();
    return fields === undefined ? m : Object.assign(m, fields);
  },
  sizeOf(m) {
    return size${name}(m${sizes && ', new Sizes()'});
  },
  write(m, out, at) {
    ${sizes && `${newSizes}size${name}(m, sizes);\n    `}return write${name}(m, out, at${sizes});
  },
  encode(m) {
    ${newSizes}const size = size${name}(m${sizes});
    if (size === 0) return EMPTY_BYTES;
    const out = allocate(size);
    checkEnd(write${name}(m, out, 0${sizes}), size);
    return out;
  },
  merge: merge${name},
  decode(bytes, lo = 0, hi = bytes.length) {
    const r = new Reader(bytes, lo, hi);
    const m = new${name}();
    merge${name}(r, m);
    return m;
  },
};`;
}

export function emitFastCodec(message: Message): string[] {
  const { name, fields } = message;
  const unused = fields.length === 0 ? '_' : '';
  const m = `${unused}m: ${name}`;
  const sizes = isFlat(message) ? '' : ', sizes: Sizes';
  // etcd's decoding errors use the Go names of fields.
  const goNames = fields.map(
    (f) =>
      `[${f.number}, '${f.name.replace(/(?:^|_)([a-z])/g, (_, c: string) => c.toUpperCase())}'],`,
  );
  const defaults = eachProperty(
    message,
    (field) => [`${field.property}: ${defaultValue(field)},`],
    (oneof) => [`${oneof}: null,`],
  );
  const size = [
    `${unused ? 'const' : 'let'} n = 0;`,
    ...eachValue(message, sizeValue),
    'return n;',
  ];
  const write = [...eachValue(message, writeValue), 'return at;'];
  return [
    [`const ${name}Fields: FieldNames = new Map([`, ...indent(goNames), ']);'],
    block(`export function new${name}(): ${name}`, ['return {', ...indent(defaults), '};']),
    block(`export function size${name}(${m}${sizes}): number`, size),
    block(
      `export function write${name}(${m}, ${unused}out: Uint8Array, at: number${sizes}): number`,
      write,
    ),
    block(`export function merge${name}(r: Reader, ${m}): void`, mergeLoop(message)),
    [codecObject(message)],
  ].flatMap((lines) => ['', ...lines]);
}

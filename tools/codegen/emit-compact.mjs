// Emits a second version of each message file, whose codecs interpret a one-line schema (see
// `compact.ts` in the wire package). Browser bundles use these versions because they are much
// smaller.

const KINDS = {
  bytes: 'b',
  string: 's',
  bool: 'o',
  int32: 'i',
  enum: 'i',
  uint32: 'u',
  message: 'm',
};

function kindOf({ kind, jsNumber }) {
  if (kind === 'int64') return jsNumber ? 'n' : 'l';
  if (kind === 'uint64') return jsNumber ? 'N' : 'L';
  return KINDS[kind];
}

function fieldText(field, propertyName) {
  const oneof = field.oneof === null ? '' : `@${propertyName(field.oneof)}`;
  const marks = (field.repeated ? '*' : '') + (field.optional ? '?' : '');
  return `${field.property}${oneof}:${kindOf(field)}${marks}${field.number}`;
}

function emitCodec({ tsName, fields }, propertyName) {
  const text = fields.map((field) => fieldText(field, propertyName)).join(' ');
  const refs = fields.filter(({ kind }) => kind === 'message').map(({ ref }) => ref.tsName);
  const more = refs.length === 0 ? '' : `, () => [${refs.join(', ')}]`;
  return `export const ${tsName}: Compact = /* @__PURE__ */ compact('${text}'${more});`;
}

/** Returns the text of one file. `emitEnum` is shared with the regular version. */
export function emitCompact(file, head, emitEnum, propertyName) {
  const foreign = new Map();
  for (const { kind, ref } of file.messages.flatMap(({ fields }) => fields)) {
    if (kind !== 'message' || ref.file === file) continue;
    const names = foreign.get(ref.file.tsFile) ?? new Set();
    foreign.set(ref.file.tsFile, names.add(ref.tsName));
  }
  const lines = [head];
  if (file.messages.length > 0) {
    lines.push("import { type Compact, compact } from '../protobuf/compact.js';");
  }
  for (const [tsFile, names] of foreign) {
    lines.push(`import { ${[...names].sort().join(', ')} } from './compact-${tsFile}.js';`);
  }
  lines.push('', ...file.enums.flatMap(emitEnum));
  lines.push(...file.messages.map((message) => emitCodec(message, propertyName)));
  return `${lines.join('\n').trimEnd()}\n`;
}

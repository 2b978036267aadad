/** Reads the JSON encoding of the structs in a Go package from their field tags. */
import * as fs from 'node:fs';
import { readText } from '../workspace/files.js';

export interface GoField {
  /** Empty for an inlined struct. */
  readonly jsonName: string;
  readonly isPointer: boolean;
  readonly omitsEmpty: boolean;
  readonly omitsZero: boolean;
}

export interface GoStruct {
  /** The struct is a top-level API object. */
  readonly isKind: boolean;
  /** By protobuf field number. */
  readonly fields: ReadonlyMap<number, GoField>;
}

export interface GoPackage {
  /** The API group, or null if the package does not define one. */
  readonly group: string | null;
  readonly structs: ReadonlyMap<string, GoStruct>;
  /** The types whose JSON encoding does not follow from their tags. */
  readonly customJson: ReadonlySet<string>;
}

const STRUCT = /^type (\w+) struct \{(?:\}|\n([^]*?)^\})/gm;
const FIELD = /^\t(?!\/\/)([^`\n]+)`([^`\n]+)`/gm;
const MARSHALER = /^func \(\w+ \*?(\w+)\) MarshalJSON\(/gm;

export function readGoPackage(directory: string): GoPackage {
  const source = fs
    .readdirSync(directory)
    .filter((file) => file.endsWith('.go') && !/_test\.go$|generated/.test(file))
    .map((file) => readText(directory, file))
    .join('\n');
  const structs = [...source.matchAll(STRUCT)].map(
    ([, name = '', body = '']) => [name, parseStruct(body)] as const,
  );
  return {
    group: /^const GroupName = "(.*)"/m.exec(source)?.[1] ?? null,
    structs: new Map(structs),
    customJson: new Set([...source.matchAll(MARSHALER)].map(([, name = '']) => name)),
  };
}

function parseStruct(body: string): GoStruct {
  const fields = new Map<number, GoField>();
  for (const [, declaration = '', tags = ''] of body.matchAll(FIELD)) {
    const number = /protobuf:"\w+,(\d+)/.exec(tags)?.[1];
    const json = /json:"([^"]*)"/.exec(tags)?.[1];
    if (number === undefined || json === undefined) continue;
    const [jsonName = '', ...options] = json.split(',');
    fields.set(Number(number), {
      jsonName,
      isPointer: /(?:^|\s)\*/.test(declaration),
      omitsEmpty: options.includes('omitempty'),
      omitsZero: options.includes('omitzero'),
    });
  }
  const isKind = /^\t\w+\.TypeMeta\b/m.test(body) && /^\t\w+\.ObjectMeta\b/m.test(body);
  return { isKind, fields };
}

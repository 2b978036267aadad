/** Shows and compares stored Kubernetes objects as YAML. This module is loaded on demand. */
import { decodeUtf8, encodeUtf8 } from '@conclave/base';
import { sizeText, valueDiff } from '../value-diff.js';
import { DecodeBudget, type TreeObject, UndecodableError, parseJsonTree } from './object-tree.js';
import { decodeProtobufObject } from './protobuf-decoder.js';
import { type ViewOptions, withHiddenValues } from './secret-values.js';
import { type KubernetesFormat, kubernetesFormat, kubernetesValue } from './stored-value.js';
import { yamlText } from './yaml-text.js';

/** `opaque` is an object whose content cannot be shown, and `other` is any other value. */
type StoredValue = { readonly bytes: Uint8Array; readonly description: string } & (
  | { readonly type: 'object'; readonly object: TreeObject; readonly isHidden: boolean }
  | { readonly type: 'opaque' | 'other' }
);

/** Returns null if the value should be shown as it is. */
export function objectText(bytes: Uint8Array, options: ViewOptions): string | null {
  const value = readValue(bytes, options);
  if (value.type === 'other') return null;
  if (value.type !== 'object') return `# ${value.description}\n`;
  return orReason(
    () => yamlText(visibleObject(value.object, value.isHidden, null)),
    (reason) => `# ${value.description}, ${reason}\n`,
  );
}

/** The values must differ. */
export function objectDiff(
  beforeBytes: Uint8Array | null,
  afterBytes: Uint8Array | null,
  options: ViewOptions,
): readonly string[] {
  const before = beforeBytes && readValue(beforeBytes, options);
  const after = afterBytes && readValue(afterBytes, options);
  const summary = [before, after].flatMap((value) => value?.description ?? []).join(' -> ');
  if (before?.type === 'opaque' || after?.type === 'opaque') return [`(${summary})`];
  const diff = (edit: (object: TreeObject) => TreeObject): readonly string[] => {
    const text = (value: StoredValue | null, previous: StoredValue | null): Uint8Array | null => {
      if (value?.type !== 'object') return value?.bytes ?? null;
      const old = previous?.type === 'object' ? previous.object : null;
      return encodeUtf8(yamlText(edit(visibleObject(value.object, value.isHidden, old))));
    };
    return valueDiff(text(before, null), text(after, before));
  };
  const compare = (): readonly string[] => {
    // Managed fields are often longer than the rest of an object, and change with every update.
    for (const edit of [withoutManagedFields, (object: TreeObject) => object]) {
      const lines = diff(edit);
      if (lines.length > 0) return lines;
    }
    return ['(only the encoding changed)'];
  };
  return orReason(compare, (reason) => [`(${summary}, ${reason})`]);
}

function readValue(bytes: Uint8Array, { showSecrets }: ViewOptions): StoredValue {
  const format = kubernetesFormat(bytes);
  if (format === null) return { type: 'other', bytes, description: sizeText(bytes) };
  const description = `${format.label}, ${sizeText(bytes)}`;
  if (format.encoding === 'encrypted') return { type: 'opaque', bytes, description };
  const isHidden = format.isSecret && !showSecrets;
  return orReason<StoredValue>(
    () => ({ type: 'object', bytes, description, object: decode(bytes, format), isHidden }),
    (reason) => {
      const type = format.encoding === 'json' && !isHidden ? 'other' : 'opaque';
      return { type, bytes, description: `${description}, ${reason}` };
    },
  );
}

function decode(bytes: Uint8Array, { encoding }: KubernetesFormat): TreeObject {
  if (encoding === 'protobuf') return decodeProtobufObject(kubernetesValue(bytes));
  const tree = parseJsonTree(decodeUtf8(bytes), 0, new DecodeBudget());
  if (tree instanceof Map) return tree;
  throw new UndecodableError('malformed or truncated');
}

function visibleObject(
  object: TreeObject,
  isHidden: boolean,
  previous: TreeObject | null,
): TreeObject {
  return isHidden ? withHiddenValues(object, previous) : object;
}

function withoutManagedFields(object: TreeObject): TreeObject {
  const metadata = object.get('metadata');
  if (!(metadata instanceof Map)) return object;
  const fields = [...metadata].filter(([name]) => name !== 'managedFields');
  return new Map(object).set('metadata', new Map(fields));
}

function orReason<T>(action: () => T, fallback: (reason: string) => T): T {
  try {
    return action();
  } catch (error) {
    if (error instanceof UndecodableError) return fallback(error.message);
    throw error;
  }
}

/**
 * Replaces the values in a Secret with placeholders. A placeholder contains no hash, because a weak
 * password could be recovered from one. A diff detects a change by comparing the values beforehand.
 */
import type { Tree, TreeObject } from './object-tree.js';
import { yamlText } from './yaml-text.js';

export interface ViewOptions {
  /** Show the values of Kubernetes Secrets. */
  readonly showSecrets: boolean;
}

/** All other fields are hidden, including unknown ones. */
const PUBLIC_FIELDS = new Set(['apiVersion', 'kind', 'metadata', 'type', 'immutable']);
/** Annotations in which deployment tools store a copy of the object, or OpenShift stores a token. */
const COPY_ANNOTATION = /applied|original|token-secret\.value/;
const COPY_OF_DATA = /\b(?:data|stringData)"?\s*:/;

/** Returns a copy of `secret`. Values that differ from those in `previous` are marked as changed. */
export function withHiddenValues(secret: TreeObject, previous: TreeObject | null): TreeObject {
  const result = hideEntries(secret, previous, (name) => !PUBLIC_FIELDS.has(name));
  for (const name of ['data', 'stringData']) {
    const values = secret.get(name);
    if (values instanceof Map)
      result.set(
        name,
        hideEntries(values, fieldOf(previous, name), () => true),
      );
  }
  const metadata = secret.get('metadata');
  const annotations = fieldOf(metadata, 'annotations');
  if (metadata instanceof Map && annotations instanceof Map) {
    const old = fieldOf(fieldOf(previous, 'metadata'), 'annotations');
    result.set(
      'metadata',
      new Map(metadata).set('annotations', hideEntries(annotations, old, isCopy)),
    );
  }
  return result;
}

function isCopy(name: string, value: Tree): boolean {
  return COPY_ANNOTATION.test(name) || typeof value !== 'string' || COPY_OF_DATA.test(value);
}

function hideEntries(
  object: TreeObject,
  previous: Tree | undefined,
  isSecret: (name: string, value: Tree) => boolean,
): TreeObject {
  return new Map(
    [...object].map(([name, value]) => {
      if (!isSecret(name, value)) return [name, value];
      const old = fieldOf(previous, name);
      const isChanged = old !== undefined && !isEqual(old, value);
      return [name, isChanged ? '(hidden, changed)' : '(hidden)'];
    }),
  );
}

function isEqual(a: Tree, b: Tree): boolean {
  return a === b || yamlText(new Map([['', a]])) === yamlText(new Map([['', b]]));
}

function fieldOf(object: Tree | undefined, name: string): Tree | undefined {
  return object instanceof Map ? object.get(name) : undefined;
}

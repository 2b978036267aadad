/**
 * Shows and compares values, with Kubernetes objects as YAML. The decoder and its schema are loaded
 * for the first such object. These functions reject only if that module cannot be loaded.
 */
import { equalBytes } from '@conclave/base';
import type { ViewOptions } from './kubernetes/secret-values.js';
import { kubernetesFormat } from './kubernetes/stored-value.js';
import { valueDiff } from './value-diff.js';

export type { ViewOptions };

/**
 * Returns a Kubernetes object as YAML, or a YAML comment if it is encrypted or malformed. Returns null
 * for any other value.
 */
export async function readableValue(
  value: Uint8Array,
  options: ViewOptions,
): Promise<string | null> {
  if (kubernetesFormat(value) === null) return null;
  const { objectText } = await import('./kubernetes/object-text.js');
  return objectText(value, options);
}

/** Like `valueDiff`. */
export async function readableDiff(
  before: Uint8Array | null,
  after: Uint8Array | null,
  options: ViewOptions,
): Promise<readonly string[]> {
  if (before !== null && after !== null && equalBytes(before, after)) return [];
  const hasObject = [before, after].some((value) => value && kubernetesFormat(value) !== null);
  if (!hasObject) return valueDiff(before, after);
  const { objectDiff } = await import('./kubernetes/object-text.js');
  return objectDiff(before, after, options);
}

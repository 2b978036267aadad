/** Reads and describes `conclave_memory_usage_ratio`. */
import { escapeText } from '@conclave/base';
import type { MemoryBudgetName, MemoryUsage } from '@conclave/memory';
import type { MetricsText, Sample } from './metrics-text.js';

/** All texts are escaped for display. */
export interface ServerMemory extends MemoryUsage {
  readonly server: string;
}

const KIND_NAMES = new Map([
  ['versions', 'history'],
  ['v2-keys', 'v2 keys'],
  ['users-and-roles', 'users and roles'],
]);

export function memoryUsage(
  server: string,
  metrics: MetricsText | null,
  budget: MemoryBudgetName,
): ServerMemory[] {
  return (metrics?.all('conclave_memory_usage_ratio') ?? [])
    .filter(({ labels }) => labels['budget'] === budget)
    .map((sample) => serverMemory(server, sample));
}

export function serverMemory(server: string, { labels, value }: Sample): ServerMemory {
  const { kind = '', owner = '' } = labels;
  // The text format escapes these two characters, which a key prefix can contain.
  const unquoted = owner.replace(/\\(["\\])/g, '$1');
  return { server, ratio: value, kind: escapeText(kind), owner: escapeText(unquoted) };
}

export function memoryText({ server, ratio, kind }: ServerMemory, purpose: string): string {
  // 100% means that growth is refused.
  const percent = Math.min(Math.round(100 * ratio), ratio < 1 ? 99 : Infinity);
  return `${server} uses ${percent}% of its memory for ${purpose}, mostly for ${KIND_NAMES.get(kind) ?? kind}`;
}

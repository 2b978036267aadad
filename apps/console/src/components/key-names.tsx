/** Lists the first keys that an operation affects, and the number of others. */
import type { VNode } from 'preact';
import { escapeBytes } from '@conclave/base';
import { countText } from '../format/units.js';

interface KeyNamesProps {
  readonly of: readonly Uint8Array[];
  /** The total, including the listed keys. */
  readonly count: number;
}

export function KeyNames({ of: keys, count }: KeyNamesProps): VNode {
  const more = count - keys.length;
  return (
    <ul class="names" tabIndex={0} aria-label="Affected keys">
      {keys.map((key) => (
        <li key={escapeBytes(key)}>{escapeBytes(key)}</li>
      ))}
      {more > 0 && <li class="muted">and {countText(more)} more</li>}
    </ul>
  );
}

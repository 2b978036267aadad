/** Shows quota usage and the largest prefixes. */
import type { VNode } from 'preact';
import { type ClusterFacts, memberDisplayName, highestQuotaUsage } from '@conclave/diagnostics';
import type { QueryState } from '../query.js';
import { QueryView } from '../components/query-view.js';
import { Card } from '../components/layout.js';
import { PrefixLink } from '../components/prefix-link.js';
import { formatBytes, countOf } from '../format/units.js';
import { type KeyspaceUsage, type PrefixUsage, totalBytes } from './keyspace-usage.js';
import { ReclaimSpaceButton } from './space-dialog.js';

const ROWS = 8;
/** The card offers a compaction if history exceeds this fraction of the usage. */
const HISTORY_FRACTION_MIN = 0.2;

export function QuotaCard({
  facts,
  usage,
}: {
  readonly facts: ClusterFacts;
  readonly usage: QueryState<KeyspaceUsage>;
}): VNode {
  const space = highestQuotaUsage(facts.members);
  return (
    <Card title="Storage usage">
      {space !== null && (
        <p class="used">
          <meter
            min={0}
            max={space.quota}
            low={space.quota * 0.8}
            high={space.quota * 0.95}
            optimum={0}
            value={space.used}
            aria-label="Quota usage"
          />
          <strong>{formatBytes(space.used)}</strong> of {formatBytes(space.quota)} quota (
          {percentText(space.used / space.quota)}) on {memberDisplayName(space.one)}
        </p>
      )}
      <QueryView query={usage}>
        {(value) => (
          <>
            <Prefixes of={value} />
            {value.historyBytes > HISTORY_FRACTION_MIN * usedBytes(value) && (
              <div class="row">
                <p class="muted">Key history uses about {formatBytes(value.historyBytes)}.</p>
                <ReclaimSpaceButton facts={facts} done={usage.refresh} />
              </div>
            )}
          </>
        )}
      </QueryView>
    </Card>
  );
}

function Prefixes({ of }: { readonly of: KeyspaceUsage }): VNode {
  if (of.keys === 0) return <p class="muted">The cluster has no keys.</p>;
  const shown = of.prefixes.slice(0, ROWS);
  const all = usedBytes(of);
  const rest = of.prefixes.slice(ROWS);
  return (
    <>
      <ol class="prefixes">
        {shown.map((one) => (
          <PrefixRow key={one.prefix} one={one} all={all} />
        ))}
      </ol>
      {rest.length > 0 && (
        <p class="muted">
          {countOf(rest.length, 'more prefix', 'more prefixes')}:{' '}
          {formatBytes(rest.reduce((sum, one) => sum + totalBytes(one), 0))}.
        </p>
      )}
    </>
  );
}

function usedBytes({ prefixes }: KeyspaceUsage): number {
  return prefixes.reduce((sum, one) => sum + totalBytes(one), 0);
}

function PrefixRow({ one, all }: { readonly one: PrefixUsage; readonly all: number }): VNode {
  const fraction = all === 0 ? 0 : totalBytes(one) / all;
  return (
    <li>
      <PrefixLink of={one.prefix} />
      <span class="size">
        {formatBytes(totalBytes(one))} <span class="muted">in {countOf(one.keys, 'key')}</span>
      </span>
      <span class="bar" aria-hidden="true">
        <span style={{ width: percentText(fraction) }} />
      </span>
    </li>
  );
}

function percentText(fraction: number): string {
  return `${(fraction * 100).toFixed(fraction < 0.0995 ? 1 : 0)}%`;
}

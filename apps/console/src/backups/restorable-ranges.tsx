/** The ranges that the continuous backup can restore, on one time axis. */
import { escapeText } from '@conclave/base';
import { type ArchiveRangesResponse, InsightService } from '@conclave/wire';
import type { VNode } from 'preact';
import { Card, Notice } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { agoText, countText, timeText } from '../format/units.js';
import { useQuery } from '../query.js';

const POLL_INTERVAL_MS = 2_000;
/** Keeps a short range visible. */
const WIDTH_PERCENT_MIN = 1;

export function RestorableRanges({ memberID }: { readonly memberID: bigint }): VNode {
  const query = useQuery(
    (client, signal) => client.request(InsightService.archiveRanges, { memberID }, { signal }),
    [String(memberID)],
    POLL_INTERVAL_MS,
  );
  return (
    <Card title="Restorable ranges">
      <QueryView query={query}>
        {(value) =>
          value.listedMs === 0 ? <p class="muted">Listing the backup…</p> : <Ranges of={value} />
        }
      </QueryView>
    </Card>
  );
}

function Ranges({ of }: { readonly of: ArchiveRangesResponse }): VNode {
  const { ranges, problems, listedMs } = of;
  const startMs = Math.min(...ranges.map(({ firstMs }) => firstMs));
  const spanMs = Math.max(listedMs, ...ranges.map(({ lastMs }) => lastMs)) - startMs + 1;
  const percent = (ms: number): number => ((100 - WIDTH_PERCENT_MIN) * ms) / spanMs;
  return (
    <div class="stack">
      {problems.length > 0 && (
        <Notice tone="bad" title="The backup cannot be read completely">
          {escapeText(problems.join('; '))}
        </Notice>
      )}
      {ranges.map(({ timeline, isOwn, firstRevision, firstMs, lastRevision, lastMs }) => (
        <div key={`${timeline} ${firstRevision} ${firstMs}`}>
          <p>
            Timeline {timeline}
            {isOwn && ' (this cluster)'}: revisions {countText(firstRevision)} to{' '}
            {countText(lastRevision)}, from {timeText(firstMs)} to {timeText(lastMs)}
          </p>
          <svg class={isOwn ? 'restorable own' : 'restorable'} aria-hidden="true">
            <rect
              x={`${percent(firstMs - startMs)}%`}
              width={`${WIDTH_PERCENT_MIN + percent(lastMs - firstMs)}%`}
              height="100%"
            />
          </svg>
        </div>
      ))}
      <p class="muted">Listed {agoText(listedMs)}. Each bar ends at its last change.</p>
    </div>
  );
}

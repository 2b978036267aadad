/** Shows the elections, restarts and membership changes that the members have recorded. */
import type { VNode } from 'preact';
import { InsightService, type Member } from '@conclave/wire';
import { Card, Tag } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { countOf, timeText } from '../format/units.js';
import { useQuery } from '../query.js';
import { route, updateParams } from '../route.js';
import { type TimelineRow, timelineRows } from './cluster-events.js';
import { REQUEST_TIMEOUT_MS, requestFromMembers } from './member-requests.js';

const POLL_MS = 3_000;
const COLLAPSED_ROWS = 10;

export function TimelineCard({ members }: { readonly members: readonly Member[] }): VNode {
  const query = useQuery(
    async (client, signal) => {
      const options = { signal, timeoutMs: REQUEST_TIMEOUT_MS };
      const { responses, gaps } = await requestFromMembers(members, (memberID) =>
        client.request(InsightService.events, { memberID }, options),
      );
      const histories = responses.map(({ response }) => response.events);
      return { rows: timelineRows(histories, members), gaps };
    },
    [],
    POLL_MS,
  );
  const showsAll = route.value.params['events'] === 'all';
  const count = query.value?.rows.length ?? 0;
  const toggle = (
    <button class="small" onClick={() => updateParams({ events: showsAll ? '' : 'all' })}>
      {showsAll ? 'Show recent events' : `Show all ${countOf(count, 'event')}`}
    </button>
  );
  return (
    <Card title="Timeline" actions={count > COLLAPSED_ROWS ? toggle : undefined}>
      <QueryView query={query}>
        {({ rows, gaps }) => (
          <>
            <ol class="cluster-events">
              {(showsAll ? rows : rows.slice(0, COLLAPSED_ROWS)).map((row) => (
                <EventRow key={row.key} row={row} />
              ))}
            </ol>
            {gaps !== '' && <p class="muted safety-foot">Events may be missing. {gaps}</p>}
          </>
        )}
      </QueryView>
    </Card>
  );
}

function EventRow({ row }: { readonly row: TimelineRow }): VNode {
  return (
    <li>
      <span class="muted">{timeText(row.timeMs)}</span>
      <span>
        <Tag tone={row.isWarning ? 'warn' : 'quiet'}>{row.kind}</Tag>
      </span>
      <p>{row.text}</p>
    </li>
  );
}

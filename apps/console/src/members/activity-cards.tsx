/** The cards that list the connected gateways and the timeline of the cluster. */
import { escapeText } from '@conclave/base';
import { type GatewayRow, gatewayRelease, gatewayRows } from '@conclave/diagnostics';
import { type GatewaysResponse, InsightService, type Member } from '@conclave/wire';
import type { VNode } from 'preact';
import { Card, Tag } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { countOf, spanText, timeText } from '../format/units.js';
import { useQuery } from '../query.js';
import { route, updateParams } from '../route.js';
import {
  type MemberResponses,
  REQUEST_TIMEOUT_MS,
  type TimelineRow,
  requestFromMembers,
  timelineRows,
} from './cluster-activity.js';

const POLL_MS = 3_000;

interface GatewaysProps {
  readonly members: readonly Member[];
  readonly isAdmin: boolean;
}

export function GatewaysCard({ members, isAdmin }: GatewaysProps): VNode {
  return (
    <Card title="Gateways">
      {isAdmin ? (
        <Gateways members={members} />
      ) : (
        <p class="muted">Listing gateways requires the root role.</p>
      )}
    </Card>
  );
}

function Gateways({ members }: Pick<GatewaysProps, 'members'>): VNode {
  const query = useQuery(
    (client, signal) => {
      const options = { signal, timeoutMs: REQUEST_TIMEOUT_MS };
      return requestFromMembers(members, (memberID) =>
        client.request(InsightService.gateways, { memberID }, options),
      );
    },
    [members.map(({ ID }) => ID).join()],
    POLL_MS,
  );
  return <QueryView query={query}>{(value) => <GatewayList of={value} />}</QueryView>;
}

function GatewayList({ of }: { readonly of: MemberResponses<GatewaysResponse> }): VNode {
  const rows = gatewayRows(of.responses);
  const members = of.responses.map(({ name }) => name);
  return (
    <>
      {rows.length === 0 ? (
        <p class="muted">No gateways are connected.</p>
      ) : (
        <ul class="safety-rows" id="gateways">
          {rows.map((row) => (
            <Gateway key={row.key} row={row} all={members} />
          ))}
        </ul>
      )}
      {of.omissions !== '' && <p class="muted safety-foot">{of.omissions}</p>}
    </>
  );
}

function Gateway({ row, all }: { readonly row: GatewayRow; readonly all: string[] }): VNode {
  const { members, ignoredMembers: ignored } = row;
  const missing = all.filter((name) => !members.includes(name) && !ignored.includes(name));
  return (
    <li>
      <div>
        <h3>{escapeText(row.name)}</h3>
        <p class="muted">
          {row.addresses.join(', ')} · connected for {spanText(row.connectedMs)}
          {` · version ${gatewayRelease(row)}`}
        </p>
      </div>
      <p class="row">
        {members.length > 0 && <Tag tone="good">Connected to {members.join(', ')}</Tag>}
        {ignored.length > 0 && <Tag tone="bad">Ignores {ignored.join(', ')}</Tag>}
        {missing.length > 0 && <Tag tone="warn">Not connected to {missing.join(', ')}</Tag>}
      </p>
    </li>
  );
}

// Shows the elections, restarts and membership changes that the members have recorded.

const COLLAPSED_ROWS = 10;

export function TimelineCard({ members }: { readonly members: readonly Member[] }): VNode {
  const query = useQuery(
    async (client, signal) => {
      const options = { signal, timeoutMs: REQUEST_TIMEOUT_MS };
      const { responses, omissions } = await requestFromMembers(members, (memberID) =>
        client.request(InsightService.events, { memberID }, options),
      );
      const histories = responses.map(({ response }) => response.events);
      return { rows: timelineRows(histories, members), omissions };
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
        {({ rows, omissions }) => (
          <>
            <ol class="cluster-events">
              {(showsAll ? rows : rows.slice(0, COLLAPSED_ROWS)).map((row) => (
                <EventRow key={row.key} row={row} />
              ))}
            </ol>
            {omissions !== '' && (
              <p class="muted safety-foot">Events may be missing. {omissions}</p>
            )}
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

/** Lists the gateways that are connected to the cluster. */
import type { VNode } from 'preact';
import { escapeText } from '@conclave/base';
import { type GatewaysResponse, InsightService, type Member } from '@conclave/wire';
import { Card, Tag } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { spanText } from '../format/units.js';
import { useQuery } from '../query.js';
import { type GatewayRow, gatewayRows } from './gateways.js';
import { type MemberResponses, REQUEST_TIMEOUT_MS, requestFromMembers } from './member-requests.js';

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
    (client, signal) =>
      requestFromMembers(members, (memberID) =>
        client.request(
          InsightService.gateways,
          { memberID },
          { signal, timeoutMs: REQUEST_TIMEOUT_MS },
        ),
      ),
    [],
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
            <Gateway key={row.key} row={row} members={members} />
          ))}
        </ul>
      )}
      {of.gaps !== '' && <p class="muted safety-foot">{of.gaps}</p>}
    </>
  );
}

function Gateway({
  row,
  members,
}: {
  readonly row: GatewayRow;
  readonly members: readonly string[];
}): VNode {
  const missing = members.filter((name) => !row.members.includes(name));
  return (
    <li>
      <div>
        <h3>{escapeText(row.name)}</h3>
        <p class="muted">
          {row.addresses.join(', ')} · connected for {spanText(row.connectedMs)}
        </p>
      </div>
      <p class="row">
        <Tag tone="good">Connected to {row.members.join(', ')}</Tag>
        {missing.length > 0 && <Tag tone="warn">Not connected to {missing.join(', ')}</Tag>}
      </p>
    </li>
  );
}

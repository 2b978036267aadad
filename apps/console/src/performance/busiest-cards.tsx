/** The busiest clients, prefixes and watches. */
import type { ComponentChildren, VNode } from 'preact';
import { useRef } from 'preact/hooks';
import { useQuery } from '../query.js';
import { QueryView } from '../components/query-view.js';
import { Card } from '../components/layout.js';
import { PrefixLink } from '../components/prefix-link.js';
import { formatBytes, countText } from '../format/units.js';
import { type TopUsage, fetchTopUsage } from './requests.js';

const POLL_INTERVAL_MS = 5_000;
const ROWS_MAX = 8;
const COUNTING = 'Collecting data…';

export function BusiestCards({ member }: { readonly member: string }): VNode {
  const before = useRef<TopUsage | null>(null);
  const query = useQuery(
    async (client, signal) => {
      before.current = await fetchTopUsage(client, signal, member, before.current);
      return before.current;
    },
    [member],
    POLL_INTERVAL_MS,
  );
  return (
    <>
      <h2>Top clients, prefixes and watches</h2>
      <QueryView query={query}>
        {({ clients, prefixes, watches, isWarmingUp }) => (
          <div class="busiest">
            <Top
              title="Clients"
              columns={['Requests', 'Bytes in', 'Bytes out']}
              emptyText={isWarmingUp ? COUNTING : 'No active clients.'}
            >
              {clients.slice(0, ROWS_MAX).map((row) => (
                <Line key={row.client} title={row.client} name={row.client}>
                  {`${countText(row.calls)}/s`}
                  {`${formatBytes(row.requestBytes)}/s`}
                  {`${formatBytes(row.answerBytes)}/s`}
                </Line>
              ))}
            </Top>
            <Top
              title="Prefixes"
              columns={['Writes', 'Reads']}
              emptyText={isWarmingUp ? COUNTING : 'No recent reads or writes.'}
            >
              {prefixes.slice(0, ROWS_MAX).map((row) => (
                <Line key={row.prefix} title={row.prefix} name={<PrefixLink of={row.prefix} />}>
                  {`${countText(row.writes)}/s`}
                  {`${countText(row.reads)}/s`}
                </Line>
              ))}
            </Top>
            <Top
              title="Watches"
              columns={['Watchers', 'Events', 'Lagging']}
              emptyText="No active watches."
            >
              {watches.slice(0, ROWS_MAX).map((row) => (
                <Line key={row.range} title={row.range} name={<code>{row.range}</code>}>
                  {countText(row.watchers)}
                  {row.events === null ? '…' : `${countText(row.events)}/s`}
                  {row.lagging === 0 ? '0' : <strong class="warn-text">{row.lagging}</strong>}
                </Line>
              ))}
            </Top>
          </div>
        )}
      </QueryView>
    </>
  );
}

interface TopProps {
  readonly title: string;
  readonly columns: readonly string[];
  readonly emptyText: string;
  readonly children: readonly VNode[];
}

function Top({ title, columns, emptyText, children }: TopProps): VNode {
  if (children.length === 0) {
    return (
      <Card title={title}>
        <p class="muted">{emptyText}</p>
      </Card>
    );
  }
  return (
    <Card>
      <div class="scroll" tabIndex={0} role="region" aria-label={title}>
        <table>
          <thead>
            <tr>
              <th>{title}</th>
              {columns.map((column) => (
                <th key={column} class="number">
                  {column}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>{children}</tbody>
        </table>
      </div>
    </Card>
  );
}

interface LineProps {
  readonly name: ComponentChildren;
  /** The tooltip, in case the name is truncated. */
  readonly title: string;
  readonly children: readonly ComponentChildren[];
}

function Line({ name, title, children }: LineProps): VNode {
  return (
    <tr>
      <td class="name" title={title}>
        <div>{name}</div>
      </td>
      {children.map((value, i) => (
        <td key={i} class="number">
          {value}
        </td>
      ))}
    </tr>
  );
}

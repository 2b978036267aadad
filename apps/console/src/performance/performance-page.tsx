/**
 * The Performance page: the slowest requests with their latency breakdown, and the busiest clients.
 */
import type { ComponentChildren, VNode } from 'preact';
import { useRef } from 'preact/hooks';
import { Select } from '../components/controls.js';
import { PrefixLink } from '../components/key-names.js';
import { Card, Notice, Page } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { countText, durationText, formatBytes } from '../format/units.js';
import { useQuery } from '../query.js';
import { route, updateParams } from '../route.js';
import { EpisodeList } from './episode-list.js';
import {
  type MemberName,
  type SlowRequestListing,
  type TopUsage,
  fetchSlowRequests,
  fetchTopUsage,
} from './requests.js';
import { filterRequests, groupEpisodes } from './slow-request.js';

const POLL_INTERVAL_MS = 10_000;
/** The values of the `within` parameter. The first is the default. */
const SPANS = [
  { name: '', ms: 86_400_000, text: 'last 24 hours' },
  { name: '1h', ms: 3_600_000, text: 'last hour' },
  { name: '10m', ms: 600_000, text: 'last 10 minutes' },
] as const;
/** If every request was faster than this, the page reports no slow requests. */
const QUICK_US = 50_000;

export function PerformancePage(): VNode {
  const { member = '', within = '', find = '' } = route.value.params;
  const span = SPANS.find(({ name }) => name === within) ?? SPANS[0];
  const query = useQuery(
    (client, signal) => fetchSlowRequests(client, signal, member, span.ms),
    [member, span.ms],
    POLL_INTERVAL_MS,
  );
  const members = query.value?.members ?? [];
  return (
    <Page
      title="Performance"
      description="The slowest requests, with a latency breakdown for each."
      actions={<Filters members={members} member={member} within={span.name} find={find} />}
    >
      <QueryView query={query}>
        {(listing) => <Slowest of={listing} find={find} span={span.text} />}
      </QueryView>
      <BusiestCards key={member} member={member} />
    </Page>
  );
}

interface SlowestProps {
  readonly of: SlowRequestListing;
  readonly find: string;
  readonly span: string;
}

function Slowest({ of: { calls, unreachable }, find, span }: SlowestProps): VNode {
  const episodes = groupEpisodes(filterRequests(calls, find));
  const tookUs = episodes[0]?.slowest.call.tookUs ?? 0;
  return (
    <>
      {unreachable.length > 0 && (
        <Notice tone="warn" title="No data from some members">
          {unreachable.join('; ')}
        </Notice>
      )}
      {find === '' && tookUs < QUICK_US && (
        <Notice tone="good" title="No slow requests">
          {tookUs === 0
            ? `No request in the ${span} took more than a few milliseconds.`
            : `The slowest request in the ${span} took ${durationText(tookUs / 1_000)}.`}
        </Notice>
      )}
      {find !== '' && episodes.length === 0 && (
        <Notice tone="quiet" title={`No slow requests in the ${span} match “${find}”`}>
          Only the slowest requests are recorded. Try a longer time range or another member.
        </Notice>
      )}
      {episodes.length > 0 && <EpisodeList of={episodes} />}
    </>
  );
}

interface FiltersProps {
  readonly members: readonly MemberName[];
  readonly member: string;
  readonly within: string;
  readonly find: string;
}

function Filters({ members, member, within, find }: FiltersProps): VNode {
  const options = members.map(({ id, name }) => [id, name] as const);
  if (member !== '' && !members.some(({ id }) => id === member)) options.unshift([member, member]);
  return (
    <>
      <input
        type="search"
        aria-label="Key, user or client"
        placeholder="Key, user or client"
        value={find}
        onInput={(event) => updateParams({ find: event.currentTarget.value, call: '' }, 'replace')}
      />
      <Select
        label="Time range"
        value={within}
        options={SPANS.map(({ name, text }) => [
          name,
          text.charAt(0).toUpperCase() + text.slice(1),
        ])}
        onChange={(value) => updateParams({ within: value, call: '' })}
      />
      <Select
        label="Member"
        value={member}
        options={[['', 'All members'], ...options]}
        onChange={(value) => updateParams({ member: value, call: '' })}
      />
    </>
  );
}

// The busiest clients, prefixes and watches.

const TOP_POLL_MS = 5_000;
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
    TOP_POLL_MS,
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

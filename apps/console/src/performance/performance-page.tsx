/**
 * The Performance page: the slowest requests with their latency breakdown, and the busiest clients.
 */
import type { VNode } from 'preact';
import { useQuery } from '../query.js';
import { Select } from '../components/controls.js';
import { QueryView } from '../components/query-view.js';
import { Notice, Page } from '../components/layout.js';
import { durationText } from '../format/units.js';
import { updateParams, route } from '../route.js';
import { type MemberName, type SlowRequestListing, fetchSlowRequests } from './requests.js';
import { BusiestCards } from './busiest-cards.js';
import { groupEpisodes, filterRequests } from './episodes.js';
import { EpisodeList } from './episode-list.js';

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

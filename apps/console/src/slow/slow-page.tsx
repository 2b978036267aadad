/** Why was that slow? The slowest requests with what they waited for, and who asks for most just now. */
import type { VNode } from 'preact';
import { useAsked } from '../asked.js';
import { Select } from '../parts/controls.js';
import { Shown } from '../parts/failure.js';
import { Notice, Page } from '../parts/layout.js';
import { durationText } from '../parts/units.js';
import { goWith, place } from '../place.js';
import { type MemberName, type SlowSight, askSlow } from './ask.js';
import { BusiestCards } from './busiest-cards.js';
import { episodesOf, found } from './episodes.js';
import { EpisodeList } from './episode-list.js';

const EVERY_MS = 10_000;
/** By the parameter `within`; the first is where none is named. */
const SPANS = [
  { name: '', ms: 86_400_000, text: 'last 24 hours' },
  { name: '1h', ms: 3_600_000, text: 'last hour' },
  { name: '10m', ms: 600_000, text: 'last 10 minutes' },
] as const;
/** A request that took less gives nobody a reason to look. */
const QUICK_US = 50_000;

export function SlowPage(): VNode {
  const { member = '', within = '', find = '' } = place.value.params;
  const span = SPANS.find(({ name }) => name === within) ?? SPANS[0];
  const asked = useAsked(
    (client, signal) => askSlow(client, signal, member, span.ms),
    [member, span.ms],
    EVERY_MS,
  );
  const members = asked.value?.members ?? [];
  return (
    <Page
      title="Performance"
      about="The slowest requests, with a latency breakdown for each."
      actions={<Choice members={members} member={member} within={span.name} find={find} />}
    >
      <Shown of={asked}>{(sight) => <Slowest of={sight} find={find} span={span.text} />}</Shown>
      <BusiestCards key={member} member={member} />
    </Page>
  );
}

interface SlowestProps {
  readonly of: SlowSight;
  readonly find: string;
  readonly span: string;
}

function Slowest({ of: { calls, silent }, find, span }: SlowestProps): VNode {
  const episodes = episodesOf(found(calls, find));
  const tookUs = episodes[0]?.slowest.call.tookUs ?? 0;
  return (
    <>
      {silent.length > 0 && (
        <Notice tone="warn" title="No data from some members">
          {silent.join('; ')}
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

interface ChoiceProps {
  readonly members: readonly MemberName[];
  readonly member: string;
  readonly within: string;
  readonly find: string;
}

function Choice({ members, member, within, find }: ChoiceProps): VNode {
  const options = members.map(({ id, name }) => [id, name] as const);
  if (member !== '' && !members.some(({ id }) => id === member)) options.unshift([member, member]);
  return (
    <>
      <input
        type="search"
        aria-label="Key, user or client"
        placeholder="Key, user or client"
        value={find}
        onInput={(event) => goWith({ find: event.currentTarget.value, call: '' }, 'replace')}
      />
      <Select
        label="Time range"
        value={within}
        of={SPANS.map(({ name, text }) => [name, text.charAt(0).toUpperCase() + text.slice(1)])}
        onChange={(value) => goWith({ within: value, call: '' })}
      />
      <Select
        label="Member"
        value={member}
        of={[['', 'All members'], ...options]}
        onChange={(value) => goWith({ member: value, call: '' })}
      />
    </>
  );
}

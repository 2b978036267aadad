/** Lists the slowest requests, with one row per episode. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Card, Facts } from '../components/layout.js';
import { agoText, durationText, formatBytes, timeText } from '../format/units.js';
import { keyToParam } from '../key-param.js';
import { route, routeHref, updateParams } from '../route.js';
import { type SlowEpisode, type SlowRequest, causeText } from './slow-request.js';

const SHOWN_FIRST = 10;
/** Latencies from this value up are highlighted. */
const SLOW_US = 100_000;
const DOMINANT_FRACTION = 0.95;

export function EpisodeList({ of }: { readonly of: readonly SlowEpisode[] }): VNode {
  const [showsAll, setShowAll] = useState(false);
  const shown = showsAll ? of : of.slice(0, SHOWN_FIRST);
  const longestUs = of[0]?.slowest.call.tookUs ?? 0;
  return (
    <Card class="slowest">
      <ol>
        {shown.map((episode) => (
          <Row key={episode.slowest.id} of={episode} longestUs={longestUs} />
        ))}
      </ol>
      {shown.length < of.length && (
        <button type="button" onClick={() => setShowAll(true)}>
          Show {of.length - shown.length} more
        </button>
      )}
    </Card>
  );
}

interface RowProps {
  readonly of: SlowEpisode;
  /** The scale that all bars share. */
  readonly longestUs: number;
}

function Row({ of: { slowest, others }, longestUs }: RowProps): VNode {
  const { id, call, operation, keys, why, failure } = slowest;
  const isOpen = route.value.params['call'] === id;
  const toggle = (event: Event): void => {
    event.preventDefault();
    updateParams({ call: isOpen ? '' : id }, 'replace');
  };
  return (
    <li>
      <details open={isOpen}>
        <summary onClick={toggle}>
          <span class="asked">
            {operation} {keys !== '' && <code>{keys}</code>}
            {others.length > 0 && <span class="muted"> (+{others.length} similar)</span>}
          </span>
          <span class={`took ${call.tookUs >= SLOW_US ? 'warn-text' : ''}`}>
            {msText(call.tookUs)}
          </span>{' '}
          <time class="muted" dateTime={new Date(call.timeMs).toISOString()}>
            {agoText(call.timeMs)}
          </time>
          <Bar of={{ slowest, others }} longestUs={longestUs} />
          <span class="why">
            The request {why.reason}
            {partText(why.us, call.tookUs)}.
            {why.before !== '' && <span class="warn-text"> {why.before}</span>}
            {failure !== '' && <span class="bad-text"> {failure}.</span>}
          </span>
        </summary>
        {isOpen && <Details slowest={slowest} others={others} />}
      </details>
    </li>
  );
}

function Details({ slowest: of, others }: SlowEpisode): VNode {
  const { call, member, client, why } = of;
  return (
    <div class="details">
      <p>{why.advice}</p>
      <PhaseTable of={of} />
      <Facts
        of={[
          ['Time', timeText(call.timeMs)],
          ['Client', client === '' ? 'internal request' : client],
          ['Member', <a href={routeHref('members', {})}>{member}</a>],
          ['Request', `${call.method}, ${formatBytes(call.requestBytes)}`],
          ['Response', formatBytes(call.answerBytes)],
          ...keyLink(of),
        ]}
      />
      {others.length > 0 && <SimilarRequests of={others} />}
    </div>
  );
}

function keyLink({ call, keys }: SlowRequest): [string, VNode][] {
  if (call.key.length === 0 || call.rangeEnd.length > 0) return [];
  const key = keyToParam(call.key);
  return [['Key', <a href={routeHref('history', { key })}>History of {keys}</a>]];
}

/** A bar with one segment per phase. */
function Bar({ of, longestUs }: RowProps): VNode {
  const { why, call } = of.slowest;
  const width = `${((100 * call.tookUs) / longestUs).toFixed(2)}%`;
  return (
    <span class="bar" aria-hidden="true">
      <span style={{ width }}>
        {why.waits.map(({ cause, us }, i) => (
          <span
            key={i}
            class={cause === why.cause || why.cause === 'stalled' ? 'most' : ''}
            style={{ flexGrow: us }}
          />
        ))}
      </span>
    </span>
  );
}

function PhaseTable({ of: { why, call, member } }: { readonly of: SlowRequest }): VNode {
  let atUs = 0;
  const rows = why.waits.map((wait) => {
    const fromUs = atUs;
    atUs += wait.us;
    return { ...wait, fromUs };
  });
  const share = (us: number): string => `${((100 * us) / call.tookUs).toFixed(2)}%`;
  return (
    <table class="course">
      <caption>Time by phase</caption>
      <tbody>
        {rows.map(({ cause, us, fromUs }, i) => (
          <tr key={i}>
            <th scope="row">{causeText(cause, member)}</th>
            <td class="number">{msText(us)}</td>
            <td aria-hidden="true">
              <span
                class={cause === why.cause ? 'most' : ''}
                style={{ marginLeft: share(fromUs), width: share(us) }}
              />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function SimilarRequests({ of }: { readonly of: readonly SlowRequest[] }): VNode {
  return (
    <>
      <h3>Similar requests at that time</h3>
      <ul class="others">
        {of.slice(0, SHOWN_FIRST).map((one, i) => (
          <li key={i}>
            <span class="number">{msText(one.call.tookUs)}</span> {one.operation}{' '}
            {one.keys !== '' && <code>{one.keys}</code>} <span class="muted">{one.client}</span>
          </li>
        ))}
        {of.length > SHOWN_FIRST && <li class="muted">and {of.length - SHOWN_FIRST} more</li>}
      </ul>
    </>
  );
}

function partText(us: number, ofUs: number): string {
  return us >= DOMINANT_FRACTION * ofUs ? '' : ` (${msText(us)} of ${msText(ofUs)})`;
}

function msText(us: number): string {
  return durationText(us / 1_000);
}

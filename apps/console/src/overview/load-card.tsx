import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { type MemberFacts, memberDisplayName } from '@conclave/diagnostics';
import { useQuery } from '../query.js';
import { Plot } from '../components/plot.js';
import { countText, durationText } from '../format/units.js';
import { fetchLoad } from './requests.js';
import { LoadHistory, type LoadPoint } from './load.js';

const POLL_MS = 5_000;

/** Request rates and latencies over the last hour. */
export function LoadCard({ members }: { readonly members: readonly MemberFacts[] }): VNode {
  const ids = members.map(({ member }) => member.ID);
  const history = useMemo(() => new LoadHistory(), []);
  const { value: load } = useQuery(
    async (client, signal) => {
      await fetchLoad(client, signal, ids, history);
      return history.merge(ids);
    },
    [ids.join()],
    POLL_MS,
  );
  const points = load?.points ?? [];
  const incomplete = members.filter(({ member }) => load?.incomplete.includes(member.ID));
  const times = points.map(({ atMs }) => atMs);
  const line = (name: string, key: Exclude<keyof LoadPoint, 'atMs'>) => {
    return { name, values: points.map((point) => point[key]) };
  };
  return (
    <section class="card plots" aria-label="Load">
      <Plot
        title="Request rate"
        times={times}
        lines={[line('reads', 'reads'), line('writes', 'writes')]}
        format={(value) => `${countText(value)}/s`}
      />
      <Plot
        title="Request latency (p99)"
        times={times}
        lines={[line('reads', 'readMs'), line('writes', 'writeMs')]}
        format={durationText}
      />
      <Plot
        title="WAL fsync latency (p99)"
        times={times}
        lines={[line('slowest member', 'diskMs')]}
        format={durationText}
      />
      {incomplete.length > 0 && (
        <p class="muted">
          History is incomplete for {incomplete.map(memberDisplayName).join(', ')} (unreachable,
          recently started, or running an older release), so rates may be too low.
        </p>
      )}
    </section>
  );
}

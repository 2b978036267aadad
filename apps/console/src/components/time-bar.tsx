/** Selects the revision at which keys are shown, and stores it in the `rev` URL parameter. */
import { InsightService, type MomentsResponse } from '@conclave/wire';
import type { VNode } from 'preact';
import { agoText, countText, timeText } from '../format/units.js';
import { type QueryState, useQuery } from '../query.js';
import { routeRevision, updateParams } from '../route.js';
import { CommitInput } from './controls.js';
import { useDebounced } from './hooks.js';
import { Icon } from './layout.js';
import {
  type Moment,
  type Timeline,
  buildTimeline,
  shortTime,
  sliderMarks,
  stepOf,
} from './timeline.js';

const STEPS = 200;
const REFRESH_MS = 15_000;
/** The URL is updated once the slider has been still for this long. */
const DEBOUNCE_MS = 120;

/** Polls a sample of revisions with their times. */
function useTimeline(): QueryState<MomentsResponse> {
  return useQuery(
    (client) => client.request(InsightService.moments, { limit: STEPS }),
    [],
    REFRESH_MS,
  );
}

export function TimeBar(): VNode | null {
  const { value } = useTimeline();
  const revision = routeRevision();
  if (value === null) return null;
  const timeline = buildTimeline(value);
  return (
    <section class="time-bar" aria-label="Revision selector">
      <SelectedRevision timeline={timeline} revision={revision} />
      {timeline.moments.length > 1 && <Slider timeline={timeline} revision={revision} />}
    </section>
  );
}

interface TimelineProps {
  readonly timeline: Timeline;
  readonly revision: number;
}

function SelectedRevision({ timeline, revision }: TimelineProps): VNode {
  const newest = timeline.moments[timeline.moments.length - 1] as Moment;
  return (
    <div class="row">
      <Icon name="time" />
      {revision === 0 ? <strong>Latest</strong> : <RevisionTime revision={revision} />}
      <label class="revision">
        <span class="muted">revision</span>
        <CommitInput
          type="number"
          min={timeline.moments[0]?.revision ?? 1}
          max={newest.revision}
          value={String(revision === 0 ? newest.revision : revision)}
          onCommit={(rev) => updateParams({ rev })}
        />
      </label>
      {revision !== 0 && (
        <button type="button" class="small" onClick={() => updateParams({ rev: '' })}>
          Back to latest
        </button>
      )}
    </div>
  );
}

/** Fetches the exact time of the revision, which may lie between two slider steps. */
function RevisionTime({ revision }: { readonly revision: number }): VNode {
  const range = { minRevision: revision, maxRevision: revision };
  const query = useQuery((client) => client.request(InsightService.moments, range), [revision]);
  const timeMs = query.value?.moments[0]?.timeMs ?? 0;
  if (timeMs === 0) return <strong>Revision {countText(revision)}</strong>;
  return (
    <span>
      <strong>{timeText(timeMs)}</strong> <span class="muted">{agoText(timeMs)}</span>
    </span>
  );
}

function Slider({ timeline, revision }: TimelineProps): VNode {
  const { moments } = timeline;
  const last = moments.length - 1;
  const [moved, move] = useDebounced(DEBOUNCE_MS, (to: number) => {
    updateParams({ rev: to === last ? '' : String(moments[to]?.revision ?? '') }, 'replace');
  });
  const step = moved ?? (revision === 0 ? last : stepOf(timeline, revision));

  const { timeMs = 0, revision: at = 0 } = moments[step] ?? {};
  const label = timeMs === 0 ? `revision ${at}` : shortTime(timeMs, Date.now());
  return (
    <div class="slider">
      <input
        type="range"
        aria-label="Point in time"
        aria-valuetext={step === last ? 'now' : label}
        min={0}
        max={last}
        value={step}
        onInput={({ currentTarget }) => move(Number(currentTarget.value))}
      />
      <div class="marks" aria-hidden="true">
        {sliderMarks(timeline, 5, Date.now()).map(({ percent, text }) => (
          <span key={percent} style={{ '--at': `${percent}%` }}>
            {text}
          </span>
        ))}
      </div>
      {timeline.isCompacted && (
        <p class="muted">
          History before revision {countText(moments[0]?.revision ?? 0)} has been compacted.
        </p>
      )}
    </div>
  );
}

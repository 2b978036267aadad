/**
 * Revisions as moments: the steps of the slider, and what they are called. Pure.
 *
 * Steps are even by revision, not by time, so that a busy minute has as many as it needs.
 */
import type { MomentsResponse } from '@conclave/wire';

export interface Moment {
  readonly revision: number;
  /** 0: nobody remembers. */
  readonly timeMs: number;
}

export interface Timeline {
  /** From the oldest revision that is kept to the newest; one at least. */
  readonly moments: readonly Moment[];
  /** Something was compacted before the first of them. */
  readonly isCompacted: boolean;
}

export function buildTimeline({ header, moments, compactRevision }: MomentsResponse): Timeline {
  const newest = header?.revision ?? 1;
  const oldest = Math.max(1, compactRevision);
  const retained = moments.filter(({ revision }) => revision > oldest && revision <= newest);
  const first = moments.findLast(({ revision }) => revision <= oldest);
  const all = [{ revision: oldest, timeMs: first?.timeMs ?? 0 }, ...retained];
  if (all[all.length - 1]?.revision !== newest) all.push({ revision: newest, timeMs: 0 });
  return { moments: all, isCompacted: compactRevision > 1 };
}

/** The step that a revision belongs to: the last one that is not after it. */
export function stepOf({ moments }: Timeline, revision: number): number {
  return Math.max(
    0,
    moments.findLastIndex((moment) => moment.revision <= revision),
  );
}

/** The newest revision that there was at this time, as far as steps tell. */
export function revisionAt({ moments }: Timeline, timeMs: number): number {
  const [oldest] = moments;
  const known = moments.findLast((moment) => moment.timeMs > 0 && moment.timeMs <= timeMs);
  return (known ?? oldest)?.revision ?? 1;
}

/** As short as a reader needs it: `14:05` today, `Mon 14:05` this week, else `3 Dec 14:05`. */
export function shortTime(timeMs: number, nowMs: number): string {
  const [time, now] = [new Date(timeMs), new Date(nowMs)];
  const clock = time.toLocaleTimeString('en-GB', { hour: '2-digit', minute: '2-digit' });
  if (time.toDateString() === now.toDateString()) return clock;
  const isNear = Math.abs(nowMs - timeMs) < 6 * 86_400_000;
  const day = time.toLocaleDateString(
    'en-GB',
    isNear ? { weekday: 'short' } : { day: 'numeric', month: 'short' },
  );
  return `${day} ${clock}`;
}

export interface SliderMark {
  /** Of the whole width. */
  readonly percent: number;
  readonly text: string;
}

/** Names below the slider, `count` at most; two that are the same are one. */
export function sliderMarks(
  { moments }: Timeline,
  count: number,
  nowMs: number,
): readonly SliderMark[] {
  const last = moments.length - 1;
  if (last === 0) return [];
  const marks: SliderMark[] = [];
  for (let i = 0; i < count; i++) {
    const at = Math.round((i * last) / (count - 1));
    const { timeMs, revision } = moments[at] as Moment;
    const name = `revision ${revision}`;
    const text = at === last ? 'now' : timeMs === 0 ? name : shortTime(timeMs, nowMs);
    if (marks[marks.length - 1]?.text === text) continue;
    marks.push({ percent: (at * 100) / last, text });
  }
  return marks;
}

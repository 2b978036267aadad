/**
 * The steps and labels of the revision slider. Steps are evenly spaced by revision instead of by
 * time, so busy periods get more of them.
 */
import type { MomentsResponse } from '@conclave/wire';

export interface Moment {
  readonly revision: number;
  /** 0 if unknown. */
  readonly timeMs: number;
}

export interface Timeline {
  /** From the oldest retained revision to the latest. Never empty. */
  readonly moments: readonly Moment[];
  /** Earlier history has been compacted. */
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

/** Returns the index of the last step at or before `revision`. */
export function stepOf({ moments }: Timeline, revision: number): number {
  return Math.max(
    0,
    moments.findLastIndex((moment) => moment.revision <= revision),
  );
}

/** Returns `14:05` for today, `Mon 14:05` for this week, and otherwise `3 Dec 14:05`. */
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
  /** The position on the slider. */
  readonly percent: number;
  readonly text: string;
}

/** Returns up to `count` labels, without consecutive duplicates. */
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

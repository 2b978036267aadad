/** Merges the members' `Insight.Top` responses into the busiest clients, prefixes and watches. */
import { escapeText } from '@conclave/base';
import type { PrefixFacts } from './facts.js';

/** One member's statistics, also served at `/debug/top`. Rates are per second. */
export interface TopPage {
  readonly prefixes?: readonly PrefixFacts[];
  readonly watches?: readonly {
    readonly key: string;
    readonly end?: string | null;
    readonly watchers: number;
    readonly lagging: number;
    readonly events: number;
  }[];
  readonly clients?: readonly ClientRow[];
  readonly requests?: readonly {
    readonly prefix: string;
    readonly reads: number;
    readonly writes: number;
  }[];
}

/** A member's statistics, with the time at which they were received. */
export interface MemberTopSample {
  readonly member: string;
  readonly atMs: number;
  readonly page: TopPage;
}

export interface PrefixRow {
  readonly prefix: string;
  readonly writes: number;
  readonly reads: number;
  /** Null if not reported. */
  readonly keys: number | null;
  readonly bytes: number | null;
}

export interface ClientRow {
  readonly client: string;
  readonly calls: number;
  readonly requestBytes: number;
  readonly answerBytes: number;
}

export interface WatchRow {
  readonly range: string;
  readonly watchers: number;
  /** Events per second, or null if not known yet. */
  readonly events: number | null;
  /** The number of watchers that have not caught up. */
  readonly lagging: number;
}

/**
 * Sums requests over all members. Key counts come from the first, because all members store the
 * same keys.
 */
export function busiestPrefixes(pages: readonly TopPage[]): readonly PrefixRow[] {
  const rows = new Map<
    string,
    { writes: number; reads: number; keys: number | null; bytes: number | null }
  >();
  for (const { prefix, total } of pages[0]?.prefixes ?? []) {
    rows.set(prefix, {
      writes: 0,
      reads: 0,
      keys: total.keys,
      bytes: total.bytes,
    });
  }
  for (const { prefix, reads, writes } of pages.flatMap((page) => page.requests ?? [])) {
    const row = rows.get(prefix) ?? { writes: 0, reads: 0, keys: null, bytes: null };
    row.writes = roundToTenth(row.writes + writes);
    row.reads = roundToTenth(row.reads + reads);
    rows.set(prefix, row);
  }
  return [...rows]
    .map(([prefix, row]) => ({ prefix: escapeText(prefix), ...row }))
    .toSorted((a, b) => b.writes + b.reads - a.writes - a.reads || (b.bytes ?? 0) - (a.bytes ?? 0));
}

export function busiestClients(pages: readonly TopPage[]): readonly ClientRow[] {
  const rows = new Map<string, ClientRow>();
  for (const row of pages.flatMap(({ clients }) => clients ?? [])) {
    const known = rows.get(row.client);
    rows.set(row.client, {
      client: escapeText(row.client),
      calls: roundToTenth(row.calls + (known?.calls ?? 0)),
      requestBytes: roundToTenth(row.requestBytes + (known?.requestBytes ?? 0)),
      answerBytes: roundToTenth(row.answerBytes + (known?.answerBytes ?? 0)),
    });
  }
  return [...rows.values()].toSorted((a, b) => b.calls - a.calls);
}

/** Rounds to the precision that members report. */
export function roundToTenth(rate: number): number {
  return Math.round(rate * 10) / 10;
}

/** `before` holds earlier samples from the same members. Without them, event rates are null. */
export function busiestWatches(
  samples: readonly MemberTopSample[],
  before: readonly MemberTopSample[],
): readonly WatchRow[] {
  const rows = new Map<string, { watchers: number; lagging: number; events: number | null }>();
  for (const sample of samples) {
    const old = before.find(({ member }) => member === sample.member);
    for (const watch of sample.page.watches ?? []) {
      const range = escapeText(rangeText(watch.key, watch.end));
      const row = rows.get(range) ?? { watchers: 0, lagging: 0, events: null };
      const events = old === undefined ? null : eventsBetween(old, sample, watch);
      row.watchers += watch.watchers;
      row.lagging += watch.lagging;
      if (events !== null) row.events = roundToTenth((row.events ?? 0) + events);
      rows.set(range, row);
    }
  }
  return [...rows]
    .map(([range, row]) => ({ range, ...row }))
    .toSorted((a, b) => (b.events ?? 0) - (a.events ?? 0) || b.watchers - a.watchers);
}

type Watch = NonNullable<TopPage['watches']>[number];

/**
 * Returns events per second. Returns null if the range is new, or if its counter decreased because
 * watchers ended.
 */
function eventsBetween(old: MemberTopSample, now: MemberTopSample, watch: Watch): number | null {
  const from = old.page.watches?.find(({ key, end }) => key === watch.key && end === watch.end);
  const seconds = (now.atMs - old.atMs) / 1_000;
  if (from === undefined || watch.events < from.events || seconds <= 0) return null;
  return (watch.events - from.events) / seconds;
}

/** Formats a prefix as `app/*`. */
export function rangeText(key: string, end: string | null | undefined): string {
  if (end === undefined) return key;
  if (end === null) return key === '' || key === '\0' ? '(all keys)' : `${key} and all later keys`;
  const last = key.charCodeAt(key.length - 1);
  const isPrefix = end === key.slice(0, -1) + String.fromCharCode(last + 1);
  return isPrefix ? `${key}*` : `${key} to ${end}`;
}

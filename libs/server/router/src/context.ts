/**
 * What the calls of one router share: settings, time, the members, the timers, the sessions. Calls
 * hold a reference to it and nothing else of the router.
 */
import type { Metadata, Probe } from '@conclave/base';
import {
  BACKUP_POSITION,
  CallerMetadata,
  EMPTY_METADATA,
  ExtensionMetadata,
  type StatusCode,
} from '@conclave/base';
import type { LinkEntry, MemberTable } from './members/member-table.js';
import type { ReadCache } from './cache/read-cache.js';
import type { Chance, RouterOptions } from './options.js';
import type { ReadTurns } from './members/read-balancer.js';
import type { Seen } from './members/revision-floor.js';
import type { SessionPool } from './calls/session.js';
import type { Timers } from './timers.js';

/** A call that waits until some member can take it. */
export interface LinkWaiter {
  /** The members changed: try again, and stop waiting if it worked. */
  retry(): void;
}

/** A stream that lives until its client ends it: the router may have to end it. */
export interface LongStream {
  /** The client asked for `hasleader`. */
  readonly wantsLeader: boolean;
  abort(code: StatusCode, message: string): void;
}

export interface CallRejection {
  readonly code: StatusCode;
  readonly text: string;
}

export interface RouterCore {
  readonly options: RouterOptions;
  readonly random: Chance;
  readonly probe: Probe;
  readonly table: MemberTable;
  readonly seen: Seen;
  readonly reads: ReadTurns;
  readonly cache: ReadCache;
  readonly timers: Timers;
  readonly sessions: SessionPool;
  /** Calls that no member can take now; told of every change. */
  readonly waiting: Set<LinkWaiter>;
  readonly streams: Set<LongStream>;
  now(): number;
  /** Counts a new call from a client and returns null, or returns the reason to reject it. */
  admit(requiresLeader: boolean): CallRejection | null;
  /** The call ended; each call says so once. */
  closed(): void;
}

/** Metadata that members need. All else, above all what names a session, stays here. */
const FORWARDED: readonly string[] = [
  'token',
  'authorization',
  'client-api-version',
  'traceparent',
  'tracestate',
  BACKUP_POSITION,
  ...Object.values(ExtensionMetadata),
  CallerMetadata.COMMON_NAME,
];

export function forwardedMetadata(metadata: Metadata): Metadata {
  if (metadata.size === 0) return EMPTY_METADATA;
  let out: Map<string, string> | null = null;
  for (const name of FORWARDED) {
    const value = metadata.get(name);
    if (value === undefined) continue;
    out ??= new Map();
    out.set(name, value);
  }
  return out ?? EMPTY_METADATA;
}

/** Etcd's fail-fast flag; Go compares the first value with `true`. */
export function wantsLeader(metadata: Metadata): boolean {
  return metadata.get('hasleader') === 'true';
}

/** Milliseconds before try number `tries` (from 1): doubling, capped, between half and whole. */
export function retryDelayMs(core: RouterCore, tries: number): number {
  const { retryDelayMs: first, retryDelayMaxMs: max } = core.options;
  const whole = Math.min(max, first * 2 ** Math.min(tries - 1, 16));
  return whole / 2 + (whole / 2) * core.random.fraction();
}

/** True when a call on `entry` should move to `other`. */
export function isBetter(core: RouterCore, other: LinkEntry | null, entry: LinkEntry): boolean {
  return other !== null && other !== entry && core.table.isGood(other, core.now());
}

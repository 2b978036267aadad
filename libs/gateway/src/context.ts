/** The state that all calls of one router share. Calls have no other reference to the router. */
import {
  type Probe,
  Status,
  type StatusCode,
  type TimerWheel,
  backoffMs,
  withJitter,
} from '@conclave/base';
import type { ResponseBudget } from '@conclave/memory';
import type { RequestScheduler, RequestType } from '@conclave/overload';
import { EtcdError } from '@conclave/wire';
import type { ReadCache } from './cache/read-cache.js';
import type { SessionPool } from './calls/session-pool.js';
import type { LinkEntry } from './members/member-link.js';
import type { MemberTable } from './members/member-table.js';
import type { ReadBalancer } from './members/read-balancer.js';
import type { RevisionFloor } from './members/revision-floor.js';
import type { RouterOptions, RouterRandom } from './options.js';

/** A call that is waiting for a member to become available. */
export interface LinkWaiter {
  /**
   * Called when the state of the members changes. On success, the call removes itself from
   * `waiting`.
   */
  retry(): void;
}

/** A stream that stays open until the client or the router ends it. */
export interface LongStream {
  /** The client set `hasleader`. */
  readonly wantsLeader: boolean;
  ended(code: StatusCode, message: string): void;
}

export interface CallRejection {
  readonly code: StatusCode;
  readonly text: string;
}

export const OVERLOADED: CallRejection = {
  code: Status.RESOURCE_EXHAUSTED,
  text: EtcdError.TOO_MANY_REQUESTS,
};

export interface RouterContext {
  readonly options: RouterOptions;
  readonly random: RouterRandom;
  readonly probe: Probe;
  readonly members: MemberTable;
  readonly floor: RevisionFloor;
  readonly reads: ReadBalancer;
  readonly cache: ReadCache;
  readonly responses: ResponseBudget;
  readonly schedulers: Readonly<Record<RequestType, RequestScheduler>>;
  readonly timers: TimerWheel;
  readonly sessions: SessionPool;
  /** Calls for which no member is available. */
  readonly waiting: Set<LinkWaiter>;
  readonly streams: Set<LongStream>;
  now(): number;
  /** Counts a new call from a client and returns null, or returns the reason to reject it. */
  admit(requiresLeader: boolean): CallRejection | null;
  /** Must be called exactly once when a call ends. */
  closed(): void;
}

/**
 * Returns the delay before retry number `tries`, counted from 1: capped exponential backoff with
 * jitter.
 */
export function retryDelayMs(context: RouterContext, tries: number): number {
  const { retryDelayMs: first, retryDelayMaxMs: max } = context.options;
  return withJitter(backoffMs(tries - 1, first, max), context.random.fraction());
}

/** Reports whether no reachable member has had a leader for an election timeout. */
export function isLeaderless(context: RouterContext): boolean {
  return context.members.noLeaderForMs(context.now()) >= context.options.electionTimeoutMs;
}

/** Reports whether a call on `entry` should move to `other`. */
export function shouldMove(
  context: RouterContext,
  other: LinkEntry | null,
  entry: LinkEntry,
): boolean {
  return other !== null && other !== entry && context.members.isHealthy(other, context.now());
}

/** The options and ports of the router. Times are in milliseconds of the injected clock. */
import {
  ETCD_DEFAULTS,
  type Clock,
  type Probe,
  type Random,
  type Scheduler,
  requestTimeoutMs as memberTimeoutMs,
} from '@conclave/base';

/**
 * A gateway updates the request timeouts, `electionTimeoutMs` and `fragmentBytesMax` in place when its
 * members' settings change, so the router must not copy them.
 */
export interface RouterOptions {
  /** The interval between ticks while there is work. A much longer gap means that this process stalled. */
  readonly tickMs: number;
  /** The timeout of a call without a deadline. As in etcd, it is 5 s plus two election timeouts. */
  readonly requestTimeoutMs: number;
  /** The limit on a client's timeout. */
  readonly requestTimeoutMaxMs: number;
  /** The election timeout of the members. */
  readonly electionTimeoutMs: number;
  /** A member that has not reported for this long is avoided. */
  readonly silentMs: number;
  /**
   * Calls move away from a member that has had no leader for this long, if another member has one.
   */
  readonly leaderlessMs: number;
  /**
   * Streams end if no member has been reachable for this long. Only after that may the gateway
   * connect to a different cluster.
   */
  readonly orphanMs: number;
  /** The initial and the maximum delay of the exponential backoff between retries. */
  readonly retryDelayMs: number;
  readonly retryDelayMaxMs: number;
  /** The interval at which an unanswered watch progress request is repeated. */
  readonly progressRetryMs: number;
  /** The interval at which a watch stream requests progress by itself. */
  readonly idleProgressMs: number;
  /** With this many linearizable reads in flight, they are spread over all voting members. */
  readonly readsAtLeader: number;
  /**
   * This many reads of an event-loop iteration bypass the cache, unless the previous batch was
   * large. For so few reads, a validation costs more than it saves.
   */
  readonly readsBeforeCache: number;
  /** The memory for cached responses. */
  readonly cacheBytesMax: number;
  /** The memory for the permissions of clients that use the read cache. */
  readonly permissionBytesMax: number;
  /** The memory for large responses on their way to clients. */
  readonly responseBytesMax: number;
  readonly callsMax: number;
  /** Each session has a window of `SESSION_WINDOW` sequence numbers. */
  readonly sessionsMax: number;
  /** The limit on writes that are waiting for a session slot. */
  readonly writesWaitingMax: number;
  readonly watchersPerStreamMax: number;
  /** The memory for the create requests that one watch stream retains in order to resume. */
  readonly watchBytesMax: number;
  /** The memory for the events of shared watches that are retained for slow clients. */
  readonly sharedBytesMax: number;
  /** The fragment size for shared watches. The default equals that of a member. */
  readonly fragmentBytesMax: number;
  /** The limit on pending keepalives per stream. The client is paused at half of it. */
  readonly keepAlivesMax: number;
}

export const DEFAULT_ROUTER_OPTIONS: RouterOptions = Object.freeze({
  tickMs: 50,
  requestTimeoutMs: 7_000,
  requestTimeoutMaxMs: 60_000,
  electionTimeoutMs: ETCD_DEFAULTS.electionMs,
  silentMs: 1_000,
  leaderlessMs: 300,
  orphanMs: 10_000,
  retryDelayMs: 20,
  retryDelayMaxMs: 400,
  progressRetryMs: 500,
  idleProgressMs: 30_000,
  readsAtLeader: 256,
  readsBeforeCache: 1,
  cacheBytesMax: 64 * 1024 * 1024,
  permissionBytesMax: 16 * 1024 * 1024,
  responseBytesMax: 128 * 1024 * 1024,
  callsMax: 100_000,
  sessionsMax: 16,
  writesWaitingMax: 16_384,
  watchersPerStreamMax: 131_072,
  watchBytesMax: 64 * 1024 * 1024,
  sharedBytesMax: 32 * 1024 * 1024,
  fragmentBytesMax: 2 * 1024 * 1024,
  keepAlivesMax: 4_096,
});

/** Returns the options of a gateway whose members have this election timeout. */
export function gatewayOptions(electionTimeoutMs: number): RouterOptions {
  const requestTimeoutMs = memberTimeoutMs(electionTimeoutMs);
  const requestTimeoutMaxMs = Math.max(
    DEFAULT_ROUTER_OPTIONS.requestTimeoutMaxMs,
    requestTimeoutMs,
  );
  return { ...DEFAULT_ROUTER_OPTIONS, electionTimeoutMs, requestTimeoutMs, requestTimeoutMaxMs };
}

/**
 * The randomness for session IDs, lease IDs and jitter. In production, all bits of `uint64` must
 * come from system entropy, because two routers with the same session ID would receive each other's
 * responses.
 */
export type RouterRandom = Pick<Random, 'uint64' | 'fraction'>;

export interface RouterPorts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: RouterRandom;
  readonly probe: Probe;
}

/** The limits of the plain HTTP API. docs/reference/limits.md lists them. */
import type { BodyLimits } from '../body-reader.js';

const KIB = 1024;
const MIB = KIB * KIB;

export const PAGE_KEYS_MAX = 1_000;
/** Each large folder takes a Range request, and a page must be complete before its client times out. */
export const PAGE_REQUESTS_MAX = 100;
/** Each tag is a comparison, which counts toward `--max-txn-ops`. */
export const ENTITY_TAGS_MAX = 32;
/** The brackets, commas and colons of a transaction, each of which can become an object. */
export const TXN_TOKENS_MAX = 65_536;
/** The keys of a deleted prefix whose leases are removed at once. Those of further keys expire. */
export const CLEANED_KEYS_MAX = 1_000;
export const WAIT_SECONDS_MAX = 300;
export const TTL_SECONDS_MAX = 1_000_000_000;

/** The measured growth of a gateway's resident memory per subscriber, rounded up. */
export const PLAINTEXT_SUBSCRIBER_BYTES = 32 * KIB;
export const TLS_SUBSCRIBER_BYTES = 80 * KIB;
/** However much memory there is, subscribers leave some of a port's sockets to other clients. */
export const SUBSCRIBER_BYTES_MAX = 1_024 * MIB;

export interface PlainLimits extends BodyLimits {
  /** The timeout of each call. */
  readonly requestTimeoutMs: number;
  /** Concurrent requests, without the subscribers. */
  readonly requestsMax: number;
  /** The memory for event streams and waiting reads. */
  readonly subscriberBytesMax: number;
  /** A page ends with the key that reaches this size. */
  readonly pageBytes: number;
  /** The concurrent reads of pages, and those of each key. */
  readonly readsMax: number;
  /** For this long, the read of a long poll also vouches for equal polls, although a token may expire. */
  readonly validatedMs: number;
  /** A write whose client has disconnected is canceled at this age, when it is probably still queued. */
  readonly writeGraceMs: number;
  /** How long the lease of a failed write is retained for a repetition. */
  readonly cleanupDelayMs: number;
  /** Above this number of delayed cleanups, the oldest starts at once. */
  readonly cleanupsMax: number;
  /** The interval at which heartbeats and backlogs are checked. */
  readonly tickMs: number;
  /** A stream that has sent nothing for this many ticks sends a heartbeat. */
  readonly heartbeatTicks: number;
  /** The backlog of one stream above which backpressure applies. */
  readonly creditBytes: number;
  /** The total backlog of the clients that have not caught up for a whole tick. */
  readonly backlogBytesMax: number;
  /** A client that reads nothing for this long is disconnected. */
  readonly stalledMs: number;
}

export function plainLimits(messageBytesMax: number, requestTimeoutMs: number): PlainLimits {
  return Object.freeze({
    bodyBytesMax: messageBytesMax,
    bodyMs: 60_000,
    requestTimeoutMs,
    requestsMax: 16_384,
    subscriberBytesMax: SUBSCRIBER_BYTES_MAX,
    pageBytes: 512 * KIB,
    readsMax: 32,
    validatedMs: 1_000,
    writeGraceMs: 750,
    cleanupDelayMs: 30_000,
    cleanupsMax: 1_024,
    tickMs: 1_000,
    heartbeatTicks: 10,
    creditBytes: 64 * KIB,
    backlogBytesMax: Math.max(32 * MIB, 16 * messageBytesMax),
    stalledMs: 30_000,
  });
}

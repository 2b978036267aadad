/**
 * The protocol version of a link, which determines the frames that its two ends may send.
 *
 * The version is negotiated in the WebSocket upgrade, because released builds ignore an unknown HTTP
 * header but reject a `hello` frame with an additional field. The dialer sends its highest version, and
 * the listener responds with the version that both ends use.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { type TimelineStamp, type TimelineSummary, withoutProvisionalIds } from '@conclave/wire';

export const LinkVersion = {
  /** Every call uses `open`, `data`, `half-close` and `end` frames. */
  BASE: 1,
  /** Adds the `head`, `unary` and `answer` frames, which carry a small unary call in one frame. */
  UNARY_FRAMES: 2,
  /**
   * Snapshots may consist of files. The receiver opens them unchanged, so a build that changes how
   * states are stored needs a new version, and must send rows on links with an older one.
   * A `members` frame may include the commit delay.
   * A streamed response is preceded by a `length` frame.
   * The listener of `/raft` and `/link` may send its peers' addresses in text messages.
   */
  STATE_FILES: 3,
  /** On `/raft`, a frame with a large entry is sent in fragments. */
  RAFT_FRAGMENTS: 4,
  /** The listener of `/raft` may request reverse connections. */
  REVERSE_CONNECTIONS: 5,
  /** Raft messages, handshakes and `members` frames may carry positions in the timeline. */
  TIMELINE: 6,
  /** Positions before the first epoch may have provisional IDs, and `members` frames a recovery stamp. */
  PROVISIONAL_IDS: 7,
  /** `members` frames may report whether authentication is enabled. */
  AUTH_STATE: 8,
  /** Raft messages may carry timing stamps. */
  TIMING: 9,
  /** Every message, including the handshake, ends with a checksum. */
  CHECKSUMS: 10,
  /** `members` frames may carry the priorities of key prefixes. */
  PRIORITIES: 10,
  /** `members` frames may carry the revoked certificates. */
  REVOCATIONS: 10,
} as const;

export const LINK_VERSION_MAX = LinkVersion.CHECKSUMS;

export const LINK_VERSION_HEADER = 'conclave-link-version';

/** A gateway sends its Conclave version and commit in these headers, for `conclavectl upgrade status`. */
export const RELEASE_HEADER = 'conclave-version';
export const COMMIT_HEADER = 'conclave-commit';

/** A member sets this response header to request the client's address with every call of a gateway. */
export const CLIENT_ADDRESSES_HEADER = 'conclave-client-addresses';

/**
 * Builds that predate the header enable unary frames if the other end announces at least this feature
 * number. A gateway applies no log entries, so it always announces exactly this number.
 */
export const LEGACY_UNARY_FEATURE = 6;

/** Returns the highest version that both ends support, or null if the header is missing or invalid. */
export function negotiatedVersion(headers: IncomingHttpHeaders): number | null {
  const version = Number(headers[LINK_VERSION_HEADER]);
  const isValid = Number.isInteger(version) && version >= LinkVersion.BASE;
  return isValid ? Math.min(version, LINK_VERSION_MAX) : null;
}

/** Returns the version of a build that sends no header, given the feature number in its handshake. */
export function legacyVersion(feature: number): number {
  return feature >= LEGACY_UNARY_FEATURE ? LinkVersion.UNARY_FRAMES : LinkVersion.BASE;
}

/** Returns the frame or message with as much of its `timeline` field as the link's version supports. */
export function withTimelineIfSupported<
  T extends { readonly timeline?: TimelineStamp | TimelineSummary | undefined },
>(value: T, version: number | null): T {
  const { timeline } = value;
  if (timeline === undefined || (version ?? 0) >= LinkVersion.PROVISIONAL_IDS) return value;
  if (version !== LinkVersion.TIMELINE) return { ...value, timeline: undefined };
  return 'committed' in timeline ? { ...value, timeline: withoutProvisionalIds(timeline) } : value;
}

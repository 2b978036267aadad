/**
 * The protocol version of a link. The dialer sends its highest version in the WebSocket upgrade, and the
 * listener responds with the version that both ends use.
 */
import type { IncomingHttpHeaders } from 'node:http';

/** The version of the previous release. It has the same frames, but may run below `FEATURE_MIN`. */
export const LINK_VERSION_MIN = 10;
export const LINK_VERSION_MAX = 11;

export const LINK_VERSION_HEADER = 'conclave-link-version';

/** A gateway sends its Conclave version and commit in these headers. */
export const RELEASE_HEADER = 'conclave-version';
export const COMMIT_HEADER = 'conclave-commit';

/** A member sets this response header to request the client's address with every call of a gateway. */
export const CLIENT_ADDRESSES_HEADER = 'conclave-client-addresses';

/** Release 0.6.0 also has version 10, so it is recognized by what it reports. */
export const UNSUPPORTED_RELEASE = '0.6.0';

export const UNSUPPORTED_MEMBER =
  'a member from before release 0.7.0 cannot run beside this release. To upgrade, save a backup, ' +
  'stop all servers, and start the new release on all of them; see docs/guides/operators/upgrade.md';
export const UNSUPPORTED_GATEWAY =
  'a gateway from before release 0.7.0 cannot connect to this release; upgrade the gateway';
export const MISSING_HEADER_ADVICE = `If it is already upgraded, a proxy has removed the ${LINK_VERSION_HEADER} header`;

/** Returns the highest version that both ends support, or null if there is none. */
export function negotiatedVersion(headers: IncomingHttpHeaders): number | null {
  const version = Number(headers[LINK_VERSION_HEADER]);
  const isSupported = Number.isInteger(version) && version >= LINK_VERSION_MIN;
  return isSupported ? Math.min(version, LINK_VERSION_MAX) : null;
}

/** Reports whether the other end runs an older release than this one. */
export function isOlderVersion(version: number | null): boolean {
  return version !== LINK_VERSION_MAX;
}

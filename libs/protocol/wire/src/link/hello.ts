import type { Hello, LinkIdentity } from './frame.js';

/** What a member says first on each connection that it opens to member `to`. */
export function memberHello(identity: LinkIdentity, to: bigint): Hello {
  const { clusterId, memberId: from, incarnation, feature, name, peerURLs = [] } = identity;
  const ids = { clusterId, from, to, incarnation, session: 0n };
  return { type: 'hello', role: 'member', ...ids, feature, name, peerURLs };
}

/** Builds the commands that start a new member. */
import { shellWord } from '@conclave/base';
import type { Member } from '@conclave/wire';
import { usesTls } from './url-schemes.js';

/** Settings that the cluster does not know. */
export interface MemberStartOptions {
  readonly name: string;
  readonly dataDirectory: string;
  readonly clientURLs: string;
}

/** Returns `name=url` for every member, starting with the new one. */
function initialCluster(name: string, added: Member, members: readonly Member[]): string {
  const others = members.filter((m) => m.ID !== added.ID);
  return urlsByName([{ ...added, name }, ...others]);
}

function urlsByName(members: readonly Member[]): string {
  return members.flatMap((m) => m.peerURLs.map((url) => `${m.name}=${url}`)).join(',');
}

/** Returns the environment variables for a new member. */
export function joinEnvironment(name: string, added: Member, members: readonly Member[]): string {
  return [
    `ETCD_NAME="${name}"`,
    `ETCD_INITIAL_CLUSTER="${initialCluster(name, added, members)}"`,
    `ETCD_INITIAL_ADVERTISE_PEER_URLS="${added.peerURLs.join(',')}"`,
    'ETCD_INITIAL_CLUSTER_STATE="existing"',
  ].join('\n');
}

/** A member cannot listen on a host name, and only the operator knows the right interface. */
function listenUrls(urls: readonly string[]): string {
  const named = /^(https?:\/\/)(?!(?:localhost|[\d.]+):|\[)[^:/]+/;
  return shellWord(urls.map((url) => url.replace(named, '$1LISTEN_IP')).join());
}

/** Names the flags that `startCommandLines` cannot know. Without them, a member may be unprotected. */
export function otherFlagsText(members: readonly Member[]): string {
  const hasTls = members.some((one) => [...one.peerURLs, ...one.clientURLs].some(usesTls));
  const tls = hasTls ? ', including all TLS and client certificate flags' : '';
  return `Add the other flags that the existing members use${tls}. Omit their --initial-cluster and --discovery flags.`;
}

/** Returns the shell command that starts a new member. */
export function startCommandLines(
  { name, dataDirectory, clientURLs }: MemberStartOptions,
  added: Member,
  members: readonly Member[],
): readonly string[] {
  const peers = shellWord(added.peerURLs.join(','));
  const clients = shellWord(clientURLs);
  const listenPeers = listenUrls(added.peerURLs);
  const listenClients = listenUrls(clientURLs.split(','));
  return [
    `conclave-node --name ${shellWord(name)} --data-dir ${shellWord(dataDirectory)} \\`,
    `  --listen-peer-urls ${listenPeers} --initial-advertise-peer-urls ${peers} \\`,
    `  --listen-client-urls ${listenClients} --advertise-client-urls ${clients} \\`,
    `  --initial-cluster ${shellWord(initialCluster(name, added, members))} \\`,
    '  --initial-cluster-state existing',
  ];
}

/** Builds the commands that start a new member or restore a backup. */
import { shellWord } from '@conclave/base';
import type { Member } from '@conclave/wire';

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

/** Returns the shell command that starts a new member. */
export function startCommandLines(
  { name, dataDirectory, clientURLs }: MemberStartOptions,
  added: Member,
  members: readonly Member[],
): readonly string[] {
  const peers = shellWord(added.peerURLs.join(','));
  const clients = shellWord(clientURLs);
  return [
    `conclave-node --name ${shellWord(name)} --data-dir ${shellWord(dataDirectory)} \\`,
    `  --listen-peer-urls ${peers} --initial-advertise-peer-urls ${peers} \\`,
    `  --listen-client-urls ${clients} --advertise-client-urls ${clients} \\`,
    `  --initial-cluster ${shellWord(initialCluster(name, added, members))} \\`,
    '  --initial-cluster-state existing',
  ];
}

/** Describes the cluster to create from a backup. */
export interface RestoreCommandOptions {
  readonly file: string;
  /** A cluster token that has not been used before. */
  readonly token: string;
  readonly members: readonly Member[];
}

/** Returns the shell command that creates one member's data directory. */
export function restoreCommandLines(
  { file, token, members }: RestoreCommandOptions,
  { name, peerURLs }: Member,
): readonly string[] {
  return [
    `conclavectl snapshot restore ${shellWord(file)} \\`,
    `  --name ${shellWord(name)} --data-dir ${shellWord(`${name}.restored`)} \\`,
    `  --initial-cluster ${shellWord(urlsByName(members))} \\`,
    `  --initial-cluster-token ${shellWord(token)} \\`,
    `  --initial-advertise-peer-urls ${shellWord(peerURLs.join(','))}`,
  ];
}

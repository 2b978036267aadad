/** What a member that was just added is started with. Pure. */
import { shellWord } from '@conclave/base';
import type { Member } from '@conclave/wire';

/** What only whoever starts it knows. */
export interface MemberStartOptions {
  readonly name: string;
  readonly dataDirectory: string;
  readonly clientURLs: string;
}

/** `name=url` of every member, the new one first. */
function initialCluster(name: string, added: Member, members: readonly Member[]): string {
  const others = members.filter((m) => m.ID !== added.ID);
  return urlsByName([{ ...added, name }, ...others]);
}

function urlsByName(members: readonly Member[]): string {
  return members.flatMap((m) => m.peerURLs.map((url) => `${m.name}=${url}`)).join(',');
}

/** The environment that a new member is started with. */
export function joiningText(name: string, added: Member, members: readonly Member[]): string {
  return [
    `ETCD_NAME="${name}"`,
    `ETCD_INITIAL_CLUSTER="${initialCluster(name, added, members)}"`,
    `ETCD_INITIAL_ADVERTISE_PEER_URLS="${added.peerURLs.join(',')}"`,
    'ETCD_INITIAL_CLUSTER_STATE="existing"',
  ].join('\n');
}

/** The command that a new member is started with, in lines for a shell. */
export function startingLines(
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

/** A new cluster out of a backup. */
export interface RestoreCommandOptions {
  readonly file: string;
  /** One that no cluster had before. */
  readonly token: string;
  readonly members: readonly Member[];
}

/** The command that makes the data of one of its members, in lines for a shell. */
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

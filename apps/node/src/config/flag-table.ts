/** The flags of a member: every flag of etcd 3.4 to 3.8, and Conclave's own. */
import { FEED_FLAGS } from '@conclave/feed';
import { FlagReader, type ServerFlagTable, defineFlags } from '@conclave/process';
import { CLUSTERING } from './flags/clustering.js';
import { MEMBER } from './flags/member.js';
import { MONITORING } from './flags/monitoring.js';
import { OTHER } from './flags/other.js';
import { SECURITY } from './flags/security.js';
import { ALIASES, OBSOLETE } from './old-flags.js';

const GROUPS = [
  ['Member', MEMBER],
  ['Clustering', CLUSTERING],
  ['Security', SECURITY],
  ['Monitoring and logging', MONITORING],
  ['Change feed', defineFlags(FEED_FLAGS)],
  ['Other', OTHER],
] as const;

export type NodeFlag = (typeof GROUPS)[number][1][number];
export type NodeFlags = FlagReader<NodeFlag>;

/** All flags, in the order of the help text. */
export const FLAG_GROUPS: readonly (readonly [title: string, flags: readonly NodeFlag[]])[] =
  GROUPS;

export const FLAG_TABLE: ServerFlagTable<NodeFlag> = {
  program: 'conclave-node',
  flags: FLAG_GROUPS.flatMap(([, flags]) => flags),
  envPrefixes: ['CONCLAVE_', 'ETCD_'],
  followsEtcd: true,
  aliases: ALIASES,
  obsolete: OBSOLETE,
  otherVariables: [
    'CONCLAVE_CONFIG_FILE',
    'ETCD_CONFIG_FILE',
    'ETCD_UNSUPPORTED_ARCH',
    'ETCD_VERIFY',
    'ETCD_VERSION',
  ],
};

/** Reads the default of each flag. */
export const DEFAULT_FLAGS: NodeFlags = new FlagReader(FLAG_TABLE.flags, new Map());

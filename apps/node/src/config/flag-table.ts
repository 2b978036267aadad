/** The flags of a member: every flag of etcd 3.4 to 3.8, and Conclave's own. */
import { FEED_FLAGS } from '@conclave/feed';
import type { Flag } from '@conclave/process';
import { CLUSTERING } from './flags/clustering.js';
import { MEMBER } from './flags/member.js';
import { MONITORING } from './flags/monitoring.js';
import { OTHER } from './flags/other.js';
import type { Row, Support } from './flags/row.js';
import { SECURITY } from './flags/security.js';

export interface NodeFlag extends Flag {
  readonly support: Support;
}

const FEED: readonly Row[] = FEED_FLAGS.map(([name, type, fallback, help]) => {
  return [name, type, fallback, 'built', help];
});

function flagOf(row: Row): NodeFlag {
  const [name, type, fallback, support, help, values] = row;
  return { name, type, fallback, support, help, ...(values ? { values } : {}) };
}

/** All flags, in the order of the help text. */
export const FLAG_GROUPS: readonly (readonly [string, readonly NodeFlag[]])[] = [
  ['Member', MEMBER.map(flagOf)],
  ['Clustering', CLUSTERING.map(flagOf)],
  ['Security', SECURITY.map(flagOf)],
  ['Monitoring and logging', MONITORING.map(flagOf)],
  ['Change feed', FEED.map(flagOf)],
  ['Other', OTHER.map(flagOf)],
];

export const FLAGS: ReadonlyMap<string, NodeFlag> = new Map(
  FLAG_GROUPS.flatMap(([, flags]) => flags).map((flag) => [flag.name, flag]),
);

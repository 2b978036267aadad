/** The flags of the membership, maintenance and upgrade subcommands. */
import { flagsOf } from '../../shared/flags/flag-table.js';
import { FILE_HASH } from '../etcdutl/flags.js';

export const MEMBER = flagsOf([
  ['peer-urls', 'URLS', '', 'comma-separated peer URLs of the member'],
  ['name', 'NAME', '', 'name of the new member; defaults to the name of the old one'],
  ['learner', '', '', 'add the member as a learner and do not promote it'],
  ['wait-timeout', 'DURATION', '10m', 'how long to wait for the new member to catch up'],
  ['force', '', '', 'proceed if the old member is running or missing, or another learner exists'],
  [
    'ignore-missing',
    '',
    '',
    'skip members that are not in the cluster, and retry transient errors',
  ],
  ['consistency', 'l|s', 'l', 'linearizable (l) or serializable (s) read'],
]);

/** For subcommands that query each endpoint separately. */
export const ENDPOINTS = flagsOf([
  ['cluster', '', '', 'use all endpoints from the cluster member list'],
]);

export const HASHKV = [...ENDPOINTS, ...FILE_HASH];

export const DEFRAG = [
  ...ENDPOINTS,
  ...flagsOf([['data-dir', 'DIR', '', 'data directory of a stopped etcd member']]),
];

export const COMPACTION = flagsOf([
  ['physical', '', '', 'wait until the old revisions are removed from storage'],
]);

declare module '../../shared/flags/flag-table.js' {
  interface FlagTables {
    cluster: typeof MEMBER | typeof ENDPOINTS | typeof HASHKV | typeof DEFRAG | typeof COMPACTION;
  }
}

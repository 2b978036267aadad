/** The flags and the final report of the subcommands that create a member of a new cluster. */
import * as path from 'node:path';
import type { NewMember, NewMemberReport } from '@conclave/migration';
import {
  GAP_MODES,
  type GapMode,
  REUSED_REVISIONS_WARNING,
  revisionBound,
} from '@conclave/statemachine';
import type { Flags } from './parse-flags.js';

/** Returns an error message if the flags are invalid. */
export function readNewMember(flags: Flags): NewMember | string {
  const name = flags.text('name');
  const advertised = flags.text('initial-advertise-peer-urls').split(',').map(bareUrl);
  const initialCluster = readCluster(
    flags.given('initial-cluster') ?? `${name}=http://localhost:2380`,
  );
  if (typeof initialCluster === 'string') return initialCluster;
  const self = initialCluster.find((member) => member.name === name);
  if (self === undefined) return `couldn't find local name "${name}" in the initial cluster`;
  const own = [...self.peerURLs].sort().join();
  if (own !== [...advertised].sort().join()) {
    return (
      `--initial-cluster has ${name}=${own}, ` +
      `but --initial-advertise-peer-urls is ${advertised.join()}; they must match`
    );
  }
  const bump = flags.text('bump-revision');
  const bumpRevision = /^\d{1,15}$/.test(bump) ? Number(bump) : NaN;
  if (!Number.isSafeInteger(bumpRevision))
    return `--bump-revision must be a non-negative integer, got "${bump}"`;
  if (bumpRevision > 0 !== flags.bool('mark-compacted')) {
    return '--mark-compacted and --bump-revision N must be used together';
  }
  return {
    dataDir: path.normalize(flags.given('data-dir') ?? `${name}.etcd`),
    name,
    initialCluster,
    token: flags.text('initial-cluster-token'),
    bumpRevision,
    revisionGap: 'off',
  };
}

/** Also reads `--wal-dir`, as the directory of the new member's log, and `--revision-gap`. */
export function readRestoredMember(flags: Flags, defaultGap: GapMode): NewMember | string {
  const member = readNewMember(flags);
  const walDir = flags.text('wal-dir');
  if (typeof member === 'string') return member;
  const gap = flags.given('revision-gap') ?? defaultGap;
  const revisionGap = GAP_MODES.find((mode) => mode === gap);
  if (revisionGap === undefined) return `--revision-gap must be on, off or finalize, got "${gap}"`;
  return { ...member, revisionGap, ...(walDir !== '' && { walDir: path.resolve(walDir) }) };
}

/** Returns the warning for a restore after which revisions can repeat, or null. */
export function reusedRevisionsWarning(report: NewMemberReport, member: NewMember): string | null {
  if (report.hasRevisionGap) return null;
  if (member.bumpRevision > 0) {
    if (report.revision >= revisionBound(Date.now())) return null;
    return (
      `Warning: if the cluster was recovered after this backup, clients have seen revisions above ${report.revision}. ` +
      'In that case, restore every member with --revision-gap=on'
    );
  }
  return `Warning: ${REUSED_REVISIONS_WARNING}. If clients keep running, restore every member with --revision-gap=on`;
}

/** Parses `name=url,name=url`. A repeated name has several URLs. */
function readCluster(text: string): NewMember['initialCluster'] | string {
  const members = new Map<string, string[]>();
  for (const pair of text.split(',')) {
    const at = pair.indexOf('=');
    const url = bareUrl(pair.slice(at + 1));
    if (at < 1 || !/^(https?:\/\/|unix)/.test(url)) {
      return `--initial-cluster entries must be NAME=URL, got "${pair}"`;
    }
    const name = pair.slice(0, at).trim();
    members.set(name, [...(members.get(name) ?? []), url]);
  }
  const all = [...members.values()].flat();
  if (new Set(all).size < all.length) return '--initial-cluster contains a duplicate URL';
  return [...members].map(([name, peerURLs]) => ({ name, peerURLs }));
}

/** Normalizes a URL as a member does, because member IDs are derived from URLs. */
function bareUrl(text: string): string {
  return text.trim().replace(/\/$/, '');
}

/** `action` is the past participle that starts the report: `restored` or `migrated`. */
export function newMemberLines(
  action: string,
  report: NewMemberReport,
  { dataDir }: NewMember,
): readonly string[] {
  const { memberId, clusterId, revision, compactRevision, hash, keys } = report;
  return [
    `${action} member ${memberId} of cluster ${clusterId} into ${dataDir}`,
    `revision ${revision}, compacted ${compactRevision}, ${keys} keys, hash ${hash}`,
  ];
}

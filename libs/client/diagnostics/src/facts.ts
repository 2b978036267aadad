/**
 * The input and output of the health checks. A fact that could not be collected is null, and checks
 * skip it.
 */
import { escapeText } from '@conclave/base';
import type {
  AlarmMember,
  HashKVResponse,
  Member,
  QuotaListResponse,
  StatusResponse,
} from '@conclave/wire';
import type { Advice, AdvicePart } from './advice/advice.js';
import type { MetricsText } from './metrics-text.js';

/** The facts that membership changes need. */
export interface MemberStatusFacts {
  readonly member: Member;
  /** Null if the member did not respond, or a different member responded at its URL. */
  readonly status: StatusResponse | null;
}

export interface MemberFacts extends MemberStatusFacts {
  /** The URL at which the member responded, or null. */
  readonly url: string | null;
  /** One message for each advertised URL that does not reach the member. */
  readonly faults: readonly string[];
  readonly metrics: MetricsText | null;
  /** How far the member's clock is ahead of the local one, accurate to about a second. */
  readonly clockMs: number | null;
  /** When the member's server certificate expires, as Unix time in milliseconds. */
  readonly certificateEndMs: number | null;
  readonly hash: HashKVResponse | null;
  /** From `/debug/vars`, without secrets. Absent unless the member runs the previous release. */
  readonly commandLine?: readonly string[];
}

export interface GatewayFacts {
  /** The URL at which the gateway responded. */
  readonly url: string;
  readonly metrics: MetricsText;
}

export interface PrefixFacts {
  readonly prefix: string;
  readonly keys: number;
  /** Uncompacted versions, including tombstones. Excludes nested prefixes. */
  readonly versions: number;
  /** Excludes history and nested prefixes. */
  readonly bytesEstimate: number;
  /** Includes nested prefixes, like the usage of a quota. */
  readonly total: { readonly keys: number; readonly bytes: number; readonly historyBytes: number };
}

export interface BackupFacts {
  /** Unix time in milliseconds. */
  readonly atMs: number;
  readonly bytes: number;
}

export interface SilentEndpoint {
  readonly url: string;
  /** The error, for display only. */
  readonly fault: string;
  /** Absent if the cause is unknown. */
  readonly cause?: 'certificate-revoked' | 'no-usable-member';
}

/** What is known if no endpoint returned its status. */
export interface EndpointFacts extends Pick<ClusterFacts, 'silent'> {
  /** Endpoints whose metrics report no leader. With authentication, only metrics work without one. */
  readonly leaderless?: readonly string[];
  /** The check was given peer URLs, and has tried them too. */
  readonly hasPeerUrls?: boolean;
  /** The check was given data directories. */
  readonly hasDataDirs?: boolean;
}

export interface ClusterFacts {
  readonly members: readonly MemberFacts[];
  /** The gateways that the check connected to. Other gateways are not checked. */
  readonly gateways?: readonly GatewayFacts[];
  /** The deployment includes gateways, even if no member has seen one since it started. */
  readonly expectsGateways?: boolean;
  /** Each member's host also runs one gateway, as with Compose on three hosts. */
  readonly hasGatewayPerMember?: boolean;
  /** Configured endpoints that did not respond. */
  readonly silent: readonly SilentEndpoint[];
  /** Why a linearizable read failed; '' if it succeeded; null if permission was denied. */
  readonly readFault: string | null;
  /** Why a request that goes through the Raft log failed; '' if it succeeded; null if none was sent. */
  readonly writeFault: string | null;
  readonly alarms: readonly AlarmMember[] | null;
  readonly authEnabled: boolean | null;
  readonly leases: number | null;
  /** The largest prefixes, or null if no member reported them. */
  readonly prefixes: readonly PrefixFacts[] | null;
  /** The quotas by prefix, as reported by each member that was queried and supports them. */
  readonly quotas: readonly QuotaListResponse[];
  /**
   * The newest usable backup in the members' directories. Null if there is none or they were not checked.
   */
  readonly backup: BackupFacts | null;
  /** Set if the directories were checked. A listing replaces metrics, whose file may be corrupt. */
  readonly backupListings?: {
    /** The members that did not respond. */
    readonly missing: readonly bigint[];
    /** Includes the corrupt ones. */
    readonly files: number;
  };
  /** A reachable member returned no hash, or one with a different compaction revision. */
  readonly isHashIncomplete?: boolean;
  /** The check used a client certificate, so access without one was not tested. */
  readonly showedCertificate: boolean;
  readonly nowMs: number;
}

/** Severity, as it appears in JSON output. `trouble` is displayed as "critical". */
export type FindingLevel = 'trouble' | 'warning' | 'note';

/** Scripts depend on these codes. docs/guides/operators/troubleshooting.md explains each one. */
export const CODES = [
  'no-answer',
  'no-quorum',
  'forked',
  'no-leader',
  'no-reads',
  'no-writes',
  'migrating',
  'migrated',
  'disk-stalled',
  'status-error',
  'cut-off',
  'member-down',
  'not-started',
  'not-joined',
  'not-from-here',
  'dead-url',
  'silent-endpoint',
  'localhost-urls',
  'mixed-tls',
  'tls-changed',
  'peer-url-mismatch',
  'address-changed',
  'leader-changes',
  'behind',
  'learner',
  'standby',
  'standby-missing',
  'one-member',
  'even-members',
  'no-compaction',
  'no-space',
  'quota-near',
  'memory-near',
  'client-memory',
  'space-reserved',
  'prefix-full',
  'prefix-near',
  'prefix-rate-limited',
  'prefix-history',
  'corrupt',
  'hash-differs',
  'hash-skipped',
  'no-backup',
  'backup-old',
  'backup-key',
  'backup-failing',
  'backup-behind',
  'backup-partial',
  'backup-not-shared',
  'backup-gap',
  'backup-objects-lost',
  'backup-verification-failed',
  'backup-unverified',
  'backup-forked',
  'restore-skipped',
  'token-conflict',
  'discovery-failing',
  'discovery-unpublished',
  'many-leases',
  'many-watches',
  'slow-watches',
  'overloaded',
  'slow-disk',
  'slow-cpu',
  'slow-member',
  'few-files',
  'clocks-apart',
  'certificate-ends',
  'hosts-differ',
  'host-service-failing',
  'check-failed',
  'versions-differ',
  'upgrade-pending',
  'open-to-all',
  'default-feed-token',
  'feed-interrupted',
  'feed-stopped',
  'feed-storage',
  'feed-state-too-large',
  'setting-ignored',
  'accepts-plaintext',
  'gateway-forked',
  'gateway-tls',
  'gateway-unproven',
  'gateways-gone',
  'gateways-missing',
] as const;

export interface Finding {
  readonly level: FindingLevel;
  readonly code: (typeof CODES)[number];
  readonly what: string;
  readonly why: string;
  /** The recommended action, most effective step first. */
  readonly cure: Advice;
  /** Set if writes fail right now, either on every member or on some members. */
  readonly rejectsWrites?: 'cluster' | 'member';
  /** Set if the usual action is unsafe or impossible until another problem is resolved. */
  readonly isBlocked?: true;
  /** The display name of the unreachable member, in a `member-down` finding. */
  readonly member?: string;
  /** The member that the action lets rejoin without its data. */
  readonly rejoins?: string;
}

/** A finding whose advice is rendered for a deployment. */
export interface Diagnosis extends Finding {
  readonly cure: string;
  readonly parts: readonly AdvicePart[];
  /** The commands that let the member in `rejoins` rejoin. */
  readonly commands?: readonly string[];
}

/** Sorts naturally: n2 before n10. */
export function compareMemberNames(
  a: Pick<MemberFacts, 'member'>,
  b: Pick<MemberFacts, 'member'>,
): number {
  return memberDisplayName(a).localeCompare(memberDisplayName(b), 'en', { numeric: true });
}

/** Returns the member's name, or its ID in hex if it has no name. */
export function memberDisplayName({ member }: Pick<MemberFacts, 'member'>): string {
  return member.name === '' ? member.ID.toString(16) : escapeText(member.name);
}

/** `label` is a member's label for a gateway: "NAME at ADDRESS", where the default name is "gateway". */
export function gatewayDisplayName(label: string): string {
  return `the gateway ${escapeText(label).replace(/^gateway /, '')}`;
}

/** Returns the members and the gateways that the check has connected to. */
export function serversOf({
  members,
  gateways = [],
}: ClusterFacts): { readonly name: string; readonly metrics: MetricsText | null }[] {
  return [
    ...members.map((one) => ({ name: memberDisplayName(one), metrics: one.metrics })),
    ...gateways.map(({ url, metrics }) => ({ name: `the gateway at ${escapeText(url)}`, metrics })),
  ];
}

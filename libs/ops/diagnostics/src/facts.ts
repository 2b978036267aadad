/** What is known of a cluster when it is judged. What could not be learned is null, and not judged. */
import { shownText } from '@conclave/base';
import type { AlarmMember, HashKVResponse, Member, StatusResponse } from '@conclave/wire';
import type { MetricsText } from './metrics-text.js';

/** Who answers, which is all that changes of members need to know. */
export interface Seen {
  readonly member: Member;
  /** Null: it does not answer as this member. */
  readonly status: StatusResponse | null;
}

export interface MemberFacts extends Seen {
  /** Where it answered; null: nowhere. */
  readonly url: string | null;
  /** Its advertised URLs that do not lead to it, with the reason. */
  readonly faults: readonly string[];
  readonly metrics: MetricsText | null;
  /** Its clock before ours, in milliseconds, to a second or so. */
  readonly clockMs: number | null;
  /** When the certificate that it shows ends, in milliseconds since 1970. */
  readonly certificateEndMs: number | null;
  readonly hash: HashKVResponse | null;
}

export interface PrefixFacts {
  readonly prefix: string;
  readonly keys: number;
  readonly bytesEstimate: number;
}

export interface BackupFacts {
  /** Milliseconds since 1970. */
  readonly atMs: number;
  readonly bytes: number;
}

export interface ClusterFacts {
  readonly members: readonly MemberFacts[];
  /** Endpoints that were given and do not answer, with the reason. */
  readonly silent: readonly { readonly url: string; readonly fault: string }[];
  /** Why a read that needs a quorum failed; '' if it did not; null: we may not read. */
  readonly readFault: string | null;
  /** Why a request that goes through the Raft log failed; '' if it succeeded; null if none was sent. */
  readonly writeFault: string | null;
  readonly alarms: readonly AlarmMember[] | null;
  readonly authEnabled: boolean | null;
  readonly leases: number | null;
  /** The largest, where a member tells; null: none does. */
  readonly prefixes: readonly PrefixFacts[] | null;
  /** The newest in the backup directories of the members; null: nobody has looked, or there is none. */
  readonly backup: BackupFacts | null;
  /** We showed a certificate, so nobody knows how those without one fare. */
  readonly showedCertificate: boolean;
  readonly nowMs: number;
}

/** Severity, as it appears in JSON output. `trouble` is displayed as "critical". */
export type Level = 'trouble' | 'warning' | 'note';

/** Stable, for scripts. docs/guides/operators/troubleshooting.md says more about each. */
export const CODES = [
  'no-answer',
  'no-quorum',
  'no-leader',
  'no-reads',
  'no-writes',
  'migrating',
  'disk-stalled',
  'status-error',
  'cut-off',
  'member-down',
  'not-started',
  'not-from-here',
  'dead-url',
  'silent-endpoint',
  'localhost-urls',
  'leader-changes',
  'behind',
  'learner',
  'one-member',
  'even-members',
  'no-space',
  'quota-near',
  'corrupt',
  'hash-differs',
  'no-backup',
  'backup-old',
  'many-leases',
  'many-watches',
  'slow-watches',
  'slow-disk',
  'slow-cpu',
  'few-files',
  'clocks-apart',
  'certificate-ends',
  'versions-differ',
  'open-to-all',
] as const;

export interface Finding {
  readonly level: Level;
  readonly code: (typeof CODES)[number];
  readonly what: string;
  readonly why: string;
  /** The recommended action, most effective step first. `cureParts` extracts the commands. */
  readonly cure: string;
  /** Set if writes fail right now, either on every member or on some members. */
  readonly rejectsWrites?: 'cluster' | 'member';
}

/** For a list that people read: n2 before n10. */
export function byName(a: Pick<MemberFacts, 'member'>, b: Pick<MemberFacts, 'member'>): number {
  return nameOf(a).localeCompare(nameOf(b), 'en', { numeric: true });
}

/** As people know it: by its name, or by its id if it has none. */
export function nameOf({ member }: Pick<MemberFacts, 'member'>): string {
  return member.name === '' ? member.ID.toString(16) : shownText(member.name);
}

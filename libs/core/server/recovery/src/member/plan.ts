/** What a member does when it starts. The log, `--dry-run` and `conclavectl doctor` print this value. */
import type { KnownPeer } from '../formats/identities.js';
import type { BootstrapDecision, MemberStatus, ReportedMember } from '../formats/join-messages.js';
import type { UnusableData } from '../formats/join-record.js';
import type { RecoveryRequest } from '../formats/recovery-request.js';
import type { Observations } from './facts.js';

export interface NewMember {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** The members that are known before the log lists them. */
  readonly known: readonly KnownPeer[];
}

export interface Admission {
  readonly leader: MemberStatus;
  readonly predecessor: ReportedMember | null;
  /** The data that is moved aside once the leader has added the new member. */
  readonly replaced: UnusableData | null;
}

type Action =
  /** Runs on the existing data. `force` removes the other members, and `copy` also moves this one. */
  | { readonly type: 'continue' | 'force' | 'copy' }
  /** Converts a directory of `etcdutl snapshot restore`, and decides again. */
  | { readonly type: 'convert' }
  /** Drops or adopts the request, and decides again. `move` and `copy` preserve the data first. */
  | {
      readonly type: 'prepare';
      readonly request: RecoveryRequest;
      readonly step: 'drop' | 'adopt' | 'move' | 'copy';
    }
  | (NewMember & {
      readonly type: 'bootstrap' | 'restore';
      readonly restorePoint: string | null;
      /** Null for a requested restore without `--auto-join`. */
      readonly decision: BootstrapDecision | null;
    })
  /** Starts as a member that an operator has added. */
  | (NewMember & { readonly type: 'join' })
  | (Admission & { readonly type: 'join' | 'replace' })
  /** Observes and decides again. `activity` is the message in the log. */
  | { readonly type: 'wait'; readonly activity: string; readonly needsOperator?: boolean }
  /** Exits with the data unchanged. The code `has-quorum` is recorded, and holds for later starts. */
  | { readonly type: 'refuse'; readonly code?: string | undefined };

export interface Warning {
  readonly message: string;
  readonly advice: string;
  /** The operator may expect restored data, so the member also reports this in a metric. */
  readonly isSkippedRestore?: boolean;
}

export type Plan = Action & {
  readonly reason: string;
  /** How to end a wait. It may contain the discovery token, so it is logged, but never served. */
  readonly advice?: string | undefined;
  readonly warnings?: readonly Warning[];
};

export type Decision = Plan | { readonly type: 'observe'; readonly fact: keyof Observations };

export function observe(fact: keyof Observations): Decision {
  return { type: 'observe', fact };
}

export function refuse(reason: string, code?: string): Plan {
  return { type: 'refuse', reason, code };
}

export function waitToJoin(reason: string): Plan & { readonly type: 'wait' } {
  return { type: 'wait', activity: 'waiting to join the cluster', reason };
}

export function warn(decision: Decision, ...added: readonly Warning[]): Decision {
  if (decision.type === 'observe' || added.length === 0) return decision;
  return { ...decision, warnings: [...added, ...(decision.warnings ?? [])] };
}

export function describePlan({ type, reason, advice: next, warnings = [] }: Plan): string {
  const lines = warnings.map(({ message, advice }) => `warning: ${message}: ${advice}`);
  if (next !== undefined) lines.unshift(`advice: ${next}`);
  return [`plan: ${type}`, `reason: ${reason}`, ...lines].join('\n');
}

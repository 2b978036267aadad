/** Builds the facts of healthy members, with overrides. */
import { Member, ResponseHeader, type StatusErrorKind, StatusResponse } from '@conclave/wire';
import type { MemberFacts } from '../facts.js';
import { MetricsText } from '../metrics-text.js';

export const NOW_MS = Date.parse('2026-06-01T12:00:00Z');
const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;

export type MemberOverrides = Partial<Omit<MemberFacts, 'metrics' | 'member'>> & {
  readonly metrics?: string;
  readonly member?: Partial<Member>;
};

/** Returns the facts of member `n`. */
export function memberOf(n: number, overrides: MemberOverrides = {}): MemberFacts {
  const ID = BigInt(n);
  const url = `http://10.0.0.${n}:2379`;
  const clientURLs = [url];
  const peerURLs = [`http://10.0.0.${n}:2380`];
  const header = ResponseHeader.create({ memberId: ID, revision: 9 });
  const known = { version: '3.7.0', leader: 1n, raftIndex: 100, raftAppliedIndex: 100 };
  return {
    url,
    faults: [],
    clockMs: 0,
    certificateEndMs: null,
    hash: null,
    status: StatusResponse.create({ ...known, header, dbSizeInUse: 10, dbSizeQuota: 1_000 }),
    ...overrides,
    member: Member.create({ ID, name: `n${n}`, clientURLs, peerURLs, ...overrides.member }),
    metrics: new MetricsText(
      `etcd_disk_backend_snapshot_duration_seconds_count 1\n${overrides.metrics ?? ''}\n` +
        'conclave_server_unproven_peer_refused_timestamp_seconds 0',
    ),
  };
}

export const DOWN: MemberOverrides = { url: null, status: null, faults: ['timeout'] };
export const LEARNER: MemberOverrides = { member: { isLearner: true } };

/**
 * One character per member: `x` is down, `l` is a learner, and any other is healthy. The first is
 * the leader.
 */
export function clusterOf(members: string): readonly MemberFacts[] {
  return [...members].map((kind, i) => {
    return memberOf(i + 1, kind === 'x' ? DOWN : kind === 'l' ? LEARNER : {});
  });
}

/** The fields of a status with one error of this kind. */
export function errorOf(kind: StatusErrorKind, peerID = 0n): Partial<StatusResponse> {
  return { errors: ['conclave: an error'], errorDetails: [{ index: 0, kind, peerID }] };
}

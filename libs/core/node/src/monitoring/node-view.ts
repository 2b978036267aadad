import { hexId } from '@conclave/base';
import type { NodeVersions, NodeView } from '@conclave/client-endpoints';
import { ALARM_NAMES } from '@conclave/member';
import type { Replica } from '@conclave/replica';

/** The member state that the health, version and debug endpoints report. */
export function nodeView(replica: Replica, etcdVersion: string): NodeView {
  return {
    clusterId: () => hexId(replica.clusterId),
    versions(): NodeVersions {
      const { clusterVersion } = replica.machine;
      const cluster = clusterVersion === '' ? null : clusterVersion;
      return { server: etcdVersion, cluster, storage: cluster };
    },
    alarms: () => replica.machine.alarms.map((a) => ALARM_NAMES[a.alarm] ?? 'UNKNOWN'),
    hasLeader: () => replica.leaderId !== 0n,
    isLearner: () => replica.isLearner,
    isAuthEnabled: () => replica.machine.auth.isEnforced,
    debugVars: () => ({ 'raft.status': raftStatus(replica) }),
  };
}

/** The field names are etcd's. */
function raftStatus(replica: Replica): object {
  const progress: Record<string, object> = {};
  if (replica.isLeader) {
    for (const { id } of replica.machine.members) {
      progress[id.toString(16)] = { match: replica.matchIndex(id) ?? 0 };
    }
  }
  return {
    id: replica.memberId.toString(16),
    term: replica.term,
    commit: replica.commitIndex,
    lead: replica.leaderId.toString(16),
    raftState: replica.isLeader ? 'StateLeader' : 'StateFollower',
    applied: replica.appliedIndex,
    progress,
  };
}

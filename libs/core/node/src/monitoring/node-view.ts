import { statfs } from 'node:fs';
import { hexId } from '@conclave/base';
import type { NodeVersions, NodeView } from '@conclave/client-endpoints';
import { ALARM_NAMES } from '@conclave/member';
import type { Replica } from '@conclave/replica';
import type { ProcessView } from '@conclave/api';
import { CONCLAVE_VERSION } from '@conclave/process';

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

export interface ProcessViewPorts extends Pick<
  ProcessView,
  'metrics' | 'vars' | 'load' | 'gateways' | 'top' | 'wantsCertificate'
> {
  readonly dataDirectory: string;
}

/** Process and disk information for Insight.Report and Insight.Top. */
export function processView({ dataDirectory, ...ports }: ProcessViewPorts): ProcessView {
  return {
    ...ports,
    version: CONCLAVE_VERSION,
    startedMs: Math.round(Date.now() - process.uptime() * 1_000),
    wallMs: () => Date.now(),
    disk: (done) => {
      statfs(dataDirectory, (error, found) => {
        if (error !== null) return done(null);
        const { bsize, bavail, blocks } = found;
        done({ free: bavail * bsize, total: blocks * bsize });
      });
    },
  };
}

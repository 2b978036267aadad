/**
 * The state that the endpoints report about their process. A node describes its member, and a
 * gateway the cluster that it routes to.
 */

export type AlarmName = 'NOSPACE' | 'CORRUPT' | 'UNKNOWN';

export interface NodeVersions {
  /** The etcd version reported to clients, e.g. `3.7.1`. */
  readonly server: string;
  /** Null until the cluster has decided on one. */
  readonly cluster: string | null;
  readonly storage: string | null;
}

export interface NodeView {
  /** In hexadecimal; null until it is known. */
  clusterId(): string | null;
  versions(): NodeVersions;
  /** Alarms active anywhere in the cluster. */
  alarms(): readonly AlarmName[];
  hasLeader(): boolean;
  isLearner(): boolean;
  /** True only if authentication is known to be enabled. */
  isAuthEnabled?(): boolean;
  /** Only on a gateway: a linked member has a leader, or an election has only just begun. */
  reachesCluster?(): boolean;
  /** Only on a gateway: calls `done` with null if every member responds and has a leader, or else with the reason. */
  checkMembers?(done: (failure: string | null) => void): void;
  /** Additional variables for `/debug/vars`. */
  debugVars?(): Readonly<Record<string, unknown>>;
}

/** The body of `/version`. */
export function versionsJson(view: Pick<NodeView, 'versions'>): string {
  const { server, cluster, storage } = view.versions();
  return JSON.stringify({
    etcdserver: server,
    etcdcluster: cluster ?? 'not_decided',
    storage: storage ?? 'unknown',
  });
}

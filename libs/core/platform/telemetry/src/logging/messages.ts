/**
 * The log messages that operators and programs search for, which match etcd's exactly. Packages log
 * them as literals through `Probe.log`, and this list supplies the `caller` field. A message with
 * variable parts passes its own `caller`.
 */

/** Maps each message to its caller. */
export const KNOWN_MESSAGES: ReadonlyMap<string, string> = new Map([
  // Start-up.
  ['starting a new member', 'etcdserver/start'],
  ['restarting local member', 'etcdserver/start'],
  ['serving peer traffic', 'embed/serve'],
  ['serving metrics', 'embed/serve'],
  ['serving client traffic', 'embed/serve'],
  ['ready to serve client requests', 'embed/serve'],
  ['published local member to cluster through raft', 'etcdserver/publish'],
  ['failed to publish local member to cluster through raft', 'etcdserver/publish'],
  ['set initial cluster version', 'membership/cluster'],
  ['updated cluster version', 'membership/cluster'],
  // Membership and peers.
  ['added member', 'membership/cluster'],
  ['removed member', 'membership/cluster'],
  ['promote member', 'membership/cluster'],
  ['updated member', 'membership/cluster'],
  ['established TCP streaming connection with remote peer', 'rafthttp/stream'],
  ['lost TCP streaming connection with remote peer', 'rafthttp/stream'],
  ['peer became active', 'rafthttp/peer'],
  ['peer became inactive (message send to peer failed)', 'rafthttp/peer'],
  ['prober detected unhealthy status', 'rafthttp/probing'],
  ['rejected connection', 'embed/config'],
  // Disk, snapshots and compaction.
  ['compacted Raft logs', 'etcdserver/snapshot'],
  ['applying snapshot', 'etcdserver/snapshot'],
  ['applied snapshot', 'etcdserver/snapshot'],
  ['finished scheduled compaction', 'mvcc/compaction'],
  ['slow fdatasync', 'wal/wal'],
  // Requests.
  ['apply request took too long', 'etcdserver/apply'],
  ['request stats', 'v3rpc/interceptor'],
  ['waiting for ReadIndex response took too long, retrying', 'etcdserver/read'],
  [
    'timed out waiting for read index response (local node might have slow network)',
    'etcdserver/read',
  ],
  ['message exceeded backend quota; raising alarm', 'etcdserver/server'],
  ['alarm raised', 'etcdserver/apply'],
  ['alarm disarmed', 'etcdserver/apply'],
  ['/health OK', 'etcdhttp/health'],
  ['/health error', 'etcdhttp/health'],
  ['serving /health false due to an alarm', 'etcdhttp/health'],
  ['serving /health false; no leader', 'etcdhttp/health'],
  ['serving /health false; Range fails', 'etcdhttp/health'],
  // Shutdown.
  ['received signal; shutting down', 'osutil/interrupt'],
  ['leadership transfer starting', 'etcdserver/server'],
  ['leadership transfer failed', 'etcdserver/server'],
  ['the member has been permanently removed from the cluster', 'etcdserver/stop'],
]);

/** The caller of all other messages. */
export const DEFAULT_CALLER = 'conclave';

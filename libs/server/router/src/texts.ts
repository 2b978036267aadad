/**
 * The texts that the router itself answers with, or must tell apart. They are etcd's: clients match
 * on them. Everything else passes through unread.
 */
export const Texts = {
  TIMED_OUT: 'etcdserver: request timed out',
  CONNECTION_LOST: 'etcdserver: request timed out, possibly due to connection lost',
  NO_LEADER: 'etcdserver: no leader',
  TOO_MANY_REQUESTS: 'etcdserver: too many requests',
  NOT_FOR_LEARNER: 'etcdserver: rpc not supported for learner',
  NO_USER: 'etcdserver: user name is empty',
  /** As a member says it of a watch. */
  BAD_TOKEN: 'rpc error: code = Unauthenticated desc = etcdserver: invalid auth token',
  DUPLICATE_ID: 'mvcc: duplicate watch ID provided on the WatchStream',
  FUTURE_REVISION: 'etcdserver: mvcc: required revision is a future revision',
} as const;

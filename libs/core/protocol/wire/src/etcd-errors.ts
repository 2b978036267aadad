/** etcd's error messages. Clients match on them, so they are part of the protocol and must not change. */
export const EtcdError = {
  ELECTION_NOT_LEADER: 'election: not leader',
  LEADER_MISSING: '"leader" field must be provided',
  SESSION_EXPIRED: 'mutex: session is expired',
  EMPTY_KEY: 'etcdserver: key is not provided',
  KEY_NOT_FOUND: 'etcdserver: key not found',
  VALUE_PROVIDED: 'etcdserver: value is provided',
  LEASE_PROVIDED: 'etcdserver: lease is provided',
  TOO_MANY_OPERATIONS: 'etcdserver: too many operations in txn request',
  DUPLICATE_KEY: 'etcdserver: duplicate key given in txn request',
  INVALID_CLIENT_API_VERSION: 'etcdserver: invalid client api version',
  INVALID_SORT_OPTION: 'etcdserver: invalid sort option',
  COMPACTED: 'etcdserver: mvcc: required revision has been compacted',
  FUTURE_REVISION: 'etcdserver: mvcc: required revision is a future revision',
  NO_SPACE: 'etcdserver: mvcc: database space exceeded',
  LEASE_NOT_FOUND: 'etcdserver: requested lease not found',
  LEASE_EXISTS: 'etcdserver: lease already exists',
  LEASE_TTL_TOO_LARGE: 'etcdserver: too large lease TTL',
  WATCH_CANCELED: 'etcdserver: watch canceled',
  MEMBER_EXISTS: 'etcdserver: member ID already exist',
  PEER_URLS_EXIST: 'etcdserver: Peer URLs already exists',
  NOT_ENOUGH_STARTED: 'etcdserver: re-configuration failed due to not enough started members',
  BAD_MEMBER_URLS: 'etcdserver: given member URLs are invalid',
  MEMBER_NOT_FOUND: 'etcdserver: member not found',
  MEMBER_NOT_LEARNER: 'etcdserver: can only promote a learner member',
  LEARNER_NOT_READY: 'etcdserver: can only promote a learner member which is in sync with leader',
  TOO_MANY_LEARNERS: 'etcdserver: too many learner members in cluster',
  REQUEST_TOO_LARGE: 'etcdserver: request is too large',
  TOO_MANY_REQUESTS: 'etcdserver: too many requests',
  AUTH_NOT_ENABLED: 'etcdserver: authentication is not enabled',
  ROOT_USER_MISSING: 'etcdserver: root user does not exist',
  ROOT_ROLE_MISSING: 'etcdserver: root user does not have root role',
  USER_EXISTS: 'etcdserver: user name already exists',
  USER_EMPTY: 'etcdserver: user name is empty',
  USER_NOT_FOUND: 'etcdserver: user name not found',
  ROLE_EXISTS: 'etcdserver: role name already exists',
  ROLE_NOT_FOUND: 'etcdserver: role name not found',
  ROLE_EMPTY: 'etcdserver: role name is empty',
  ROLE_NOT_GRANTED: 'etcdserver: role is not granted to the user',
  LOGIN_FAILED: 'etcdserver: authentication failed, invalid user ID or password',
  BAD_TOKEN: 'etcdserver: invalid auth token',
  PERMISSION_NOT_GIVEN: 'etcdserver: permission not given',
  PERMISSION_NOT_GRANTED: 'etcdserver: permission is not granted to the role',
  PERMISSION_DENIED: 'etcdserver: permission denied',
  BAD_AUTH_MANAGEMENT: 'etcdserver: invalid auth management',
  OLD_AUTH_REVISION: 'etcdserver: revision of auth store is old',
  NO_LEADER: 'etcdserver: no leader',
  NOT_LEADER: 'etcdserver: not leader',
  LEADER_CHANGED: 'etcdserver: leader changed',
  STOPPED: 'etcdserver: server stopped',
  TIMEOUT: 'etcdserver: request timed out',
  TIMEOUT_LEADER_FAILED: 'etcdserver: request timed out, possibly due to previous leader failure',
  TIMEOUT_CONNECTION_LOST: 'etcdserver: request timed out, possibly due to connection lost',
  APPLIED_INDEX_SLOW: 'etcdserver: request timed out, waiting for the applied index took too long',
  UNHEALTHY_CLUSTER: 'etcdserver: unhealthy cluster',
  CORRUPT: 'etcdserver: corrupt cluster',
  NOT_FOR_LEARNER: 'etcdserver: rpc not supported for learner',
  BAD_TRANSFEREE: 'etcdserver: bad leader transferee',
  TRANSFER_TIMEOUT: 'etcdserver: request timed out, leader transfer took too long',
  DOWNGRADE_FORMAT: 'etcdserver: wrong downgrade target version format',
  DOWNGRADE_TARGET: 'etcdserver: invalid downgrade target version',
  CLUSTER_VERSION_NOT_FOUND: 'etcdserver: cluster version not found during downgrade',
  UNKNOWN_METHOD: 'etcdserver: unknown method',
  NO_SPACE_ALARM: 'etcdserver: no space',
};

/** etcd has no such error: it reports success, and ignores the password. */
export const PASSWORD_NOT_CHANGEABLE =
  'conclave: the user was created without a password; to set one, delete the user, add it again and grant its roles';

/** The end of each message about a peer that has not proved that it is a server. */
export const SERVER_PROOF_REMEDY =
  'give members and gateways the certificates of `conclavectl certs init`, or name their own ' +
  'certificates in --peer-cert-allowed-cn or --peer-cert-allowed-hostname on every member. If only ' +
  'servers can reach the peer ports, start every member with --peer-network-trusted instead. ' +
  'See docs/guides/operators/security.md#protect-the-peer-port';

/**
 * The member ID under which `migrate switch --stop-writes` raises its alarms: "migrated" in ASCII. It names
 * no member, so none is replaced as corrupt, and clearing these alarms leaves real ones active.
 */
export const MIGRATED_ALARM_ID = 0x6d69677261746564n;

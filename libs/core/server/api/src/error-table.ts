/**
 * Maps each error code to its gRPC status and etcd's exact text.
 *
 * Clients match on the text, so it is part of the protocol. For two errors, etcd declares one
 * status code but sends UNKNOWN; this table follows what it sends. Texts that begin with
 * `conclave:` have no etcd equivalent.
 */
import {
  SEQUENCE_BELOW_MARK,
  SESSION_UNKNOWN,
  STATUS_NAMES,
  IMPORT_IN_PROGRESS,
  Status,
  type StatusCode,
  SESSION_MALFORMED,
  WRITE_ID_REUSED,
  writeIdNotCurrent,
} from '@conclave/base';
import { RESPONSE_MEMORY_EXHAUSTED, RESPONSE_NOT_SENT } from '@conclave/memory';
import type { ReadErrorCode } from '@conclave/mvcc';
import type { CallFailure, ReplicaErrorCode } from '@conclave/replica';
import type { ApplyErrorCode } from '@conclave/statemachine';
import { EtcdError, PASSWORD_NOT_CHANGEABLE, QuotaError } from '@conclave/wire';

export type ApiErrorCode = keyof typeof ERROR_TABLE;

/** The errors of lower packages. Each must have a row. */
type LowerErrorCode = ReadErrorCode | ApplyErrorCode | ReplicaErrorCode;

function row(code: StatusCode, message: string): CallFailure {
  return Object.freeze({ code, message });
}

export const ERROR_TABLE = Object.freeze({
  'empty-key': row(Status.INVALID_ARGUMENT, EtcdError.EMPTY_KEY),
  'empty-operation': row(Status.INVALID_ARGUMENT, EtcdError.KEY_NOT_FOUND),
  'key-not-found': row(Status.INVALID_ARGUMENT, EtcdError.KEY_NOT_FOUND),
  'value-provided': row(Status.INVALID_ARGUMENT, EtcdError.VALUE_PROVIDED),
  'lease-provided': row(Status.INVALID_ARGUMENT, EtcdError.LEASE_PROVIDED),
  'too-many-operations': row(Status.INVALID_ARGUMENT, EtcdError.TOO_MANY_OPERATIONS),
  'duplicate-key': row(Status.INVALID_ARGUMENT, EtcdError.DUPLICATE_KEY),
  'invalid-client-api-version': row(Status.INVALID_ARGUMENT, EtcdError.INVALID_CLIENT_API_VERSION),
  'invalid-sort-option': row(Status.INVALID_ARGUMENT, EtcdError.INVALID_SORT_OPTION),
  compacted: row(Status.OUT_OF_RANGE, EtcdError.COMPACTED),
  'response-memory': row(Status.UNAVAILABLE, RESPONSE_MEMORY_EXHAUSTED),
  'response-too-large': row(
    Status.RESOURCE_EXHAUSTED,
    'conclave: the response exceeds 2 GiB; set a limit or use RangeStream',
  ),
  'sort-too-large': row(
    Status.RESOURCE_EXHAUSTED,
    'conclave: sorting this range needs more than the memory for responses; set a limit or read in key order',
  ),
  recovering: row(Status.UNAVAILABLE, EtcdError.NO_LEADER),
  'future-revision': row(Status.OUT_OF_RANGE, EtcdError.FUTURE_REVISION),
  'no-space': row(Status.RESOURCE_EXHAUSTED, EtcdError.NO_SPACE),
  'lease-not-found': row(Status.NOT_FOUND, EtcdError.LEASE_NOT_FOUND),
  'lease-exists': row(Status.FAILED_PRECONDITION, EtcdError.LEASE_EXISTS),
  'lease-ttl-too-large': row(Status.OUT_OF_RANGE, EtcdError.LEASE_TTL_TOO_LARGE),
  'lease-not-primary': row(Status.UNKNOWN, 'not a primary lessor'),
  'watch-canceled': row(Status.CANCELLED, EtcdError.WATCH_CANCELED),
  'member-exists': row(Status.FAILED_PRECONDITION, EtcdError.MEMBER_EXISTS),
  'peer-urls-exist': row(Status.FAILED_PRECONDITION, EtcdError.PEER_URLS_EXIST),
  'not-enough-started': row(Status.UNKNOWN, EtcdError.NOT_ENOUGH_STARTED),
  'bad-member-urls': row(Status.INVALID_ARGUMENT, EtcdError.BAD_MEMBER_URLS),
  'member-not-found': row(Status.NOT_FOUND, EtcdError.MEMBER_NOT_FOUND),
  'member-not-learner': row(Status.FAILED_PRECONDITION, EtcdError.MEMBER_NOT_LEARNER),
  'learner-not-ready': row(Status.FAILED_PRECONDITION, EtcdError.LEARNER_NOT_READY),
  'too-many-learners': row(Status.FAILED_PRECONDITION, EtcdError.TOO_MANY_LEARNERS),
  'request-too-large': row(Status.INVALID_ARGUMENT, EtcdError.REQUEST_TOO_LARGE),
  'too-many-requests': row(Status.UNKNOWN, EtcdError.TOO_MANY_REQUESTS),
  'auth-not-enabled': row(Status.FAILED_PRECONDITION, EtcdError.AUTH_NOT_ENABLED),
  'root-user-missing': row(Status.FAILED_PRECONDITION, EtcdError.ROOT_USER_MISSING),
  'root-role-missing': row(Status.FAILED_PRECONDITION, EtcdError.ROOT_ROLE_MISSING),
  'user-exists': row(Status.FAILED_PRECONDITION, EtcdError.USER_EXISTS),
  'user-empty': row(Status.INVALID_ARGUMENT, EtcdError.USER_EMPTY),
  'user-not-found': row(Status.FAILED_PRECONDITION, EtcdError.USER_NOT_FOUND),
  'role-exists': row(Status.FAILED_PRECONDITION, EtcdError.ROLE_EXISTS),
  'role-not-found': row(Status.FAILED_PRECONDITION, EtcdError.ROLE_NOT_FOUND),
  'role-empty': row(Status.INVALID_ARGUMENT, EtcdError.ROLE_EMPTY),
  'role-not-granted': row(Status.FAILED_PRECONDITION, EtcdError.ROLE_NOT_GRANTED),
  'login-failed': row(Status.INVALID_ARGUMENT, EtcdError.LOGIN_FAILED),
  'bad-token': row(Status.UNAUTHENTICATED, EtcdError.BAD_TOKEN),
  'no-password-user': row(
    Status.UNKNOWN,
    'auth: authentication failed, password was given for no password user',
  ),
  'password-not-changeable': row(Status.FAILED_PRECONDITION, PASSWORD_NOT_CHANGEABLE),
  // etcd's clients retry only UNAVAILABLE, and map etcd's own texts to other codes.
  'passwords-busy': row(Status.UNAVAILABLE, 'conclave: too many password checks are in progress'),
  'password-changed': row(Status.UNAVAILABLE, 'conclave: the password has changed; log in again'),
  'no-passwords': row(
    Status.UNIMPLEMENTED,
    'conclave: password authentication is not available on this member',
  ),
  'too-long': row(Status.UNKNOWN, 'bcrypt: password length exceeds 72 bytes'),
  'verify-only': row(Status.UNKNOWN, 'auth: token signing attempted with verify-only key'),
  'permission-not-given': row(Status.INVALID_ARGUMENT, EtcdError.PERMISSION_NOT_GIVEN),
  'permission-not-granted': row(Status.FAILED_PRECONDITION, EtcdError.PERMISSION_NOT_GRANTED),
  'permission-denied': row(Status.PERMISSION_DENIED, EtcdError.PERMISSION_DENIED),
  'bad-auth-management': row(Status.INVALID_ARGUMENT, EtcdError.BAD_AUTH_MANAGEMENT),
  'old-auth-revision': row(Status.INVALID_ARGUMENT, EtcdError.OLD_AUTH_REVISION),
  'no-leader': row(Status.UNAVAILABLE, EtcdError.NO_LEADER),
  'not-leader': row(Status.FAILED_PRECONDITION, EtcdError.NOT_LEADER),
  'leader-changed': row(Status.UNAVAILABLE, EtcdError.LEADER_CHANGED),
  dropped: row(Status.UNAVAILABLE, EtcdError.LEADER_CHANGED),
  stopped: row(Status.UNAVAILABLE, EtcdError.STOPPED),
  timeout: row(Status.UNAVAILABLE, EtcdError.TIMEOUT),
  'timeout-leader-failed': row(Status.UNAVAILABLE, EtcdError.TIMEOUT_LEADER_FAILED),
  'timeout-connection-lost': row(Status.UNAVAILABLE, EtcdError.TIMEOUT_CONNECTION_LOST),
  'applied-index-slow': row(Status.UNAVAILABLE, EtcdError.APPLIED_INDEX_SLOW),
  'only-copy-damaged': row(
    Status.FAILED_PRECONDITION,
    'conclave: the data of the only voter is damaged; restore a backup before you add members',
  ),
  'unhealthy-cluster': row(Status.UNAVAILABLE, EtcdError.UNHEALTHY_CLUSTER),
  corrupt: row(Status.DATA_LOSS, EtcdError.CORRUPT),
  'not-for-learner': row(Status.FAILED_PRECONDITION, EtcdError.NOT_FOR_LEARNER),
  'bad-transferee': row(Status.FAILED_PRECONDITION, EtcdError.BAD_TRANSFEREE),
  'transfer-timeout': row(Status.UNKNOWN, EtcdError.TRANSFER_TIMEOUT),
  deadline: row(Status.DEADLINE_EXCEEDED, 'context deadline exceeded'),
  cancelled: row(Status.CANCELLED, 'context canceled'),
  'stream-sort': row(Status.UNIMPLEMENTED, 'RangeStream does not support custom sort orders'),
  'stream-filters': row(Status.UNIMPLEMENTED, 'RangeStream does not support revision filters'),
  'election-not-leader': row(Status.UNKNOWN, EtcdError.ELECTION_NOT_LEADER),
  'election-no-leader': row(Status.UNKNOWN, 'election: no leader'),
  'leader-missing': row(Status.UNKNOWN, EtcdError.LEADER_MISSING),
  'session-expired': row(Status.UNKNOWN, EtcdError.SESSION_EXPIRED),
  'downgrade-format': row(Status.INVALID_ARGUMENT, EtcdError.DOWNGRADE_FORMAT),
  'downgrade-target': row(Status.INVALID_ARGUMENT, EtcdError.DOWNGRADE_TARGET),
  'downgrade-unsupported': row(
    Status.INVALID_ARGUMENT,
    "conclave: etcd's downgrade procedure is not supported; run conclavectl upgrade status to see whether you can still downgrade",
  ),
  'cluster-version-not-found': row(Status.FAILED_PRECONDITION, EtcdError.CLUSTER_VERSION_NOT_FOUND),
  'unknown-method': row(Status.UNKNOWN, EtcdError.UNKNOWN_METHOD),
  'unknown-request': row(
    Status.UNIMPLEMENTED,
    'conclave: this request is not supported by every member of the cluster; run conclavectl upgrade status',
  ),
  'feature-not-supported': row(
    Status.FAILED_PRECONDITION,
    'conclave: not every member supports this feature number',
  ),
  importing: row(
    Status.UNAVAILABLE,
    'conclave: this cluster is the target of a migration and rejects writes until you run conclavectl migrate switch or migrate abort',
  ),
  'import-copying': row(Status.UNAVAILABLE, IMPORT_IN_PROGRESS),
  'import-not-empty': row(
    Status.FAILED_PRECONDITION,
    'conclave: the target of a migration must be a new cluster that has never had a key, a lease or a user',
  ),
  'import-unknown': row(
    Status.FAILED_PRECONDITION,
    'conclave: this migration is no longer in progress: it was completed, aborted or started over',
  ),
  'import-order': row(
    Status.FAILED_PRECONDITION,
    'conclave: the imported revisions do not continue the history that this cluster holds',
  ),
  'quota-exceeded': row(Status.FAILED_PRECONDITION, QuotaError.FULL),
  'invalid-quota': row(
    Status.INVALID_ARGUMENT,
    'conclave: a quota needs a prefix of 1 to 256 bytes and a valid priority',
  ),
  'invalid-revocation': row(
    Status.INVALID_ARGUMENT,
    'conclave: a revoked serial number or user name is not valid',
  ),
  'clocks-differ': row(
    Status.FAILED_PRECONDITION,
    'conclave: the clocks of the client and the member differ by more than a minute',
  ),
  'revocation-unchecked': row(
    Status.FAILED_PRECONDITION,
    'conclave: the revocation cannot be checked, because no quorum responds on new peer connections',
  ),
  'too-many-revocations': row(
    Status.FAILED_PRECONDITION,
    'conclave: the revoked certificates would exceed the maximum of 512 KiB',
  ),
  'too-many-quotas': row(
    Status.FAILED_PRECONDITION,
    'conclave: the cluster already has the maximum of 256 quotas',
  ),
  'quota-not-found': row(Status.NOT_FOUND, 'conclave: no quota is set for this prefix'),
  'upgrade-finalized': row(
    Status.FAILED_PRECONDITION,
    'conclave: there is no upgrade to hold; the cluster is finalized, and can run only releases that support its feature number',
  ),
  'catching-up': row(
    Status.UNAVAILABLE,
    'conclave: the member has not caught up with the cluster since it started',
  ),
  'session-unknown': row(Status.FAILED_PRECONDITION, SESSION_UNKNOWN),
  'sequence-too-low': row(Status.FAILED_PRECONDITION, SEQUENCE_BELOW_MARK),
  'bad-session': row(Status.INVALID_ARGUMENT, SESSION_MALFORMED),
  'write-id-expired': row(Status.FAILED_PRECONDITION, writeIdNotCurrent(0)),
  'write-id-reused': row(Status.INVALID_ARGUMENT, WRITE_ID_REUSED),
  'copied-values-too-large': row(
    Status.INVALID_ARGUMENT,
    'conclave: the transaction was not applied, because the values that ignore_value copies are too large; split it',
  ),
  'applied-response-not-sent': row(Status.DATA_LOSS, RESPONSE_NOT_SENT),
  'applied-response-too-large': row(
    Status.DATA_LOSS,
    'conclave: the request was applied, but its response is too large; do not repeat it',
  ),
  'answer-dropped': row(
    Status.DATA_LOSS,
    'conclave: the request was already applied, but its response is no longer cached',
  ),
}) satisfies Record<LowerErrorCode, CallFailure>;

/** Returns the error for a response that could not be read after its write was applied. */
export function appliedErrorOf(code: ReadErrorCode): ApiErrorCode {
  if (code === 'response-memory') return 'applied-response-not-sent';
  const isTooLarge = code === 'response-too-large' || code === 'sort-too-large';
  return isTooLarge ? 'applied-response-too-large' : 'answer-dropped';
}

/** Formats a status as Go does. Clients compare this text in the cancel reason of a watch. */
export function statusText({ code, message }: CallFailure): string {
  return `rpc error: code = ${STATUS_NAMES[code]} desc = ${message}`;
}

export function failureOf(code: ApiErrorCode): CallFailure {
  return ERROR_TABLE[code];
}

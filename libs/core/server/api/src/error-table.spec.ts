import { Status } from '@conclave/base';
import { ERROR_TABLE } from './error-table.js';

/** The texts and status codes that etcd sends, mostly from `rpctypes/error.go`. */
const EXPECTED: Readonly<Record<string, string>> = {
  'etcdserver: key is not provided': 'INVALID_ARGUMENT',
  'etcdserver: key not found': 'INVALID_ARGUMENT',
  'etcdserver: value is provided': 'INVALID_ARGUMENT',
  'etcdserver: lease is provided': 'INVALID_ARGUMENT',
  'etcdserver: too many operations in txn request': 'INVALID_ARGUMENT',
  'etcdserver: duplicate key given in txn request': 'INVALID_ARGUMENT',
  'etcdserver: invalid client api version': 'INVALID_ARGUMENT',
  'etcdserver: invalid sort option': 'INVALID_ARGUMENT',
  'etcdserver: mvcc: required revision has been compacted': 'OUT_OF_RANGE',
  'etcdserver: mvcc: required revision is a future revision': 'OUT_OF_RANGE',
  'etcdserver: mvcc: database space exceeded': 'RESOURCE_EXHAUSTED',
  'etcdserver: requested lease not found': 'NOT_FOUND',
  'etcdserver: lease already exists': 'FAILED_PRECONDITION',
  'etcdserver: too large lease TTL': 'OUT_OF_RANGE',
  'etcdserver: wrong downgrade target version format': 'INVALID_ARGUMENT',
  'etcdserver: invalid downgrade target version': 'INVALID_ARGUMENT',
  'etcdserver: cluster version not found during downgrade': 'FAILED_PRECONDITION',
  'etcdserver: unknown method': 'UNKNOWN',
  'etcdserver: watch canceled': 'CANCELLED',
  'etcdserver: member ID already exist': 'FAILED_PRECONDITION',
  'etcdserver: Peer URLs already exists': 'FAILED_PRECONDITION',
  'etcdserver: re-configuration failed due to not enough started members': 'UNKNOWN',
  'etcdserver: given member URLs are invalid': 'INVALID_ARGUMENT',
  'etcdserver: member not found': 'NOT_FOUND',
  'etcdserver: can only promote a learner member': 'FAILED_PRECONDITION',
  'etcdserver: can only promote a learner member which is in sync with leader':
    'FAILED_PRECONDITION',
  'etcdserver: too many learner members in cluster': 'FAILED_PRECONDITION',
  'etcdserver: request is too large': 'INVALID_ARGUMENT',
  'etcdserver: too many requests': 'UNKNOWN',
  'etcdserver: authentication is not enabled': 'FAILED_PRECONDITION',
  'etcdserver: authentication failed, invalid user ID or password': 'INVALID_ARGUMENT',
  'etcdserver: invalid auth management': 'INVALID_ARGUMENT',
  'etcdserver: permission denied': 'PERMISSION_DENIED',
  'etcdserver: permission is not granted to the role': 'FAILED_PRECONDITION',
  'etcdserver: permission not given': 'INVALID_ARGUMENT',
  'etcdserver: revision of auth store is old': 'INVALID_ARGUMENT',
  'etcdserver: role is not granted to the user': 'FAILED_PRECONDITION',
  'etcdserver: role name already exists': 'FAILED_PRECONDITION',
  'etcdserver: role name is empty': 'INVALID_ARGUMENT',
  'etcdserver: role name not found': 'FAILED_PRECONDITION',
  'etcdserver: root user does not exist': 'FAILED_PRECONDITION',
  'etcdserver: root user does not have root role': 'FAILED_PRECONDITION',
  'etcdserver: user name already exists': 'FAILED_PRECONDITION',
  'etcdserver: user name is empty': 'INVALID_ARGUMENT',
  'etcdserver: user name not found': 'FAILED_PRECONDITION',
  'auth: authentication failed, password was given for no password user': 'UNKNOWN',
  'auth: token signing attempted with verify-only key': 'UNKNOWN',
  'bcrypt: password length exceeds 72 bytes': 'UNKNOWN',
  'etcdserver: invalid auth token': 'UNAUTHENTICATED',
  'etcdserver: no leader': 'UNAVAILABLE',
  'etcdserver: not leader': 'FAILED_PRECONDITION',
  'etcdserver: leader changed': 'UNAVAILABLE',
  'etcdserver: server stopped': 'UNAVAILABLE',
  'etcdserver: request timed out': 'UNAVAILABLE',
  'etcdserver: request timed out, possibly due to previous leader failure': 'UNAVAILABLE',
  'etcdserver: request timed out, possibly due to connection lost': 'UNAVAILABLE',
  'etcdserver: request timed out, waiting for the applied index took too long': 'UNAVAILABLE',
  'etcdserver: unhealthy cluster': 'UNAVAILABLE',
  'etcdserver: corrupt cluster': 'DATA_LOSS',
  'etcdserver: rpc not supported for learner': 'FAILED_PRECONDITION',
  'etcdserver: bad leader transferee': 'FAILED_PRECONDITION',
  'etcdserver: request timed out, leader transfer took too long': 'UNKNOWN',
  'not a primary lessor': 'UNKNOWN',
  'election: not leader': 'UNKNOWN',
  'election: no leader': 'UNKNOWN',
  '"leader" field must be provided': 'UNKNOWN',
  'mutex: session is expired': 'UNKNOWN',
  'context canceled': 'CANCELLED',
  'context deadline exceeded': 'DEADLINE_EXCEEDED',
  'RangeStream does not support custom sort orders': 'UNIMPLEMENTED',
  'RangeStream does not support revision filters': 'UNIMPLEMENTED',
};

const nameOf = (code: number): string =>
  Object.entries(Status).find(([, value]) => value === code)?.[0] ?? '';

test('has the text and code of every etcd error, and prefixes all others with conclave', () => {
  const actual = Object.fromEntries(
    Object.values(ERROR_TABLE)
      .filter(({ message }) => !message.startsWith('conclave: '))
      .map(({ code, message }) => [message, nameOf(code)]),
  );
  expect(actual).toEqual(EXPECTED);
});

test('maps each text to one status code', () => {
  const codes = new Map<string, number>();
  for (const { code, message } of Object.values(ERROR_TABLE)) {
    expect(codes.get(message) ?? code).toBe(code);
    codes.set(message, code);
  }
});

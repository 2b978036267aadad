import type { RoleRecord, UserRecord } from '@conclave/auth';
import { encodeUtf8 } from '@conclave/base';
import {
  AuthRoleDeleteRequest,
  AuthRoleGrantPermissionRequest,
  AuthUserDeleteRequest,
  AuthUserRevokeRoleRequest,
  PermissionType,
} from '@conclave/wire';
import {
  type AccessState,
  type KeySelection,
  checkPermission,
  keySelection,
  parseRangeInput,
  prefixSelection,
  previewChanges,
  rangeText,
  writeDenialReason,
} from './permissions.js';

const { READ, WRITE, READWRITE } = PermissionType;

const below = (start: string): KeySelection => prefixSelection(encodeUtf8(start));
const one = (key: string): KeySelection => keySelection(encodeUtf8(key));
const user = (name: string, ...roles: string[]): UserRecord => {
  return { name, roles, password: new Uint8Array(0), noPassword: false };
};
const role = (name: string, ...given: (readonly [PermissionType, KeySelection])[]): RoleRecord => {
  return { name, permissions: given.map(([permType, range]) => ({ permType, ...range })) };
};

const STATE: AccessState = {
  enabled: true,
  isComplete: true,
  unread: 0,
  users: [
    user('ann', 'app'),
    user('bob', 'app', 'web'),
    user('eve'),
    user('kim', 'halves', 'other'),
    user('root', 'root'),
  ],
  roles: [
    role('app', [READWRITE, below('app/')]),
    role('halves', [READ, parseRangeInput('between', 'h/a', 'h/m') as KeySelection]),
    role('other', [READ, parseRangeInput('between', 'h/m', 'h/z') as KeySelection]),
    role('web', [READ, below('web/')], [WRITE, one('web/port')]),
  ],
};

test.each([
  [below('app/'), 'keys with prefix app/'],
  [one('app/x'), 'app/x'],
  [below(''), 'all keys'],
  [{ key: new Uint8Array(0), rangeEnd: new Uint8Array(1) }, 'all keys'],
  [parseRangeInput('between', 'a', 'c'), 'keys in range [a, c)'],
  [{ key: encodeUtf8('b'), rangeEnd: new Uint8Array(1) }, 'keys from b onward'],
  [keySelection(Uint8Array.of(0x61, 0xff, 10)), 'a\\xff\\x0a'],
])('describes a range: %#', (range, text) => {
  expect(rangeText(range as KeySelection)).toBe(text);
});

test.each([
  ['ann', 'read', one('app/x'), true, 'role app allows reading keys with prefix app/'],
  ['ann', 'write', below('app/y/'), true, 'role app allows writing keys with prefix app/'],
  ['ann', 'read', below('a'), false, 'role app does not allow reading all keys with prefix a'],
  ['bob', 'write', one('web/x'), false, 'role web grants read-only access'],
  ['bob', 'write', one('web/port'), true, 'role web allows writing web/port'],
  ['bob', 'read', one('z'), false, 'roles app and web do not allow reading z'],
  [
    'kim',
    'read',
    parseRangeInput('between', 'h/b', 'h/y'),
    true,
    'the combined permissions of roles halves and other cover this range',
  ],
  ['eve', 'read', one('app/x'), false, 'eve has no roles'],
  ['root', 'write', below(''), true, 'the root role has full access'],
  ['joe', 'read', one('a'), false, 'user joe does not exist'],
] as const)('checks whether %s may %s: %#', (name, operation, range, isAllowed, reason) => {
  expect(checkPermission(STATE, name, operation, range as KeySelection)).toEqual({
    isAllowed,
    reason,
  });
});

test('lists the access that each user loses, except what other roles still grant', () => {
  const deleted = AuthRoleDeleteRequest.create({ role: 'app' });
  expect(previewChanges(STATE, [{ type: 'role-delete', request: deleted }])).toEqual({
    rejection: null,
    losses: ['ann and bob will no longer be able to read or write keys with prefix app/'],
  });
  const revoked = AuthUserRevokeRoleRequest.create({ name: 'bob', role: 'web' });
  expect(previewChanges(STATE, [{ type: 'user-revoke-role', request: revoked }]).losses).toEqual([
    'bob will no longer be able to read keys with prefix web/',
    'bob will no longer be able to write web/port',
  ]);
  const gone = AuthUserDeleteRequest.create({ name: 'ann' });
  expect(previewChanges(STATE, [{ type: 'user-delete', request: gone }]).losses).toEqual([
    'ann will no longer be able to log in',
    'ann will no longer be able to read or write keys with prefix app/',
  ]);
});

test('reports lost access when a narrower permission replaces a wider one', () => {
  const perm = { permType: READ, ...below('app/') };
  const request = AuthRoleGrantPermissionRequest.create({ name: 'app', perm });
  expect(previewChanges(STATE, [{ type: 'role-grant-permission', request }]).losses).toEqual([
    'ann and bob will no longer be able to write keys with prefix app/',
  ]);
});

test('predicts that the root role cannot be revoked from root', () => {
  const request = AuthUserRevokeRoleRequest.create({ name: 'root', role: 'root' });
  const change = { type: 'user-revoke-role', request } as const;
  expect(previewChanges(STATE, [change]).rejection).toBe('bad-auth-management');
  expect(previewChanges({ ...STATE, enabled: false }, [change])).toEqual({
    rejection: null,
    losses: ['root will no longer be able to administer the cluster'],
  });
});

test('ignores a role that was deleted between two requests', () => {
  const state = { ...STATE, users: [user('ann', 'gone')] };
  expect(checkPermission(state, 'ann', 'read', one('a')).reason).toBe('ann has no roles');
  expect(previewChanges(state, []).losses).toEqual([]);
});

test.each([
  ['ann', one('app/x'), null],
  ['ann', below(''), null],
  ['ann', below('app/x/'), null],
  ['ann', one('app'), 'role app does not allow writing app'],
  ['ann', below('apq'), 'role app does not allow writing all keys with prefix apq'],
  ['bob', one('web/port'), null],
  ['bob', one('web/host'), 'role web grants read-only access'],
  ['bob', below('web/'), null],
  ['bob', below('web/h'), 'role web grants read-only access'],
  ['eve', one('app/x'), 'eve has no roles'],
  ['root', below(''), null],
])('explains why %s cannot write to a range: %#', (name, range, why) => {
  expect(writeDenialReason(STATE, name, range)).toBe(why);
});

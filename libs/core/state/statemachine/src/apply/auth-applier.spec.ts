import { type AuthChange, AuthStore, Tokens } from '@conclave/auth';
import { EMPTY_BYTES } from '@conclave/base';
import { AlarmAction, RequestHeader } from '@conclave/wire';
import type { StateComponents } from '../components.js';
import { AuthApplier } from './auth-applier.js';
import type { Command } from './command.js';

/** Authentication is enabled. The user ann has no roles, and lease 1 has no keys. */
function setUp() {
  const auth = new AuthStore();
  const users = ['root', 'ann'].map((name) => {
    return { name, password: EMPTY_BYTES, noPassword: false, roles: name === 'root' ? [name] : [] };
  });
  auth.replace({ enabled: true, revision: 5, users, roles: [] });
  const tokens = new Tokens({ ttlMs: 100, tokensMax: 10 });
  const leases = { attached: () => [] };
  const applier = new AuthApplier({ auth, tokens, leases } as unknown as StateComponents);
  const headerOf = (username: string) => RequestHeader.create({ username, authRevision: 5 });
  /** Returns the results for an anonymous caller, ann and root. */
  const check = (type: Command['type'], request: object = {}) =>
    ['', 'ann', 'root'].map((name) => applier.check({ type, request } as Command, headerOf(name)));
  const login = (name: string) =>
    applier.authenticate({ name, password: '', simpleToken: name }, headerOf(''), 9, 0);
  const change = (one: AuthChange) => applier.change({ type: 'auth', change: one });
  return { tokens, check, login, change };
}

test.each([
  'compaction',
  'member-update',
  'import',
  'quota-set',
  'quota-remove',
  'revoke-certificates',
  'auth',
  'v2',
] as const)('%s requires the root role', (type) => {
  expect(setUp().check(type)).toEqual(['user-empty', 'permission-denied', null]);
});

test.each([
  ['lease-grant', {}],
  ['lease-revoke', { ID: 1n }],
  ['alarm', { action: AlarmAction.GET }],
] as const)('%s of no keys requires only a user', (type, request) => {
  expect(setUp().check(type, request)).toEqual(['user-empty', null, null]);
});

test.each([
  'authenticate',
  'lease-expire',
  'lease-checkpoint',
  'cluster-version',
  'publish',
  'session-open',
  'session-close',
  'feature',
  'timeline-start',
  'recovery-start',
  'gap-cross',
  'unknown',
] as const)('%s requires no user', (type) => {
  expect(setUp().check(type)).toEqual([null, null, null]);
});

test.each<[AuthChange, string[]]>([
  [{ type: 'disable' }, []],
  [
    { type: 'user-change-password', request: { name: 'ann', password: '', hashedPassword: '' } },
    ['root.9'],
  ],
  [{ type: 'role-add', request: { name: 'ann' } }, ['ann.9', 'root.9']],
  // This change is rejected.
  [{ type: 'user-delete', request: { name: 'root' } }, ['ann.9', 'root.9']],
])('%j leaves the tokens %j', (one, left) => {
  const { tokens, login, change } = setUp();
  for (const name of ['root', 'ann']) login(name);
  change(one);
  expect(tokens.list()).toEqual(left);
});

test('a login fails if its user was deleted or authentication was disabled before it', () => {
  const { tokens, login, change } = setUp();
  expect(login('bob')).toBe('login-failed');
  change({ type: 'disable' });
  expect([login('ann'), tokens.size]).toEqual(['auth-not-enabled', 0]);
});

/** Compares a running member with the state that a release recorded in an `expected.json`. */
/// <reference types="jest" />
import { Status } from '@conclave/base';
import { until } from '../process.js';
import {
  type Credentials,
  type MemberState,
  type OptionalParts,
  UserSession,
  base64,
  currentRevision,
  readState,
} from './observed-state.js';

/** The fields are named as in `expected.json`. */
export interface StoredState {
  /** e6a71f5 recorded a subset of the fields, and a backup has no cluster ID or members. */
  readonly expected: {
    readonly [Field in keyof MemberState]?: MemberState[Field] | undefined;
  } & Pick<MemberState, 'revision' | 'keys' | 'sha256OfKeys' | 'leases'>;
  readonly also?: OptionalParts;
  readonly admin?: Credentials;
  readonly logins?: readonly (Credentials & { readonly code: number })[];
  /** The user `nobody` is anonymous. */
  readonly rights?: readonly [user: string, method: string, key: string, code: number][];
  readonly v2Index?: number;
  /** The expiration time of the v2 key `/expiring`, which existed when the member stopped. */
  readonly expiring?: string;
}

export async function expectState(
  session: UserSession,
  { expected, also }: StoredState,
): Promise<void> {
  const state = await readState(session, expected.revision, also);
  expect(state).toMatchObject(expected);
  // `toMatchObject` would accept additional users and roles.
  if (expected.access !== undefined) expect(state.access).toEqual(expected.access);
}

/** The member has the stored state and nothing newer. */
export async function expectUnchanged(endpoint: string, stored: StoredState): Promise<void> {
  const session = await UserSession.open(endpoint, stored.admin);
  const hasExpired = stored.expiring !== undefined && Date.now() > Date.parse(stored.expiring);
  if (hasExpired) {
    const isDeleted = async () => (await session.v2('/expiring?quorum=true')).status === 404;
    await until('the v2 key /expiring expires', isDeleted);
  }
  await expectState(session, stored);
  expect(await currentRevision(session)).toBe(stored.expected.revision);
  if (stored.v2Index !== undefined) {
    expect((await session.v2('/?quorum=true')).index).toBe(stored.v2Index + (hasExpired ? 1 : 0));
  }
}

/** Passwords and permissions have the same effect as in the release. This writes keys. */
export async function expectPermissions(endpoint: string, stored: StoredState): Promise<void> {
  const anonymous = new UserSession(endpoint);
  const sessions = new Map([['nobody', anonymous]]);
  for (const { code, ...user } of stored.logins ?? []) {
    if (code === Status.OK) {
      sessions.set(user.name, await UserSession.open(endpoint, user));
    } else {
      // The stored code only marks a rejection: a user without a password gets a different one.
      await expect(UserSession.open(endpoint, user)).rejects.toThrow('authentication failed');
    }
  }
  for (const [user, method, key, code] of stored.rights ?? []) {
    const actual = await sessions.get(user)?.statusOf(`kv/${method}`, { key: base64(key) });
    expect([user, method, key, actual]).toEqual([user, method, key, code]);
  }
}

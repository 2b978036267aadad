/**
 * Tracks the access of existing users while the steps of a plan are ordered.
 *
 * Access is a set of ranges in one key space, in which each key has the prefix `r` for reading or `w` for
 * writing. Only the role root covers the rest of that space, which stands for administration.
 */
import { fromByteString, unreachable } from '@conclave/base';
import { type KeyRange, RangeSet, keyRangeOf } from '@conclave/mvcc';
import type { Change } from './change.js';
import { type ClusterState, ROOT, type StoredPermission, rangeId } from './declaration.js';

/** Requests that are sent together, and their effect. Deleting a role revokes all of its permissions. */
export type AccessStep = {
  readonly changes: readonly Change[];
  /** A step that must come earlier. */
  readonly after?: AccessStep | undefined;
} & (
  | {
      readonly type: 'grant-permissions' | 'revoke-permissions';
      readonly role: string;
      readonly permissions: readonly StoredPermission[];
    }
  | { readonly type: 'grant-role' | 'revoke-role'; readonly user: string; readonly role: string }
  | { readonly type: 'set-password' | 'recreate-user'; readonly user: string }
);

export type UsersAndRoles = Pick<ClusterState, 'users' | 'roles'>;

const ACTIONS = [
  { action: 'read', prefix: 'r', end: 's' },
  { action: 'write', prefix: 'w', end: 'x' },
] as const;

/** The map's keys identify an action and a range within a role. */
function rangesOf(permissions: readonly StoredPermission[]): Map<string, KeyRange> {
  const ranges = new Map<string, KeyRange>();
  for (const one of permissions) {
    const keys = keyRangeOf(fromByteString(one.key), fromByteString(one.rangeEnd));
    for (const { action, prefix, end } of ACTIONS) {
      if (keys === null || !one.access.includes(action)) continue;
      const range = { key: prefix + keys.key, end: keys.end === null ? end : prefix + keys.end };
      ranges.set(prefix + rangeId(one), range);
    }
  }
  return ranges;
}

export class AccessModel {
  readonly #roles: Map<string, Map<string, KeyRange>>;
  readonly #users: Map<string, Set<string>>;

  constructor({ users, roles }: UsersAndRoles) {
    this.#users = new Map([...users].map(([name, user]) => [name, new Set(user.roles)]));
    this.#roles = new Map([...roles].map(([name, all]) => [name, rangesOf(all)]));
    this.#roles.set(ROOT, new Map([[ROOT, { key: '', end: null }]]));
  }

  accessOf(user: string): KeyRange[] {
    return [...(this.#users.get(user) ?? [])].flatMap((role) => [...this.#role(role).values()]);
  }

  usersAffectedBy(step: AccessStep): string[] {
    if ('user' in step) return [step.user];
    return [...this.#users.keys()].filter((name) => this.#users.get(name)?.has(step.role));
  }

  /** The access that a step grants, revokes, or transfers to a new password. */
  accessAffectedBy(step: AccessStep): KeyRange[] {
    if (!('role' in step)) return this.accessOf(step.user);
    if ('user' in step) return [...this.#role(step.role).values()];
    const held = step.type === 'revoke-permissions' ? this.#role(step.role) : undefined;
    return [...rangesOf(step.permissions)].map(([id, range]) => held?.get(id) ?? range);
  }

  /** `revoked` must come from `accessAffectedBy`, because identity distinguishes equal ranges of two roles. */
  accessWithout(user: string, revoked: readonly KeyRange[]): RangeSet {
    const omitted = new Set(revoked);
    return new RangeSet(this.accessOf(user).filter((range) => !omitted.has(range)));
  }

  apply(step: AccessStep): void {
    switch (step.type) {
      case 'grant-permissions':
        for (const [id, range] of rangesOf(step.permissions)) this.#role(step.role).set(id, range);
        return;
      case 'revoke-permissions':
        for (const id of rangesOf(step.permissions).keys()) this.#role(step.role).delete(id);
        return;
      case 'grant-role':
        return void this.#users.get(step.user)?.add(step.role);
      case 'revoke-role':
        return void this.#users.get(step.user)?.delete(step.role);
      case 'recreate-user':
        return this.#users.get(step.user)?.clear();
      case 'set-password':
        return;
      default:
        return unreachable(step);
    }
  }

  #role(name: string): Map<string, KeyRange> {
    const ranges = this.#roles.get(name) ?? new Map<string, KeyRange>();
    this.#roles.set(name, ranges);
    return ranges;
  }
}

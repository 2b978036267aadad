/**
 * The merged permissions of the users who have made a request since the last auth change.
 *
 * A large role is indexed once and shared by its users, so a user costs only the permissions of its small
 * roles. Every entry can be rebuilt from the roles, so an eviction changes no result.
 */
import type { ByteString } from '@conclave/base';
import { type Cache, STRING_BYTES } from '@conclave/memory';
import { type KeyRange, RangeSet, keyRangeOf } from '@conclave/mvcc';
import { type Permission, PermissionType } from '@conclave/wire';
import type { KeyPermissions } from './permission-check.js';

/** A role with more permissions is shared. Each shared role adds a binary search to a check. */
const COPIED_PERMISSIONS_MAX = 32;
/** The entry of a user, if its permissions are another entry's. */
const ENTRY_BYTES = 60;
/** Two range sets with their arrays. */
const SETS_BYTES = 1_150;
/** The two bounds of a range, and their places in both sets. */
const RANGE_BYTES = 2 * STRING_BYTES + 80;

interface Role {
  readonly permissions: readonly Permission[];
}

export class PermissionCache implements Cache {
  readonly plannedBytes = 16 * 2 ** 20;
  #bytesMax = this.plannedBytes;
  readonly #users = new Map<string, KeyPermissions>();
  readonly #roles = new Map<Role, KeyPermissions>();
  #userBytes = 0;
  #roleBytes = 0;

  get bytes(): number {
    return this.#userBytes + this.#roleBytes;
  }

  get(username: string): KeyPermissions | undefined {
    return this.#users.get(username);
  }

  /** Merges the roles of a user. The result is retained even if it exceeds the size. */
  add(username: string, roles: readonly Role[]): KeyPermissions {
    this.#trim();
    const shared = roles.filter(isShared).map((role) => this.#indexed(role));
    const own = roles.flatMap((role) => (isShared(role) ? [] : role.permissions));
    let [permissions] = shared;
    if (permissions === undefined || shared.length > 1 || own.length > 0) {
      permissions = merge(own, shared);
      this.#userBytes += bytesOf(own) + 16 * shared.length;
    }
    this.#users.set(username, permissions);
    this.#userBytes += ENTRY_BYTES;
    return permissions;
  }

  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    if (this.#users.size > 1) this.#trim();
  }

  clear(): void {
    this.#users.clear();
    this.#roles.clear();
    this.#userBytes = this.#roleBytes = 0;
  }

  /** Users are evicted first, because they refer to the roles and are cheaper to rebuild. */
  #trim(): void {
    if (this.bytes <= this.#bytesMax) return;
    if (this.#roleBytes > this.#bytesMax) return this.clear();
    this.#users.clear();
    this.#userBytes = 0;
  }

  #indexed(role: Role): KeyPermissions {
    let permissions = this.#roles.get(role);
    if (permissions === undefined) {
      this.#roles.set(role, (permissions = merge(role.permissions, [])));
      this.#roleBytes += bytesOf(role.permissions);
    }
    return permissions;
  }
}

function isShared({ permissions }: Role): boolean {
  return permissions.length > COPIED_PERMISSIONS_MAX;
}

function bytesOf(permissions: readonly Permission[]): number {
  return permissions.reduce(
    (bytes, { key, rangeEnd }) =>
      bytes + RANGE_BYTES + key.length + (rangeEnd.length || key.length),
    SETS_BYTES,
  );
}

function merge(own: readonly Permission[], shared: readonly KeyPermissions[]): KeyPermissions {
  const ranges: Record<keyof KeyPermissions, KeyRange[]> = { read: [], write: [] };
  for (const { permType, key, rangeEnd } of own) {
    const range = keyRangeOf(key, rangeEnd);
    // A permission that selects no key must not be interpreted as all keys.
    if (range === null || key.length === 0) continue;
    // An unknown permission type grants nothing.
    const both = permType === PermissionType.READWRITE;
    if (both || permType === PermissionType.READ) ranges.read.push(range);
    if (both || permType === PermissionType.WRITE) ranges.write.push(range);
  }
  const setOf = (action: keyof KeyPermissions): RangeSet => {
    const others = shared.map((permissions) => permissions[action]);
    return others.length === 0
      ? new RangeSet(ranges[action])
      : new RangeUnion(ranges[action], others);
  };
  return { read: setOf('read'), write: setOf('write') };
}

/** A set that also contains the keys of other sets, without copying them. */
class RangeUnion extends RangeSet {
  readonly #others: readonly RangeSet[];

  constructor(ranges: readonly KeyRange[], others: readonly RangeSet[]) {
    super(ranges);
    this.#others = others;
  }

  override has(key: ByteString): boolean {
    for (const other of this.#others) if (other.has(key)) return true;
    return super.has(key);
  }

  override covers(range: KeyRange): boolean {
    if (super.covers(range) || this.#others.some((other) => other.covers(range))) return true;
    return this.has(range.key) && this.#mergedWithin(range).covers(range);
  }

  override overlaps(range: KeyRange): boolean {
    return super.overlaps(range) || this.#others.some((other) => other.overlaps(range));
  }

  override within(range: KeyRange): KeyRange[] {
    return this.#mergedWithin(range).within(range);
  }

  #mergedWithin(range: KeyRange): RangeSet {
    return new RangeSet(
      super.within(range).concat(this.#others.flatMap((set) => set.within(range))),
    );
  }
}

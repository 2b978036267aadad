/**
 * Generates random requests from random users, and random permission changes. It avoids cases in
 * which etcd 3.4 differs from the latest release: only root makes the calls that the 2026 security
 * fixes restricted, transactions are not nested, their puts use neither `prevKv` nor leases, and no
 * permission has an empty key.
 */
import { type Random, encodeUtf8, fromByteString } from '@conclave/base';
import { Compare, PermissionType, PutRequest, RangeRequest, type RequestOp } from '@conclave/wire';

const AUTH = '/etcdserverpb.Auth/';
const KV = '/etcdserverpb.KV/';
const LEASE = '/etcdserverpb.Lease/';
const LOCK = '/v3lockpb.Lock/';
const b = encodeUtf8;

export const USERS = ['root', 'ann', 'bob', 'eve'] as const;
const ROLES = ['root', 'one', 'two', 'three'];
const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
/**
 * Each key has one fixed range end, because etcd 3.4 finds only a role's first permission for a
 * key.
 */
const ENDS: Readonly<Record<string, string>> = { a: 'c', b: '', c: 'e', d: '\0', e: '', f: 'g' };

export interface AuthCall {
  /** '' is an anonymous user, and '?' is a user with an invalid token. */
  readonly user: string;
  readonly method: string;
  readonly fields: object;
}

export class RandomAuthCalls {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  next(isOn: boolean): AuthCall {
    const random = this.#random;
    // Frequent authorized management calls keep users and roles changing.
    if (random.chance(isOn ? 0.25 : 0.7)) return this.#management(isOn ? 'root' : '');
    // While authentication is disabled, etcd 3.4 rejects every token.
    const user = isOn ? random.pick(['', '?', 'ann', 'ann', 'bob', 'bob', 'eve', 'root']) : '';
    const kind = random.below(20);
    if (kind === 0) return this.#management(user);
    if (kind === 1) return this.#own(user);
    if (kind === 2) return this.#lease(isOn && user === '' ? 'root' : user);
    if (kind === 3) return this.#lock(isOn && user !== '' ? 'root' : user);
    return { user, ...this.#keys() };
  }

  #management(user: string): AuthCall {
    const random = this.#random;
    const name = random.pick(USERS);
    const role = random.pick(ROLES);
    const as = (method: string, fields: object): AuthCall => ({
      user,
      method: AUTH + method,
      fields,
    });
    switch (random.below(18)) {
      case 0:
        return as('UserAdd', { name: random.chance(0.1) ? '' : name, password: name });
      case 1:
        return random.chance(0.7)
          ? as('UserAdd', { name, password: name })
          : as('UserDelete', { name });
      case 2:
        return as('UserChangePassword', { name, password: name });
      case 3:
      case 4:
        return as('UserGrantRole', { user: name, role: name === 'root' ? 'root' : role });
      case 5:
        return as('UserRevokeRole', { name, role });
      case 6:
        return as('RoleAdd', { name: random.chance(0.1) ? '' : role });
      case 7:
        return random.chance(0.7) ? as('RoleAdd', { name: role }) : as('RoleDelete', { role });
      case 8:
        return as('UserList', {});
      case 9:
        return as('RoleList', {});
      case 10:
        return as('AuthEnable', {});
      case 11:
        return random.chance(0.3) ? as('AuthDisable', {}) : as('AuthEnable', {});
      case 12:
        return as('RoleRevokePermission', { role, ...this.#granted() });
      default: {
        const permType = random.pick(Object.values(PermissionType));
        return as('RoleGrantPermission', { name: role, perm: { permType, ...this.#granted() } });
      }
    }
  }

  #granted(): { key: Uint8Array; rangeEnd: Uint8Array } {
    const key = this.#random.pick(KEYS);
    return { key: b(key), rangeEnd: b(ENDS[key] as string) };
  }

  #own(user: string): AuthCall {
    const random = this.#random;
    if (random.chance(0.5)) {
      return { user, method: `${AUTH}UserGet`, fields: { name: random.pick(USERS) } };
    }
    const role = random.pick(ROLES.slice(1));
    return { user, method: `${AUTH}RoleGet`, fields: { role } };
  }

  #lease(user: string): AuthCall {
    const ID = BigInt(1 + this.#random.below(3));
    if (this.#random.chance(0.6))
      return { user, method: `${LEASE}LeaseGrant`, fields: { ID, TTL: 900 } };
    return { user, method: `${LEASE}LeaseRevoke`, fields: { ID } };
  }

  /** Uses a single lease, because a lock request with another lease would block. */
  #lock(user: string): AuthCall {
    const name = b(this.#random.pick(KEYS));
    if (this.#random.chance(0.5))
      return { user, method: `${LOCK}Lock`, fields: { name, lease: 1n } };
    return { user, method: `${LOCK}Unlock`, fields: { key: fromByteString(`${name}/1`) } };
  }

  #keys(): { method: string; fields: object } {
    const random = this.#random;
    switch (random.below(6)) {
      case 0:
      case 1:
        return { method: `${KV}Range`, fields: this.#range() };
      case 2:
      case 3: {
        const lease = random.chance(0.2) ? BigInt(random.below(4)) : 0n;
        return {
          method: `${KV}Put`,
          fields: { ...this.#put(), lease, prevKv: random.chance(0.3) },
        };
      }
      case 4: {
        const prevKv = random.chance(0.4);
        return { method: `${KV}DeleteRange`, fields: { ...this.#selection(), prevKv } };
      }
      default:
        return { method: `${KV}Txn`, fields: this.#txn() };
    }
  }

  /** Never returns an empty range, for which etcd checks individual permissions instead. */
  #selection(): { key: Uint8Array; rangeEnd: Uint8Array } {
    const random = this.#random;
    const at = random.below(KEYS.length);
    const end = random.pick(['', '', '\0', ...KEYS.slice(at + 1), 'g']);
    return { key: b(KEYS[at] as string), rangeEnd: b(end) };
  }

  #range(): RangeRequest {
    const countOnly = this.#random.chance(0.2);
    return RangeRequest.create({
      ...this.#selection(),
      countOnly,
      serializable: this.#random.chance(0.3),
    });
  }

  #put(): PutRequest {
    return PutRequest.create({ key: b(this.#random.pick(KEYS)), value: b('v') });
  }

  #txn(): object {
    const random = this.#random;
    const compare = Compare.create(this.#selection());
    const keys = new Set<string>();
    const ops = (): RequestOp[] =>
      Array.from({ length: 1 + random.below(2) }, (): RequestOp => {
        const requestPut = this.#put();
        const isNew = !keys.has(String(requestPut.key));
        keys.add(String(requestPut.key));
        if (isNew && random.chance(0.4)) return { request: { $case: 'requestPut', requestPut } };
        return { request: { $case: 'requestRange', requestRange: this.#range() } };
      });
    return { compare: random.chance(0.5) ? [compare] : [], success: ops(), failure: ops() };
  }
}

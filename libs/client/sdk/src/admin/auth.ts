import { AuthService, PermissionType } from '@conclave/wire';
import type { Caller } from '../calls/caller.js';
import type { Key, KeyRange, KeySpace } from '../key-space.js';

/** The type of a permission. */
export type Access = 'read' | 'write' | 'readwrite';

/** A permission of a role. */
export interface RolePermission {
  readonly access: Access;
  /** The stored keys that it covers, including any namespace prefix. */
  readonly range: KeyRange;
}

const PERMISSION_TYPES: Readonly<Record<Access, PermissionType>> = {
  read: PermissionType.READ,
  write: PermissionType.WRITE,
  readwrite: PermissionType.READWRITE,
};

/** Manages users, roles and permissions, available as `client.auth`. */
export class Auth {
  readonly #caller: Caller;
  readonly #space: KeySpace;

  /** @internal */
  constructor(caller: Caller, space: KeySpace) {
    this.#caller = caller;
    this.#space = space;
  }

  /** Enables authentication. A user `root` with the role `root` must exist. */
  async enable(): Promise<void> {
    await this.#caller.call(AuthService.authEnable, {});
  }

  async disable(): Promise<void> {
    await this.#caller.call(AuthService.authDisable, {});
  }

  async isEnabled(): Promise<boolean> {
    return (await this.#caller.call(AuthService.authStatus, {})).enabled;
  }

  /** Returns the names of all users. */
  async users(): Promise<string[]> {
    return (await this.#caller.call(AuthService.userList, {})).users;
  }

  /** Creates a user. A user without a password can authenticate only with a client certificate. */
  async addUser(name: string, password?: string): Promise<void> {
    const options = { noPassword: password === undefined };
    const request = { name, password: password ?? '', options, hashedPassword: '' };
    await this.#caller.call(AuthService.userAdd, request);
  }

  async deleteUser(name: string): Promise<void> {
    await this.#caller.call(AuthService.userDelete, { name });
  }

  async setPassword(name: string, password: string): Promise<void> {
    const request = { name, password, hashedPassword: '' };
    await this.#caller.call(AuthService.userChangePassword, request);
  }

  /** Returns the names of a user's roles. */
  async rolesOf(user: string): Promise<string[]> {
    return (await this.#caller.call(AuthService.userGet, { name: user })).roles;
  }

  async grantRole(user: string, role: string): Promise<void> {
    await this.#caller.call(AuthService.userGrantRole, { user, role });
  }

  async revokeRole(user: string, role: string): Promise<void> {
    await this.#caller.call(AuthService.userRevokeRole, { name: user, role });
  }

  /** Returns the names of all roles. */
  async roles(): Promise<string[]> {
    return (await this.#caller.call(AuthService.roleList, {})).roles;
  }

  async addRole(name: string): Promise<void> {
    await this.#caller.call(AuthService.roleAdd, { name });
  }

  async deleteRole(role: string): Promise<void> {
    await this.#caller.call(AuthService.roleDelete, { role });
  }

  async permissionsOf(role: string): Promise<RolePermission[]> {
    const { perm } = await this.#caller.call(AuthService.roleGet, { role });
    return perm.map(({ permType, key, rangeEnd }) => ({
      access: (['read', 'write', 'readwrite'] as const)[permType] ?? 'read',
      range: { key, end: rangeEnd },
    }));
  }

  /** Grants a role access to a key or a range. In a namespace, its prefix is added. */
  async grantPermission(role: string, access: Access, range: Key | KeyRange): Promise<void> {
    const { key, end } = this.#space.toStoredRange(range);
    const perm = { permType: PERMISSION_TYPES[access], key, rangeEnd: end };
    await this.#caller.call(AuthService.roleGrantPermission, { name: role, perm });
  }

  /** Revokes the permission that was granted for exactly this key or range. */
  async revokePermission(role: string, range: Key | KeyRange): Promise<void> {
    const { key, end } = this.#space.toStoredRange(range);
    await this.#caller.call(AuthService.roleRevokePermission, { role, key, rangeEnd: end });
  }
}

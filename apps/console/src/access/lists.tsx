/** The lists of users and roles, and the dialogs that remove access. */
import type { RoleRecord, UserRecord } from '@conclave/auth';
import {
  AuthRoleDeleteRequest,
  AuthUserDeleteRequest,
  AuthUserRevokeRoleRequest,
} from '@conclave/wire';
import type { ComponentChildren, VNode } from 'preact';
import { SearchField } from '../components/controls.js';
import { Card, Tag } from '../components/layout.js';
import { route, routeHref } from '../route.js';
import {
  AddUser,
  AuthChangeDialog,
  ChangePassword,
  GrantPermissionDialog,
  GrantRole,
  RangeName,
  useAccess,
} from './dialogs.js';
import {
  type KeySelection,
  allowedOperations,
  findRole,
  namesText,
  rangeText,
} from './permissions.js';

export function Users(): VNode {
  const { state, me, open } = useAccess();
  // An expanded row lists the roles in its details instead.
  const summary = ({ name, roles }: UserRecord, isSelected: boolean): VNode => (
    <>
      {name === me && <span class="muted">(you)</span>}
      <span class="roles">
        {(isSelected ? [] : roles).map((role) => (
          <Tag key={role} tone="quiet">
            {role}
          </Tag>
        ))}
        {roles.length === 0 && <span class="muted">no roles</span>}
      </span>
    </>
  );
  const details = (user: UserRecord): VNode => <UserDetails {...user} />;
  return (
    <Card title="Users" actions={<button onClick={() => open(<AddUser />)}>Add user</button>}>
      <NameSearch count={state.users.length} />
      <ul class="people">
        <NameRows kind="user" of={state.users} summary={summary} details={details} />
      </ul>
    </Card>
  );
}

function UserDetails({ name, roles }: UserRecord): VNode {
  const { open } = useAccess();
  return (
    <div class="details">
      {roles.map((role) => (
        <div class="given" key={role}>
          <div>
            <a href={routeHref('access', { role })}>{role}</a>
            <RolePermissions role={role} />
          </div>
          <button class="small" onClick={() => open(<RevokeRole user={name} role={role} />)}>
            Revoke
          </button>
        </div>
      ))}
      <div class="actions">
        <button onClick={() => open(<GrantRole user={name} />)}>Grant role</button>
        <button onClick={() => open(<ChangePassword user={name} />)}>Change password</button>
        <button onClick={() => open(<DeleteUser user={name} />)}>Delete</button>
      </div>
    </div>
  );
}

/** Lists a role's permissions, one per line. */
export function RolePermissions({ role: name }: { readonly role: string }): VNode {
  const { state } = useAccess();
  if (name === 'root') return <p>full access, including cluster administration</p>;
  const permissions = findRole(state, name)?.permissions ?? [];
  if (permissions.length === 0) return <p class="muted">no permissions</p>;
  return (
    <>
      {permissions.map((permission, i) => (
        <p key={i}>
          {allowedOperations(permission.permType).join(' and ')} <RangeName of={permission} />
        </p>
      ))}
    </>
  );
}

function RevokeRole({ user, role }: { readonly user: string; readonly role: string }): VNode {
  const request = AuthUserRevokeRoleRequest.create({ name: user, role });
  return (
    <AuthChangeDialog
      title={`Revoke role ${role} from ${user}?`}
      button="Revoke"
      changes={[{ type: 'user-revoke-role', request }]}
    >
      <LockoutWarning admin={role === 'root' ? user : null} />
    </AuthChangeDialog>
  );
}

function DeleteUser({ user }: { readonly user: string }): VNode {
  const request = AuthUserDeleteRequest.create({ name: user });
  return (
    <AuthChangeDialog
      title={`Delete user ${user}?`}
      button="Delete"
      changes={[{ type: 'user-delete', request }]}
    >
      <LockoutWarning admin={user} />
    </AuthChangeDialog>
  );
}

/** `admin` is the user who loses the root role, if any. */
function LockoutWarning({ admin }: { readonly admin: string | null }): VNode {
  if (useAccess().me !== admin) return <p>Stored keys are not affected.</p>;
  return (
    <p class="fault">
      You are logged in as this user. Only another administrator can restore your access.
    </p>
  );
}

/** The list of roles. The role named in the URL is expanded. */
export function Roles(): VNode {
  const { state, open } = useAccess();
  const { role: selected = '' } = route.value.params;
  const roles = state.roles.filter(({ name }) => name !== 'root');
  const summary = ({ name }: RoleRecord, isSelected: boolean): ComponentChildren =>
    !isSelected && (
      <span>
        <RolePermissions role={name} />
      </span>
    );
  const details = (role: RoleRecord): VNode => <RoleDetails {...role} />;
  return (
    <Card
      title="Roles"
      actions={
        <button onClick={() => open(<GrantPermissionDialog role={null} />)}>Add role</button>
      }
    >
      <ul class="people">
        <NameRows kind="role" of={roles} summary={summary} details={details} />
        <li class={selected === 'root' ? 'chosen' : ''}>
          <div class="line">
            <strong>root</strong>
            <RolePermissions role="root" />
          </div>
        </li>
      </ul>
    </Card>
  );
}

function RoleDetails({ name, permissions }: RoleRecord): VNode {
  const { state, open } = useAccess();
  const users = state.users.filter(({ roles }) => roles.includes(name));
  return (
    <div class="details">
      {permissions.length === 0 && <p class="muted">No permissions.</p>}
      {permissions.map((permission, i) => (
        <div class="given" key={i}>
          <div>
            {allowedOperations(permission.permType).join(' and ')} <RangeName of={permission} />
          </div>
          <button
            class="small"
            onClick={() => open(<RevokePermission role={name} of={permission} />)}
          >
            Revoke
          </button>
        </div>
      ))}
      <p class="muted">
        {users.length === 0
          ? 'Not granted to any user.'
          : `Granted to ${namesText(users.map((user) => user.name))}.`}
      </p>
      <div class="actions">
        <button onClick={() => open(<GrantPermissionDialog role={name} />)}>
          Grant permission
        </button>
        <button onClick={() => open(<DeleteRole role={name} />)}>Delete</button>
      </div>
    </div>
  );
}

function RevokePermission({
  role,
  of,
}: {
  readonly role: string;
  readonly of: KeySelection;
}): VNode {
  const request = { role, key: of.key, rangeEnd: of.rangeEnd };
  return (
    <AuthChangeDialog
      title={`Revoke access to ${rangeText(of)} from role ${role}?`}
      button="Revoke"
      changes={[{ type: 'role-revoke-permission', request }]}
    >
      <p>Stored keys are not affected.</p>
    </AuthChangeDialog>
  );
}

function DeleteRole({ role }: { readonly role: string }): VNode {
  const request = AuthRoleDeleteRequest.create({ role });
  return (
    <AuthChangeDialog
      title={`Delete role ${role}?`}
      button="Delete"
      changes={[{ type: 'role-delete', request }]}
    >
      <p>The role is revoked from all users. Stored keys are not affected.</p>
    </AuthChangeDialog>
  );
}

// Searches users and roles by substring.

const ROWS_MAX = 100;
/** The search field is hidden for lists up to this length. */
const SEARCH_THRESHOLD = 12;

/**
 * Returns the matching items and the selected one, which moves to the top if it would be cut off.
 */
function filterByName<T extends { readonly name: string }>(
  all: readonly T[],
  find: string,
  selected: string,
): readonly T[] {
  const wanted = find.toLowerCase();
  const found = all.filter(({ name }) => name === selected || name.toLowerCase().includes(wanted));
  const at = found.findIndex(({ name }) => name === selected);
  if (at < ROWS_MAX) return found;
  return [...found.slice(at, at + 1), ...found.slice(0, at), ...found.slice(at + 1)];
}

export function NameSearch({ count }: { readonly count: number }): VNode | null {
  const { find = '' } = route.value.params;
  if (count <= SEARCH_THRESHOLD && find === '') return null;
  return <SearchField label="Search users and roles" />;
}

interface NameRowsProps<T> {
  readonly kind: 'user' | 'role';
  readonly of: readonly T[];
  /** Follows the name. */
  readonly summary: (item: T, isSelected: boolean) => ComponentChildren;
  readonly details: (item: T) => ComponentChildren;
}

/** The list items for the first `ROWS_MAX` matches. The user or role named in the URL is expanded. */
function NameRows<T extends { readonly name: string }>(props: NameRowsProps<T>): VNode {
  const { kind, of, summary, details } = props;
  const { [kind]: selected = '', find = '' } = route.value.params;
  const found = filterByName(of, find, selected);
  const rows = found.slice(0, ROWS_MAX).map((item) => {
    const isSelected = item.name === selected;
    const href = routeHref('access', isSelected ? { find } : { [kind]: item.name, find });
    return (
      <li key={item.name} class={isSelected ? 'chosen' : ''}>
        <a class="line" href={href} aria-expanded={isSelected}>
          <strong>{item.name}</strong>
          {summary(item, isSelected)}
        </a>
        {isSelected && details(item)}
      </li>
    );
  });
  return (
    <>
      {rows}
      {found.length > ROWS_MAX && (
        <li class="muted">{found.length - ROWS_MAX} more not shown. Search to narrow the list.</li>
      )}
      {found.length === 0 && kind === 'user' && (
        <li class="muted">{find === '' ? 'No users.' : 'No matching users.'}</li>
      )}
    </>
  );
}

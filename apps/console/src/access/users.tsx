/** The list of users. The user named in the URL is expanded. */
import type { VNode } from 'preact';
import { AuthUserDeleteRequest, AuthUserRevokeRoleRequest } from '@conclave/wire';
import type { UserRecord } from '@conclave/auth';
import { Card, Tag } from '../components/layout.js';
import { route, routeHref } from '../route.js';
import { AddUser, ChangePassword, GrantRole } from './dialogs.js';
import { AuthChangeDialog, RangeName, useAccess } from './shared.js';
import { NameSearch, NameRows, filterByName } from './name-list.js';
import { allowedOperations, findRole } from './permissions.js';

export function Users(): VNode {
  const { state, open } = useAccess();
  const { user: selected = '', find = '' } = route.value.params;
  const found = filterByName(state.users, find, selected);
  return (
    <Card title="Users" actions={<button onClick={() => open(() => <AddUser />)}>Add user</button>}>
      <NameSearch count={state.users.length} />
      <ul class="people">
        <NameRows of={found} selected={selected}>
          {(user, isSelected) => (
            <>
              <UserLine of={user} isSelected={isSelected} />
              {isSelected && <UserDetails of={user} />}
            </>
          )}
        </NameRows>
        {found.length === 0 && (
          <li class="muted">{find === '' ? 'No users.' : 'No matching users.'}</li>
        )}
      </ul>
    </Card>
  );
}

interface UserProps {
  readonly of: UserRecord;
  readonly isSelected?: boolean;
}

function UserLine({ of: { name, roles }, isSelected = false }: UserProps): VNode {
  const { me } = useAccess();
  const { find = '' } = route.value.params;
  // An expanded row lists the roles in its details instead.
  const shown = isSelected ? [] : roles;
  const href = routeHref('access', isSelected ? { find } : { user: name, find });
  return (
    <a class="line" href={href} aria-expanded={isSelected}>
      <strong>{name}</strong>
      {name === me && <span class="muted">(you)</span>}
      <span class="roles">
        {shown.map((role) => (
          <Tag key={role} tone="quiet">
            {role}
          </Tag>
        ))}
        {roles.length === 0 && <span class="muted">no roles</span>}
      </span>
    </a>
  );
}

function UserDetails({ of: { name, roles } }: UserProps): VNode {
  const { open } = useAccess();
  return (
    <div class="details">
      {roles.map((role) => (
        <div class="given" key={role}>
          <div>
            <a href={routeHref('access', { role })}>{role}</a>
            <RolePermissions role={role} />
          </div>
          <button class="small" onClick={() => open(() => <RevokeRole user={name} role={role} />)}>
            Revoke
          </button>
        </div>
      ))}
      <div class="actions">
        <button onClick={() => open(() => <GrantRole user={name} />)}>Grant role</button>
        <button onClick={() => open(() => <ChangePassword user={name} />)}>Change password</button>
        <button onClick={() => open(() => <DeleteUser user={name} />)}>Delete</button>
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
      <LockoutWarning user={user} losesAdmin={role === 'root'} />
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
      <LockoutWarning user={user} losesAdmin />
    </AuthChangeDialog>
  );
}

function LockoutWarning({
  user,
  losesAdmin,
}: {
  readonly user: string;
  readonly losesAdmin: boolean;
}): VNode {
  const { me } = useAccess();
  if (me !== user || !losesAdmin) return <p>Stored keys are not affected.</p>;
  return (
    <p class="fault">
      You are logged in as this user. Only another administrator can restore your access.
    </p>
  );
}

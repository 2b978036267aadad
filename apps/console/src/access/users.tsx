/** The users with their roles; the one in the address is opened. */
import type { VNode } from 'preact';
import { AuthUserDeleteRequest, AuthUserRevokeRoleRequest } from '@conclave/wire';
import type { UserRecord } from '@conclave/auth';
import { Card, Tag } from '../parts/layout.js';
import { place, placeHref } from '../place.js';
import { AddUser, ChangePassword, GrantRole } from './dialogs.js';
import { ChangeDialog, RangeName, useDesk } from './parts.js';
import { Finder, NameRows, foundNames } from './finder.js';
import { deedsOf, roleOf } from './rights.js';

export function Users(): VNode {
  const { state, open } = useDesk();
  const { user: chosen = '', find = '' } = place.value.params;
  const found = foundNames(state.users, find, chosen);
  return (
    <Card title="Users" actions={<button onClick={() => open(() => <AddUser />)}>Add user</button>}>
      <Finder count={state.users.length} />
      <ul class="people">
        <NameRows of={found} chosen={chosen}>
          {(user, isChosen) => (
            <>
              <UserLine of={user} isChosen={isChosen} />
              {isChosen && <UserDetails of={user} />}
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

interface OneUser {
  readonly of: UserRecord;
  readonly isChosen?: boolean;
}

function UserLine({ of: { name, roles }, isChosen = false }: OneUser): VNode {
  const { me } = useDesk();
  const { find = '' } = place.value.params;
  // Opened, it lists them below.
  const shown = isChosen ? [] : roles;
  const href = placeHref('access', isChosen ? { find } : { user: name, find });
  return (
    <a class="line" href={href} aria-expanded={isChosen}>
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

function UserDetails({ of: { name, roles } }: OneUser): VNode {
  const { open } = useDesk();
  return (
    <div class="details">
      {roles.map((role) => (
        <div class="given" key={role}>
          <div>
            <a href={placeHref('access', { role })}>{role}</a>
            <RoleWords role={role} />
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

/** What a role allows, a line for each range. */
export function RoleWords({ role: name }: { readonly role: string }): VNode {
  const { state } = useDesk();
  if (name === 'root') return <p>full access, including cluster administration</p>;
  const permissions = roleOf(state, name)?.permissions ?? [];
  if (permissions.length === 0) return <p class="muted">no permissions</p>;
  return (
    <>
      {permissions.map((permission, i) => (
        <p key={i}>
          {deedsOf(permission.permType).join(' and ')} <RangeName of={permission} />
        </p>
      ))}
    </>
  );
}

function RevokeRole({ user, role }: { readonly user: string; readonly role: string }): VNode {
  const request = AuthUserRevokeRoleRequest.create({ name: user, role });
  return (
    <ChangeDialog
      title={`Revoke role ${role} from ${user}?`}
      button="Revoke"
      changes={[{ type: 'user-revoke-role', request }]}
    >
      <SelfHarm user={user} isAdminGone={role === 'root'} />
    </ChangeDialog>
  );
}

function DeleteUser({ user }: { readonly user: string }): VNode {
  const request = AuthUserDeleteRequest.create({ name: user });
  return (
    <ChangeDialog
      title={`Delete user ${user}?`}
      button="Delete"
      changes={[{ type: 'user-delete', request }]}
    >
      <SelfHarm user={user} isAdminGone />
    </ChangeDialog>
  );
}

function SelfHarm({
  user,
  isAdminGone,
}: {
  readonly user: string;
  readonly isAdminGone: boolean;
}): VNode {
  const { me } = useDesk();
  if (me !== user || !isAdminGone) return <p>Stored keys are not affected.</p>;
  return (
    <p class="fault">
      You are logged in as this user. Only another administrator can restore your access.
    </p>
  );
}

/** The list of roles. The role named in the URL is expanded. */
import type { VNode } from 'preact';
import type { RoleRecord } from '@conclave/auth';
import { AuthRoleDeleteRequest, AuthRoleRevokePermissionRequest } from '@conclave/wire';
import { Card } from '../components/layout.js';
import { route, routeHref } from '../route.js';
import { GrantPermissionDialog } from './dialogs.js';
import { NameRows, filterByName } from './name-list.js';
import { AuthChangeDialog, RangeName, useAccess } from './shared.js';
import { type KeySelection, rangeText } from './key-ranges.js';
import { allowedOperations, namesText } from './permissions.js';
import { RolePermissions } from './users.js';

export function Roles(): VNode {
  const { state, open } = useAccess();
  const { role: selected = '', find = '' } = route.value.params;
  const roles = state.roles.filter(({ name }) => name !== 'root');
  const found = filterByName(roles, find, selected);
  return (
    <Card
      title="Roles"
      actions={
        <button onClick={() => open(() => <GrantPermissionDialog role={null} />)}>Add role</button>
      }
    >
      <ul class="people">
        <NameRows of={found} selected={selected}>
          {(role, isSelected) => (
            <>
              <RoleLine of={role} isSelected={isSelected} />
              {isSelected && <RoleDetails of={role} />}
            </>
          )}
        </NameRows>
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

interface RoleProps {
  readonly of: RoleRecord;
  readonly isSelected?: boolean;
}

function RoleLine({ of: { name }, isSelected = false }: RoleProps): VNode {
  const { find = '' } = route.value.params;
  return (
    <a
      class="line"
      href={routeHref('access', isSelected ? { find } : { role: name, find })}
      aria-expanded={isSelected}
    >
      <strong>{name}</strong>
      {!isSelected && (
        <span>
          <RolePermissions role={name} />
        </span>
      )}
    </a>
  );
}

function RoleDetails({ of: { name, permissions } }: RoleProps): VNode {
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
            onClick={() => open(() => <RevokePermissionDialog role={name} range={permission} />)}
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
        <button onClick={() => open(() => <GrantPermissionDialog role={name} />)}>
          Grant permission
        </button>
        <button onClick={() => open(() => <DeleteRole role={name} />)}>Delete</button>
      </div>
    </div>
  );
}

function RevokePermissionDialog({
  role,
  range,
}: {
  readonly role: string;
  readonly range: KeySelection;
}): VNode {
  const { key, rangeEnd } = range;
  const request = AuthRoleRevokePermissionRequest.create({ role, key, rangeEnd });
  return (
    <AuthChangeDialog
      title={`Revoke access to ${rangeText(range)} from role ${role}?`}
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

/** The roles with what they allow; the one in the address is opened. */
import type { VNode } from 'preact';
import type { RoleRecord } from '@conclave/auth';
import { AuthRoleDeleteRequest, AuthRoleRevokePermissionRequest } from '@conclave/wire';
import { Card } from '../parts/layout.js';
import { place, placeHref } from '../place.js';
import { Allow } from './dialogs.js';
import { NameRows, foundNames } from './finder.js';
import { ChangeDialog, RangeName, useDesk } from './parts.js';
import { type Selection, rangeText } from './range-words.js';
import { deedsOf, namesText } from './rights.js';
import { RoleWords } from './users.js';

export function Roles(): VNode {
  const { state, open } = useDesk();
  const { role: chosen = '', find = '' } = place.value.params;
  const roles = state.roles.filter(({ name }) => name !== 'root');
  const found = foundNames(roles, find, chosen);
  return (
    <Card
      title="Roles"
      actions={<button onClick={() => open(() => <Allow role={null} />)}>Add role</button>}
    >
      <ul class="people">
        <NameRows of={found} chosen={chosen}>
          {(role, isChosen) => (
            <>
              <RoleLine of={role} isChosen={isChosen} />
              {isChosen && <RoleDetails of={role} />}
            </>
          )}
        </NameRows>
        <li class={chosen === 'root' ? 'chosen' : ''}>
          <div class="line">
            <strong>root</strong>
            <RoleWords role="root" />
          </div>
        </li>
      </ul>
    </Card>
  );
}

interface OneRole {
  readonly of: RoleRecord;
  readonly isChosen?: boolean;
}

function RoleLine({ of: { name }, isChosen = false }: OneRole): VNode {
  const { find = '' } = place.value.params;
  return (
    <a
      class="line"
      href={placeHref('access', isChosen ? { find } : { role: name, find })}
      aria-expanded={isChosen}
    >
      <strong>{name}</strong>
      {!isChosen && (
        <span>
          <RoleWords role={name} />
        </span>
      )}
    </a>
  );
}

function RoleDetails({ of: { name, permissions } }: OneRole): VNode {
  const { state, open } = useDesk();
  const users = state.users.filter(({ roles }) => roles.includes(name));
  return (
    <div class="details">
      {permissions.length === 0 && <p class="muted">No permissions.</p>}
      {permissions.map((permission, i) => (
        <div class="given" key={i}>
          <div>
            {deedsOf(permission.permType).join(' and ')} <RangeName of={permission} />
          </div>
          <button
            class="small"
            onClick={() => open(() => <Forbid role={name} range={permission} />)}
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
        <button onClick={() => open(() => <Allow role={name} />)}>Grant permission</button>
        <button onClick={() => open(() => <DeleteRole role={name} />)}>Delete</button>
      </div>
    </div>
  );
}

function Forbid({ role, range }: { readonly role: string; readonly range: Selection }): VNode {
  const { key, rangeEnd } = range;
  const request = AuthRoleRevokePermissionRequest.create({ role, key, rangeEnd });
  return (
    <ChangeDialog
      title={`Revoke access to ${rangeText(range)} from role ${role}?`}
      button="Revoke"
      changes={[{ type: 'role-revoke-permission', request }]}
    >
      <p>Stored keys are not affected.</p>
    </ChangeDialog>
  );
}

function DeleteRole({ role }: { readonly role: string }): VNode {
  const request = AuthRoleDeleteRequest.create({ role });
  return (
    <ChangeDialog
      title={`Delete role ${role}?`}
      button="Delete"
      changes={[{ type: 'role-delete', request }]}
    >
      <p>The role is revoked from all users. Stored keys are not affected.</p>
    </ChangeDialog>
  );
}

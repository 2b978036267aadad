/** The Access page: users, roles and the authentication switch. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { useQuery } from '../query.js';
import { QueryView } from '../components/query-view.js';
import { Card, Notice, Page } from '../components/layout.js';
import { currentUser } from '../session.js';
import { fetchAccessState } from './requests.js';
import { AuthEnabledBadge, AuthNotice } from './authentication.js';
import { type AccessPageContext, AccessContext } from './shared.js';
import type { AccessState } from './permissions.js';
import { Roles } from './roles.js';
import { PermissionChecker } from './permission-checker.js';
import { RolePermissions, Users } from './users.js';

export function AccessPage(): VNode {
  const me = currentUser();
  const query = useQuery((client) => fetchAccessState(client, me), [me]);
  const [dialog, setDialog] = useState<(() => VNode) | null>(null);
  const { value: state, refresh } = query;
  const access: AccessPageContext | null = state && {
    ...{ state, me, refresh },
    open: (next) => setDialog(() => next),
    close: () => setDialog(null),
  };
  return (
    <AccessContext.Provider value={access}>
      <Page
        title="Access"
        description="Manage users, roles and key permissions."
        actions={access && <AuthEnabledBadge />}
      >
        <QueryView query={query}>
          {(loaded) => (
            <>
              <AuthNotice />
              <PermissionChecker />
              {loaded.isComplete ? <AllUsersAndRoles of={loaded} /> : <OwnRoles of={loaded} />}
              {dialog?.()}
            </>
          )}
        </QueryView>
      </Page>
    </AccessContext.Provider>
  );
}

function AllUsersAndRoles({ of: { unread } }: { readonly of: AccessState }): VNode {
  return (
    <>
      {unread > 0 && (
        <Notice tone="warn" title={`Too many users and roles: ${unread} not shown`}>
          For the full lists, run <code>conclavectl user list</code> and{' '}
          <code>conclavectl role list</code>.
        </Notice>
      )}
      <div class="access">
        <Users />
        <Roles />
      </div>
    </>
  );
}

function OwnRoles({ of: { users } }: { readonly of: AccessState }): VNode {
  const roles = users[0]?.roles ?? [];
  return (
    <Card title="Your roles">
      {roles.length === 0 && (
        <p>
          You have no roles, so you cannot access any keys. Ask an administrator to grant you a
          role.
        </p>
      )}
      {roles.map((role) => (
        <div class="given" key={role}>
          <div>
            <strong>{role}</strong>
            <RolePermissions role={role} />
          </div>
        </div>
      ))}
    </Card>
  );
}

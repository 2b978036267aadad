/** Who may do what: users, roles, and whether the cluster asks for them at all. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { useAsked } from '../asked.js';
import { Shown } from '../parts/failure.js';
import { Card, Notice, Page } from '../parts/layout.js';
import { currentUser } from '../session.js';
import { askAccess } from './ask-access.js';
import { IsOn, Standing } from './authentication.js';
import { type Desk, DeskContext } from './parts.js';
import type { AccessState } from './rights.js';
import { Roles } from './roles.js';
import { TryOut } from './try-out.js';
import { RoleWords, Users } from './users.js';

export function AccessPage(): VNode {
  const me = currentUser();
  const asked = useAsked((client) => askAccess(client, me), [me]);
  const [draw, setDraw] = useState<(() => VNode) | null>(null);
  const { value: state, again } = asked;
  const desk: Desk | null = state && {
    ...{ state, me, again },
    open: (next) => setDraw(() => next),
    close: () => setDraw(null),
  };
  return (
    <DeskContext.Provider value={desk}>
      <Page
        title="Access"
        about="Manage users, roles and key permissions."
        actions={desk && <IsOn />}
      >
        <Shown of={asked}>
          {(told) => (
            <>
              <Standing />
              <TryOut />
              {told.isWhole ? <Everybody of={told} /> : <Own of={told} />}
              {draw?.()}
            </>
          )}
        </Shown>
      </Page>
    </DeskContext.Provider>
  );
}

function Everybody({ of: { unread } }: { readonly of: AccessState }): VNode {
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

function Own({ of: { users } }: { readonly of: AccessState }): VNode {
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
            <RoleWords role={role} />
          </div>
        </div>
      ))}
    </Card>
  );
}

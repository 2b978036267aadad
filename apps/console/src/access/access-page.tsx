/** The Access page: users, roles and the authentication switch. */
import { type AuthChange, ROOT } from '@conclave/auth';
import { AuthUserDeleteRequest } from '@conclave/wire';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Checkbox, LabeledSelect, Select } from '../components/controls.js';
import { Dialog, type DialogAction } from '../components/dialog.js';
import { Card, Notice, Page, Tag } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { fieldToParam, paramToField, paramToKey } from '../key-param.js';
import { useQuery } from '../query.js';
import { route, updateParams } from '../route.js';
import { currentUser, openSession, session } from '../login-session.js';
import { AccessContext, type AccessPageContext, addUser, grantRole, useAccess } from './dialogs.js';
import { RolePermissions, Roles, Users } from './lists.js';
import { useNewPassword } from './new-password.js';
import {
  type AccessState,
  type KeyOperation,
  type PermissionDecision,
  checkPermission,
  findUser,
  keySelection,
  namesText,
  prefixSelection,
} from './permissions.js';
import { applyAuthChanges, fetchAccessState } from './requests.js';

export function AccessPage(): VNode {
  const me = currentUser();
  const query = useQuery((client) => fetchAccessState(client, me), [me]);
  const [dialog, setDialog] = useState<VNode | null>(null);
  const { value: state, refresh } = query;
  const access: AccessPageContext | null = state && {
    state,
    me,
    refresh,
    open: setDialog,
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
              {dialog}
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

// Enables and disables authentication. Only an administrator can disable it again, so the console
// enables it only with credentials that are known to work: a root password set in the same step, or
// the browser's current client certificate.

/** Shown beside the page title while authentication is enabled. */
export function AuthEnabledBadge(): VNode | null {
  const { state, open } = useAccess();
  if (!state.enabled || !state.isComplete) return null;
  return (
    <>
      <Tag tone="good">Authentication enabled</Tag>
      <button onClick={() => open(<DisableAuthDialog />)}>Disable authentication</button>
    </>
  );
}

/**
 * Reports that authentication is disabled, or that the page shows only the user's own permissions.
 */
export function AuthNotice(): VNode | null {
  const { state, me, open } = useAccess();
  if (!state.isComplete) {
    return (
      <Notice tone="quiet" title={`Logged in as ${me}`}>
        This page shows only your own permissions. Managing users and roles requires the root role.
      </Notice>
    );
  }
  if (state.enabled) return null;
  return (
    <Notice
      tone="warn"
      title="Authentication is disabled"
      action={<button onClick={() => open(<EnableAuthDialog />)}>Enable authentication</button>}
    >
      Any client that can connect has full access. Permissions are not enforced until you enable
      authentication.
    </Notice>
  );
}

function EnableAuthDialog(): VNode {
  const { state, close, refresh } = useAccess();
  const { value: now } = session;
  const hasRootCertificate = now.type === 'open' && now.certificateUser === ROOT;
  const [method, setMethod] = useState<'password' | 'certificate'>(
    hasRootCertificate ? 'certificate' : 'password',
  );
  const [password, passwordFields] = useNewPassword('Root password');
  const rootPassword = method === 'password' ? password : null;
  const isReady = rootPassword !== '';
  const run: DialogAction = async (client) => {
    try {
      await applyAuthChanges(client, rootChanges(state, rootPassword));
      await applyAuthChanges(client, [{ type: 'enable' }]);
    } finally {
      refresh();
    }
    await openSession(rootPassword === null ? null : { name: ROOT, password: rootPassword });
  };
  return (
    <Dialog
      title="Enable authentication"
      onClose={close}
      isReady={isReady}
      action={{ name: 'Enable', run }}
    >
      <p>
        Authentication requires a <code>root</code> user with the <code>root</code> role. The
        console sets up this user and then logs you in as root.
      </p>
      {hasRootCertificate && (
        <LabeledSelect
          label="Authentication method"
          value={method}
          onChange={setMethod}
          options={[
            ['certificate', 'This browser’s client certificate'],
            ['password', 'Password'],
          ]}
        />
      )}
      {method === 'password' && passwordFields}
      <Notice tone="warn" title="This takes effect immediately">
        <Consequences of={state} />
      </Notice>
    </Dialog>
  );
}

function Consequences({ of: { users } }: { readonly of: AccessState }): VNode {
  const others = users.filter(({ name }) => name !== ROOT);
  const withoutRoles = others.filter(({ roles }) => roles.length === 0).map(({ name }) => name);
  return (
    <ul class="losses">
      <li>Clients without credentials will be rejected.</li>
      {others.length === 0 && <li>Only root will have access until you add users.</li>}
      {withoutRoles.length > 0 && (
        <li>Users without a role will have no access: {namesText(withoutRoles)}.</li>
      )}
    </ul>
  );
}

/**
 * An existing root user may have an unknown password, and one created without a password cannot be
 * given one. Setting a password therefore recreates the user, which is harmless while
 * authentication is disabled.
 */
function rootChanges(state: AccessState, password: string | null): AuthChange[] {
  const root = findUser(state, ROOT);
  const isNew = root === undefined || password !== null;
  const changes: AuthChange[] = [];
  if (root !== undefined && isNew) {
    changes.push({ type: 'user-delete', request: AuthUserDeleteRequest.create({ name: ROOT }) });
  }
  if (isNew) changes.push(addUser(ROOT, password));
  const roles = new Set([ROOT, ...(root?.roles ?? [])]);
  for (const role of roles) {
    if (isNew || !root.roles.includes(role)) changes.push(grantRole(ROOT, role));
  }
  return changes;
}

function DisableAuthDialog(): VNode {
  const { close } = useAccess();
  const run: DialogAction = async (client) => {
    await applyAuthChanges(client, [{ type: 'disable' }]);
    await openSession();
  };
  return (
    <Dialog
      title="Disable authentication?"
      onClose={close}
      action={{ name: 'Disable', isDestructive: true, run }}
    >
      <p>
        Any client that can connect will have full access without credentials. Users, roles and
        passwords are retained, and apply again if you re-enable authentication.
      </p>
    </Dialog>
  );
}

// Checks a permission ("Can ann read app/x?") as the user types, and explains the result.

/** Browsers handle longer suggestion lists poorly. */
const NAMES_MAX = 500;

export function PermissionChecker(): VNode {
  const { state, me } = useAccess();
  const { params } = route.value;
  // As on other pages, `key` is a single key and `at` is a prefix.
  const { at = '', key = at, may = 'read', user = '', who = user || me } = params;
  const isPrefix = at !== '';
  const bytes = paramToKey(key);
  const operation: KeyOperation = may === 'write' ? 'write' : 'read';
  const setKey = (param: string, asPrefix: boolean): void => {
    updateParams(asPrefix ? { at: param, key: '' } : { key: param, at: '' }, 'replace');
  };
  const hasInput = who !== '' && bytes.length > 0;
  const range = isPrefix ? prefixSelection(bytes) : keySelection(bytes);
  const decision = hasInput ? checkPermission(state, who, operation, range) : null;
  return (
    <Card title="Check permissions">
      <form class="try" onSubmit={(event) => event.preventDefault()}>
        <span>Can</span>
        <input
          aria-label="User"
          placeholder="user"
          list="access-users"
          autocomplete="off"
          autocapitalize="none"
          value={who}
          disabled={!state.isComplete}
          onInput={({ currentTarget }) => updateParams({ who: currentTarget.value }, 'replace')}
        />
        <datalist id="access-users">
          {state.users.slice(0, NAMES_MAX).map(({ name }) => (
            <option key={name} value={name} />
          ))}
        </datalist>
        <Select
          label="Operation"
          value={operation}
          options={[
            ['read', 'read'],
            ['write', 'write'],
          ]}
          onChange={(value) => updateParams({ may: value }, 'replace')}
        />
        <input
          class="mono key"
          aria-label="Key"
          placeholder="app/x"
          autocomplete="off"
          autocapitalize="none"
          spellcheck={false}
          value={paramToField(key)}
          onInput={({ currentTarget: { value } }) => setKey(fieldToParam(value, key), isPrefix)}
        />
        <Checkbox
          checked={isPrefix}
          disabled={key === ''}
          onChange={(checked) => setKey(key, checked)}
        >
          Treat as prefix
        </Checkbox>
      </form>
      {decision === null ? (
        <p class="verdict muted">{who === '' ? 'Enter a user and a key.' : 'Enter a key.'}</p>
      ) : (
        <Decision of={decision} />
      )}
    </Card>
  );
}

function Decision({ of }: { readonly of: PermissionDecision }): VNode {
  const isAuthEnabled = useAccess().state.enabled;
  return (
    <p class="verdict" role="status">
      <strong class={of.isAllowed ? 'good-text' : 'bad-text'}>
        {of.isAllowed ? 'Allowed' : 'Denied'}
      </strong>
      : {of.reason}.
      {!isAuthEnabled && (
        <span class="muted"> Permissions are not enforced while authentication is disabled.</span>
      )}
    </p>
  );
}

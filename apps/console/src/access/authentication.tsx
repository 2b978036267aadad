/**
 * Enables and disables authentication. Only an administrator can disable it again, so the console
 * enables it only with credentials that are known to work: a root password set in the same step, or
 * the browser's current client certificate.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { type AuthChange, ROOT } from '@conclave/auth';
import { AuthUserDeleteRequest } from '@conclave/wire';
import { Dialog } from '../components/dialog.js';
import { Notice, Tag } from '../components/layout.js';
import { requireClient, openSession, session } from '../session.js';
import { applyAuthChanges } from './requests.js';
import { LabeledSelect, Field, addUser, grantRole } from './dialogs.js';
import { useAccess } from './shared.js';
import { type AccessState, namesText, findUser } from './permissions.js';

/** Shown beside the page title while authentication is enabled. */
export function AuthEnabledBadge(): VNode | null {
  const { state, open } = useAccess();
  if (!state.enabled || !state.isComplete) return null;
  return (
    <>
      <Tag tone="good">Authentication enabled</Tag>
      <button onClick={() => open(() => <DisableAuthDialog />)}>Disable authentication</button>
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
      action={
        <button onClick={() => open(() => <EnableAuthDialog />)}>Enable authentication</button>
      }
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
  const [password, setPassword] = useState('');
  const [repeated, setRepeated] = useState('');
  const rootPassword = method === 'password' ? password : null;
  const isReady = rootPassword === null || (rootPassword !== '' && rootPassword === repeated);
  const run = async (): Promise<void> => {
    const client = requireClient();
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
      {method === 'password' && (
        <>
          <Field label="Root password" isSecret value={password} onInput={setPassword} />
          <Field label="Confirm password" isSecret value={repeated} onInput={setRepeated} />
          {repeated !== '' && repeated !== password && (
            <p class="fault">The passwords do not match.</p>
          )}
        </>
      )}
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
  const run = async (): Promise<void> => {
    await applyAuthChanges(requireClient(), [{ type: 'disable' }]);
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

/**
 * Whether the cluster asks who calls, and the way to there and back. Once it does, nobody but an
 * administrator can change that, so it is only switched on with a way in that is known to work: a
 * password for root that is set in the same step, or the certificate that this browser shows already.
 */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { type AuthChange, ROOT } from '@conclave/auth';
import { AuthUserDeleteRequest } from '@conclave/wire';
import { Dialog } from '../parts/dialog.js';
import { Notice, Tag } from '../parts/layout.js';
import { openClient, openSession, session } from '../session.js';
import { carryOut } from './ask-access.js';
import { Choice, Field, addUser, grantRole } from './dialogs.js';
import { useDesk } from './parts.js';
import { type AccessState, namesText, userOf } from './rights.js';

/** Beside the title: nothing is wrong. */
export function IsOn(): VNode | null {
  const { state, open } = useDesk();
  if (!state.enabled || !state.isWhole) return null;
  return (
    <>
      <Tag tone="good">Authentication enabled</Tag>
      <button onClick={() => open(() => <SwitchOff />)}>Disable authentication</button>
    </>
  );
}

/** What whoever looks has to know first. */
export function Standing(): VNode | null {
  const { state, me, open } = useDesk();
  if (!state.isWhole) {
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
      action={<button onClick={() => open(() => <SwitchOn />)}>Enable authentication</button>}
    >
      Any client that can connect has full access. Permissions are not enforced until you enable
      authentication.
    </Notice>
  );
}

function SwitchOn(): VNode {
  const { state, close, again } = useDesk();
  const { value: now } = session;
  const isKnown = now.type === 'open' && now.certificateUser === ROOT;
  const [way, setWay] = useState<'password' | 'certificate'>(isKnown ? 'certificate' : 'password');
  const [password, setPassword] = useState('');
  const [repeated, setRepeated] = useState('');
  const chosen = way === 'password' ? password : null;
  const isReady = chosen === null || (chosen !== '' && chosen === repeated);
  const run = async (): Promise<void> => {
    const client = openClient();
    try {
      await carryOut(client, rootChanges(state, chosen));
      await carryOut(client, [{ type: 'enable' }]);
    } finally {
      again();
    }
    await openSession(chosen === null ? null : { name: ROOT, password: chosen });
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
      {isKnown && (
        <Choice
          label="Authentication method"
          value={way}
          onChange={setWay}
          of={[
            ['certificate', 'This browser’s client certificate'],
            ['password', 'Password'],
          ]}
        />
      )}
      {way === 'password' && (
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
  const idle = others.filter(({ roles }) => roles.length === 0).map(({ name }) => name);
  return (
    <ul class="losses">
      <li>Clients without credentials will be rejected.</li>
      {others.length === 0 && <li>Only root will have access until you add users.</li>}
      {idle.length > 0 && <li>Users without a role will have no access: {namesText(idle)}.</li>}
    </ul>
  );
}

/**
 * Nobody can tell whether a root that is there has a password that somebody knows, and one who was added
 * without takes none. So it is added anew; while authentication is off, that takes nothing from anybody.
 */
function rootChanges(state: AccessState, password: string | null): AuthChange[] {
  const root = userOf(state, ROOT);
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

function SwitchOff(): VNode {
  const { close } = useDesk();
  const run = async (): Promise<void> => {
    await carryOut(openClient(), [{ type: 'disable' }]);
    await openSession();
  };
  return (
    <Dialog
      title="Disable authentication?"
      onClose={close}
      action={{ name: 'Disable', isRisky: true, run }}
    >
      <p>
        Any client that can connect will have full access without credentials. Users, roles and
        passwords are retained, and apply again if you re-enable authentication.
      </p>
    </Dialog>
  );
}

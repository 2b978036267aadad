/** Dialogs that add and change users and roles. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { AuthChange } from '@conclave/auth';
import { AuthService, ClientError } from '@conclave/sdk';
import {
  AuthRoleAddRequest,
  AuthRoleGrantPermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserGrantRoleRequest,
  PermissionType,
} from '@conclave/wire';
import { Select, type SelectProps } from '../components/controls.js';
import { updateParams } from '../route.js';
import { openSession, session } from '../session.js';
import { AuthChangeDialog, useAccess } from './shared.js';
import { parseRangeInput } from './key-ranges.js';
import { findUser } from './permissions.js';

interface FieldProps {
  readonly label: string;
  readonly value: string;
  readonly onInput: (value: string) => void;
  readonly isSecret?: boolean;
}

/** An input for a name, key or password, with the browser's automatic corrections disabled. */
export function Field({ label, value, onInput, isSecret = false }: FieldProps): VNode {
  const all = {
    value,
    autocapitalize: 'none',
    spellcheck: false,
    onInput: (event: { readonly currentTarget: HTMLInputElement }) => {
      onInput(event.currentTarget.value);
    },
  } as const;
  return (
    <label>
      {label}
      {isSecret ? (
        <input type="password" autocomplete="new-password" {...all} />
      ) : (
        <input autocomplete="off" {...all} />
      )}
    </label>
  );
}

export function LabeledSelect<T extends string>({
  label,
  ...props
}: Required<SelectProps<T>>): VNode {
  return (
    <label>
      {label}
      <Select {...props} />
    </label>
  );
}

export function AddUser(): VNode {
  const [name, setName] = useState('');
  const [method, setMethod] = useState<'password' | 'certificate'>('password');
  const [password, setPassword] = useState('');
  const [role, setRole] = useState('');
  const noPassword = method === 'certificate';
  const isReady = name !== '' && (noPassword || password !== '');
  const changes = [addUser(name, noPassword ? null : password)];
  if (role !== '') changes.push(grantRole(name, role));
  return (
    <AuthChangeDialog
      title="Add user"
      button="Add"
      changes={isReady ? changes : null}
      then={() => updateParams({ user: name, role: '' })}
    >
      <Field label="Username" value={name} onInput={setName} />
      <LabeledSelect
        label="Authentication method"
        value={method}
        onChange={setMethod}
        options={[
          ['password', 'Password'],
          ['certificate', 'Client certificate'],
        ]}
      />
      {noPassword ? (
        <p class="muted">
          The certificate’s common name (CN) must match the username. Members and gateways must run
          with <code>--client-cert-auth</code>.
        </p>
      ) : (
        <Field label="Password" isSecret value={password} onInput={setPassword} />
      )}
      <RoleChoice value={role} onChange={setRole} held={[]} />
    </AuthChangeDialog>
  );
}

export function ChangePassword({ user }: { readonly user: string }): VNode {
  const { me, state } = useAccess();
  const [password, setPassword] = useState('');
  const request = AuthUserChangePasswordRequest.create({ name: user, password });
  return (
    <AuthChangeDialog
      title={`Change password for ${user}`}
      button="Change"
      changes={password === '' ? null : [{ type: 'user-change-password', request }]}
      then={() => verifyPassword(user, password, state.enabled, user === me)}
    >
      <Field label="New password" isSecret value={password} onInput={setPassword} />
      <p class="muted">
        {user === me
          ? 'This session stays logged in. Your other sessions must log in with the new password.'
          : `All clients of user ${user} must log in again with the new password.`}
      </p>
    </AuthChangeDialog>
  );
}

/**
 * Logs in with the new password. The cluster accepts a password change for a user that was created
 * without a password, but ignores it.
 */
async function verifyPassword(
  name: string,
  password: string,
  isAuthEnabled: boolean,
  isMe: boolean,
): Promise<void> {
  const { value: now } = session;
  if (isMe && now.type === 'open' && now.hasLoggedIn) return openSession({ name, password });
  if (!isAuthEnabled || now.type !== 'open') return;
  await now.client.request(AuthService.authenticate, { name, password }).catch((error: unknown) => {
    if (!(error instanceof ClientError) || !error.message.includes('no password user')) throw error;
    const text = `User ${name} was created without a password. To set one, delete the user and add it again.`;
    throw new ClientError('failed-precondition', text);
  });
}

export function GrantRole({ user }: { readonly user: string }): VNode {
  const { state } = useAccess();
  const [role, setRole] = useState('');
  const held = findUser(state, user)?.roles ?? [];
  return (
    <AuthChangeDialog
      title={`Grant a role to ${user}`}
      button="Grant"
      changes={role === '' ? null : [grantRole(user, role)]}
    >
      <RoleChoice value={role} onChange={setRole} held={held} />
    </AuthChangeDialog>
  );
}

/** If `password` is null, the user authenticates with a client certificate. */
export function addUser(name: string, password: string | null): AuthChange {
  const options = { noPassword: password === null };
  const request = AuthUserAddRequest.create({ name, password: password ?? '', options });
  return { type: 'user-add', request };
}

export function grantRole(user: string, role: string): AuthChange {
  return { type: 'user-grant-role', request: AuthUserGrantRoleRequest.create({ user, role }) };
}

type RoleChoiceProps = Pick<SelectProps<string>, 'value' | 'onChange'> & {
  readonly held: readonly string[];
};

/** Offers every role that is not in `held`. */
function RoleChoice({ held, ...props }: RoleChoiceProps): VNode {
  const names = new Set(['root', ...useAccess().state.roles.map(({ name }) => name)]);
  const text = (name: string): string => (name === 'root' ? 'root (full access)' : name);
  const roles = [...names]
    .filter((name) => !held.includes(name))
    .map((name) => [name, text(name)] as const);
  return <LabeledSelect label="Role" {...props} options={[['', 'None'], ...roles]} />;
}

type RangeKind = 'below' | 'one' | 'between' | 'all';

const KEY_LABELS: Readonly<Record<RangeKind, string>> = {
  below: 'Prefix',
  one: 'Key',
  between: 'Range start (inclusive)',
  all: '',
};

/** If `role` is null, the dialog creates a new role. */
export function GrantPermissionDialog({ role }: { readonly role: string | null }): VNode {
  const [name, setName] = useState('');
  const [kind, setKind] = useState<RangeKind>('below');
  const [first, setFirst] = useState('');
  const [last, setLast] = useState('');
  const [access, setAccess] = useState<'0' | '1' | '2'>('2');
  const range = parseRangeInput(kind, first, last);
  const target = role ?? name;
  const changes: AuthChange[] = [];
  if (role === null)
    changes.push({ type: 'role-add', request: AuthRoleAddRequest.create({ name }) });
  if (range !== null) {
    const perm = { permType: Number(access), ...range };
    const request = AuthRoleGrantPermissionRequest.create({ name: target, perm });
    changes.push({ type: 'role-grant-permission', request });
  }
  const isReady = target !== '' && (range !== null || (role === null && first === ''));
  return (
    <AuthChangeDialog
      title={role === null ? 'Add role' : `Grant a permission to role ${role}`}
      button={role === null ? 'Add' : 'Grant'}
      changes={isReady ? changes : null}
      then={() => updateParams({ role: target, user: '' })}
    >
      {role === null && <Field label="Role name" value={name} onInput={setName} />}
      <LabeledSelect
        label="Permission"
        value={access}
        onChange={setAccess}
        options={[
          [`${PermissionType.READWRITE}` as '2', 'Read and write'],
          [`${PermissionType.READ}` as '0', 'Read only'],
          [`${PermissionType.WRITE}` as '1', 'Write only'],
        ]}
      />
      <LabeledSelect
        label="Scope"
        value={kind}
        onChange={setKind}
        options={[
          ['below', 'Key prefix'],
          ['one', 'Single key'],
          ['between', 'Key range'],
          ['all', 'All keys'],
        ]}
      />
      {kind !== 'all' && <Field label={KEY_LABELS[kind]} value={first} onInput={setFirst} />}
      {kind === 'between' && <Field label="Range end (exclusive)" value={last} onInput={setLast} />}
    </AuthChangeDialog>
  );
}

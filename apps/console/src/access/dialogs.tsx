/** The context of the Access page, and the dialogs that add and change users and roles. */
import type { AuthChange, AuthErrorCode } from '@conclave/auth';
import {
  AuthRoleAddRequest,
  AuthRoleGrantPermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserGrantRoleRequest,
  PermissionType,
} from '@conclave/wire';
import { type ComponentChildren, type VNode, createContext } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { Field, LabeledSelect, type SelectProps } from '../components/controls.js';
import { Dialog, type DialogAction } from '../components/dialog.js';
import { Notice } from '../components/layout.js';
import { updateParams } from '../route.js';
import { openSession, session } from '../login-session.js';
import { useNewPassword } from './new-password.js';
import {
  type AccessState,
  type KeySelection,
  describeRange,
  findUser,
  parseRangeInput,
  previewChanges,
} from './permissions.js';
import { applyAuthChanges } from './requests.js';

/** The context and components that the Access page's lists and dialogs share. */
export function RangeName({ of }: { readonly of: KeySelection }): VNode {
  const words = describeRange(of);
  return (
    <span class="range">
      {words.map((part, i) =>
        typeof part === 'string' ? part : <code key={i}>{part.key === '' ? '""' : part.key}</code>,
      )}
    </span>
  );
}

export interface AccessPageContext {
  readonly state: AccessState;
  /** The current user. Empty if authentication is disabled. */
  readonly me: string;
  /** Opens a dialog, replacing the current one. */
  open(dialog: VNode): void;
  /** Reloads users and roles. */
  refresh(): void;
  close(): void;
}

export const AccessContext = createContext<AccessPageContext | null>(null);

export function useAccess(): AccessPageContext {
  const access = useContext(AccessContext);
  if (access === null) throw new Error('useAccess must be called within the Access page');
  return access;
}

const REJECTION_MESSAGES: Partial<Readonly<Record<AuthErrorCode, string>>> = {
  'user-exists': 'A user with this name already exists.',
  'role-exists': 'A role with this name already exists.',
  'user-not-found': 'This user no longer exists.',
  'role-not-found': 'This role no longer exists.',
  'role-not-granted': 'The user no longer has this role.',
  'permission-not-granted': 'The role no longer has this permission.',
  'bad-auth-management':
    'The root user and its root role cannot be removed while authentication is enabled.',
};
const LOSSES_MAX = 6;

interface AuthChangeDialogProps {
  readonly title: string;
  readonly button: string;
  /** Null while the form is incomplete. */
  readonly changes: readonly AuthChange[] | null;
  readonly children?: ComponentChildren;
  /** Called after the changes succeed. */
  readonly then?: () => Promise<void> | void;
}

/** Previews the access that a change removes, or the reason why the cluster would reject it. */
export function AuthChangeDialog(props: AuthChangeDialogProps): VNode {
  const { title, button, changes, children, then } = props;
  const { state, refresh, close } = useAccess();
  const [isRunning, setRunning] = useState(false);
  const found = isRunning || changes === null ? null : previewChanges(state, changes);
  const { rejection = null, losses = [] } = found ?? {};
  const run: DialogAction = async (client) => {
    if (changes === null) return;

    setRunning(true);
    try {
      await applyAuthChanges(client, changes);
      await then?.();
    } finally {
      setRunning(false);
      refresh();
    }
  };
  const isReady = changes !== null && rejection === null;
  const isDestructive = losses.length > 0;
  return (
    <Dialog
      title={title}
      onClose={close}
      isReady={isReady}
      action={{ name: button, isDestructive, run }}
    >
      {children}
      {rejection !== null && (
        <Notice tone="warn" title={REJECTION_MESSAGES[rejection] ?? rejection} />
      )}
      {losses.length > 0 && <Losses of={losses} />}
    </Dialog>
  );
}

function Losses({ of }: { readonly of: readonly string[] }): VNode {
  const rest = of.length - LOSSES_MAX;
  return (
    <Notice tone="warn" title="This change removes access">
      <ul class="losses">
        {of.slice(0, LOSSES_MAX).map((loss) => (
          <li key={loss}>{loss}</li>
        ))}
        {rest > 0 && <li>and {rest} more</li>}
      </ul>
    </Notice>
  );
}

export function AddUser(): VNode {
  const [name, setName] = useState('');
  const [method, setMethod] = useState<'password' | 'certificate'>('password');
  const [password, passwordFields] = useNewPassword('Password');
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
        passwordFields
      )}
      <RoleChoice value={role} onChange={setRole} held={[]} />
    </AuthChangeDialog>
  );
}

export function ChangePassword({ user }: { readonly user: string }): VNode {
  const { me } = useAccess();
  const [password, passwordFields] = useNewPassword('New password');
  const request = AuthUserChangePasswordRequest.create({ name: user, password });
  return (
    <AuthChangeDialog
      title={`Change password for ${user}`}
      button="Change"
      changes={password === '' ? null : [{ type: 'user-change-password', request }]}
      then={async () => (user === me ? renewLogin(user, password) : undefined)}
    >
      {passwordFields}
      <p class="muted">
        {user === me
          ? 'This session stays logged in. Your other sessions must log in with the new password.'
          : `All clients of user ${user} must log in again with the new password.`}
      </p>
    </AuthChangeDialog>
  );
}

/** A change of the password ends the user's sessions, so this one logs in again. */
async function renewLogin(name: string, password: string): Promise<void> {
  const { value: now } = session;
  if (now.type === 'open' && now.hasLoggedIn) await openSession({ name, password });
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

type RangeKind = Parameters<typeof parseRangeInput>[0];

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

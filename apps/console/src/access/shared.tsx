/** The context and components that the Access page's lists and dialogs share. */
import { createContext, type ComponentChildren, type VNode } from 'preact';
import { useContext, useState } from 'preact/hooks';
import type { AuthChange, AuthErrorCode } from '@conclave/auth';
import { Dialog } from '../components/dialog.js';
import { Notice } from '../components/layout.js';
import { requireClient } from '../session.js';
import { applyAuthChanges } from './requests.js';
import { type KeySelection, describeRange } from './key-ranges.js';
import { type AccessState, previewChanges } from './permissions.js';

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
  open(render: () => VNode): void;
  /** Reloads users and roles. */
  refresh(): void;
  close(): void;
}

export const AccessContext = createContext<AccessPageContext | null>(null);

export function useAccess(): AccessPageContext {
  const access = useContext(AccessContext);
  if (access === null) throw new Error('useDesk must be called within the Access page');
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
export function AuthChangeDialog({
  title,
  button,
  changes,
  children,
  then,
}: AuthChangeDialogProps): VNode {
  const { state, refresh, close } = useAccess();
  const [isRunning, setRunning] = useState(false);
  const found = isRunning || changes === null ? null : previewChanges(state, changes);
  const { rejection = null, losses = [] } = found ?? {};
  const run = async (): Promise<void> => {
    if (changes === null) return;
    const client = requireClient();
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

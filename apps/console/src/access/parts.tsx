/** What users, roles and the questions about them are drawn with. */
import { createContext, type ComponentChildren, type VNode } from 'preact';
import { useContext, useState } from 'preact/hooks';
import type { AuthChange, AuthErrorCode } from '@conclave/auth';
import { Dialog } from '../parts/dialog.js';
import { Notice } from '../parts/layout.js';
import { openClient } from '../session.js';
import { carryOut } from './ask-access.js';
import { type Selection, rangeWords } from './range-words.js';
import { type AccessState, outcomeOf } from './rights.js';

export function RangeName({ of }: { readonly of: Selection }): VNode {
  const words = rangeWords(of);
  return (
    <span class="range">
      {words.map((part, i) =>
        typeof part === 'string' ? part : <code key={i}>{part.key === '' ? '""' : part.key}</code>,
      )}
    </span>
  );
}

export interface Desk {
  readonly state: AccessState;
  /** Who looks; empty: the cluster asks nobody for a name. */
  readonly me: string;
  /** Opens a dialog in the place of the last one. */
  open(draw: () => VNode): void;
  /** Asks the cluster for users and roles anew. */
  again(): void;
  close(): void;
}

export const DeskContext = createContext<Desk | null>(null);

export function useDesk(): Desk {
  const desk = useContext(DeskContext);
  if (desk === null) throw new Error('useDesk must be called within the Access page');
  return desk;
}

const REFUSALS: Partial<Readonly<Record<AuthErrorCode, string>>> = {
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

interface ChangeDialogProps {
  readonly title: string;
  readonly button: string;
  /** Null: something is not filled in yet. */
  readonly changes: readonly AuthChange[] | null;
  readonly children?: ComponentChildren;
  /** After it was done. */
  readonly then?: () => Promise<void> | void;
}

/** Says what a change takes away before it is made, and why the cluster would refuse it. */
export function ChangeDialog({ title, button, changes, children, then }: ChangeDialogProps): VNode {
  const { state, again, close } = useDesk();
  const [isRunning, setRunning] = useState(false);
  const found = isRunning || changes === null ? null : outcomeOf(state, changes);
  const { refusal = null, losses = [] } = found ?? {};
  const run = async (): Promise<void> => {
    if (changes === null) return;
    const client = openClient();
    setRunning(true);
    try {
      await carryOut(client, changes);
      await then?.();
    } finally {
      setRunning(false);
      again();
    }
  };
  const isReady = changes !== null && refusal === null;
  const isRisky = losses.length > 0;
  return (
    <Dialog title={title} onClose={close} isReady={isReady} action={{ name: button, isRisky, run }}>
      {children}
      {refusal !== null && <Notice tone="warn" title={REFUSALS[refusal] ?? refusal} />}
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

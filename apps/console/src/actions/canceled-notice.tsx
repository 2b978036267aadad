/** Reports, on every page, the result of a request that was sent before its action was canceled. */
import type { VNode } from 'preact';
import { Notice } from '../components/layout.js';
import { currentClient, errorMessage, sessionSignal } from '../login-session.js';
import type { Action, CanceledOutcome } from './action.js';

interface Report {
  readonly title: string;
  readonly outcome: CanceledOutcome | { readonly type: 'pending' };
}

const TEXTS = {
  pending: 'The request had already been sent, and cannot be canceled. Waiting for its result…',
  applied: 'The request had already been sent, and the cluster has applied it.',
  incomplete: 'Canceled after the first requests had been sent. The change may be incomplete.',
  unknown:
    'The request had already been sent, and got no response. Check whether it has been applied.',
  rejected: 'The request had already been sent, and has failed:',
  unsent: 'Canceled. Nothing was changed.',
} as const;

const reports = sessionSignal<ReadonlyMap<Action, Report>>(new Map());

function setReport(action: Action, report: Report | null): void {
  const next = new Map(reports.value);
  if (report === null) next.delete(action);
  else next.set(action, report);
  reports.value = next;
}

export async function cancelAndReport(
  action: Action,
  title: string,
  isByUser: boolean,
): Promise<void> {
  const client = currentClient();
  const canceled = action.cancel();
  const isPending = isByUser && action.isWriting;
  if (isPending) setReport(action, { title, outcome: { type: 'pending' } });
  const outcome = await canceled;
  const isExpected = !isPending && outcome.type === (isByUser ? 'unsent' : 'applied');
  if (!isExpected && client === currentClient()) setReport(action, { title, outcome });
}

export function CanceledNotices(): VNode {
  return (
    <>
      {[...reports.value].map(([action, { title, outcome }]) => (
        <Notice
          key={action}
          tone="warn"
          title={title}
          action={<button onClick={() => setReport(action, null)}>Dismiss</button>}
        >
          {TEXTS[outcome.type]} {outcome.type === 'rejected' && errorMessage(outcome.error)}
        </Notice>
      ))}
    </>
  );
}

/** Shows errors and loading states in place of missing data. */
import type { ClientError } from '@conclave/sdk';
import type { ComponentChildren, VNode } from 'preact';
import type { QueryState } from '../query.js';
import { currentUser, errorMessage } from '../login-session.js';
import { Notice } from './layout.js';

export interface ErrorNoticeProps {
  readonly error: ClientError;
  readonly refresh?: () => void;
}

export function ErrorNotice({ error, refresh }: ErrorNoticeProps): VNode {
  const [tone, title, text] = describeError(error, refresh !== undefined);
  const button = refresh === undefined ? undefined : <button onClick={refresh}>Try again</button>;
  return (
    <Notice
      tone={tone}
      title={title}
      action={error.code === 'permission-denied' ? undefined : button}
    >
      {text}
    </Notice>
  );
}

/** `isRetried` is set for queries, which are retried automatically. */
function describeError(
  error: ClientError,
  isRetried: boolean,
): readonly ['quiet' | 'warn' | 'bad', string, string] {
  const user = currentUser() === '' ? 'This client' : `User ${currentUser()}`;
  switch (error.code) {
    case 'permission-denied':
      return [
        'quiet',
        'Permission denied',
        `${user} does not have the required role or permission.`,
      ];
    case 'unavailable':
    case 'timeout': {
      const outcome =
        error.origin === 'unsent' && !error.outcomeUnknown
          ? 'The request was not sent.'
          : 'The operation may still have succeeded. Check before you try again.';
      const then = isRetried ? 'Retrying automatically.' : outcome;
      return ['warn', 'No response from the cluster', `${errorMessage(error)}. ${then}`];
    }
    case 'compacted':
      return ['warn', 'This revision has been compacted', 'Select a later revision.'];
    default:
      return ['bad', 'Operation failed', errorMessage(error)];
  }
}

interface QueryViewProps<T> {
  readonly query: QueryState<T>;
  readonly children: (value: T) => ComponentChildren;
}

/** Renders a query's result. An error is shown above the last successful result. */
export function QueryView<T>({ query, children }: QueryViewProps<T>): VNode {
  const { value, failure, refresh } = query;
  return (
    <>
      {failure !== null && <ErrorNotice error={failure} refresh={refresh} />}
      {value !== null && children(value)}
      {value === null && failure === null && <p class="loading">Loading…</p>}
    </>
  );
}

/** Why something is not shown, in the place where it would be. */
import type { ComponentChildren, VNode } from 'preact';
import type { ClientError } from '@conclave/sdk';
import type { Asked } from '../asked.js';
import { currentUser, reasonOf } from '../session.js';
import { Notice } from './layout.js';

export function Failure({
  of,
  again,
}: {
  readonly of: ClientError;
  readonly again?: () => void;
}): VNode {
  const [tone, title, text] = wordsOf(of, again !== undefined);
  const button = again === undefined ? undefined : <button onClick={again}>Try again</button>;
  return (
    <Notice tone={tone} title={title} action={of.code === 'permission-denied' ? undefined : button}>
      {text}
    </Notice>
  );
}

/** `isRepeated`: it was a question, which is asked again by itself. */
function wordsOf(
  error: ClientError,
  isRepeated: boolean,
): readonly ['quiet' | 'warn' | 'bad', string, string] {
  const user = currentUser() === '' ? 'This client' : `User ${currentUser()}`;
  switch (error.code) {
    case 'permission-denied':
      return [
        'quiet',
        'Permission denied',
        `${user} does not have the required role or permission.`,
      ];
    case 'unimplemented':
      return ['quiet', 'Not supported by this member', 'Upgrade the member to use this feature.'];
    case 'unavailable':
    case 'timeout': {
      const then = isRepeated
        ? 'Retrying automatically.'
        : 'The operation may still have succeeded. Check before you try again.';
      return ['warn', 'No response from the cluster', `${reasonOf(error)}. ${then}`];
    }
    case 'compacted':
      return ['warn', 'This revision has been compacted', 'Select a later revision.'];
    default:
      return ['bad', 'Operation failed', reasonOf(error)];
  }
}

interface ShownProps<T> {
  readonly of: Asked<T>;
  readonly children: (value: T) => ComponentChildren;
}

/** An answer once it is there; a failure beside the last good answer. */
export function Shown<T>({ of, children }: ShownProps<T>): VNode {
  const { value, failure, again } = of;
  return (
    <>
      {failure !== null && <Failure of={failure} again={again} />}
      {value !== null && children(value)}
      {value === null && failure === null && <p class="loading">Loading…</p>}
    </>
  );
}

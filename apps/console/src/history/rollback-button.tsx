/** Opens the rollback dialog, and reports its result. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { prefixSelection } from '../access/key-ranges.js';
import { useWriteButton } from '../access/own-permissions.js';
import { countText } from '../format/units.js';
import { paramToKey } from '../key-param.js';
import { RollbackDialog, RollbackNotice, type RollbackReport } from './rollback-dialog.js';

interface RollbackButtonProps {
  /** The prefix, as a URL parameter. */
  readonly at: string;
  readonly revision: number;
  readonly onDone: () => void;
}

export function RollbackButton({ at, revision, onDone }: RollbackButtonProps): VNode {
  /** The dialog stays bound to the revision that it was opened for. */
  const [target, setTarget] = useState<number | null>(null);
  const [report, setReport] = useState<RollbackReport | null>(null);
  const permission = useWriteButton(prefixSelection(paramToKey(at)));
  // The page opens without a prefix, where a rollback would affect every key.
  const attributes = at === '' ? { disabled: true, title: 'Enter a key prefix first' } : permission;
  return (
    <>
      <div class="actions">
        <button type="button" {...attributes} onClick={() => setTarget(revision)}>
          Roll back to revision {countText(revision)}…
        </button>
      </div>
      {report !== null && <RollbackNotice report={report} />}
      {target !== null && (
        <RollbackDialog
          at={at}
          revision={target}
          onClose={() => setTarget(null)}
          onDone={(result) => {
            setReport(result);
            onDone();
          }}
        />
      )}
    </>
  );
}

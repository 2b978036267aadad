/** Previews the rollback of a prefix to an earlier revision, and applies it. */
import { decodeUtf8, shellWord } from '@conclave/base';
import {
  type PlannedChange,
  type RollbackRules,
  SKIP_REASON_TEXTS,
  differenceKind,
  leaseToUndo,
} from '@conclave/diff-export';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { useWriteButton } from '../access/own-permissions.js';
import { prefixSelection } from '../access/permissions.js';
import { Checkbox } from '../components/controls.js';
import { Dialog, type DialogAction } from '../components/dialog.js';
import { ChangedKey, KeyNames } from '../components/key-names.js';
import { Command, Notice } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { ValueDiff } from '../components/value-diff.js';
import { countOf, countText } from '../format/units.js';
import { describePrefix, keyToParam, paramToKey } from '../key-param.js';
import { useQuery } from '../query.js';
import {
  type RollbackPreview,
  type RollbackResult,
  type Sample,
  previewRollback,
  rollBack,
} from './rollback-prefix.js';

// Opens the rollback dialog, and reports its result.

interface RollbackButtonProps {
  /** The prefix, as a URL parameter. */
  readonly at: string;
  /** Null while the revision is unknown or invalid. */
  readonly revision: number | null;
  readonly onOpen?: () => void;
  readonly onDone?: () => void;
}

export function RollbackButton({ at, revision, onOpen, onDone }: RollbackButtonProps): VNode {
  /** The dialog stays bound to the prefix and the revision that it was opened for. */
  const [target, setTarget] = useState<RollbackTarget | null>(null);
  const [done, setDone] = useState<{ readonly at: string; readonly report: RollbackReport } | null>(
    null,
  );
  const permission = useWriteButton(prefixSelection(paramToKey(at)));
  // The page opens without a prefix, where a rollback would affect every key.
  const attributes = at === '' ? { disabled: true, title: 'Enter a key prefix first' } : permission;
  return (
    <>
      <div class="actions">
        {revision === null ? (
          <button type="button" disabled>
            Roll back…
          </button>
        ) : (
          <button
            type="button"
            {...attributes}
            onClick={() => {
              setTarget({ at, revision });
              onOpen?.();
            }}
          >
            Roll back to revision {countText(revision)}…
          </button>
        )}
      </div>
      {done?.at === at && <RollbackNotice report={done.report} />}
      {target !== null && (
        <RollbackDialog
          {...target}
          onClose={() => setTarget(null)}
          onDone={(report) => {
            setDone({ at: target.at, report });
            onDone?.();
          }}
        />
      )}
    </>
  );
}

const ACTIONS = {
  added: ['restore', 'good'],
  changed: ['revert', 'quiet'],
  deleted: ['delete', 'bad'],
} as const;

export interface RollbackReport extends RollbackResult {
  /** The revision before the rollback. */
  readonly revision: number;
  readonly isCanceled: boolean;
  readonly restoresLeased: boolean;
}

interface RollbackTarget {
  /** The prefix, as a URL parameter. */
  readonly at: string;
  readonly revision: number;
}

const DELETE_LEASED = 'Also roll back keys that were attached to a lease later';

interface RollbackDialogProps extends RollbackTarget {
  readonly onClose: () => void;
  readonly onDone: (report: RollbackReport) => void;
}

export function RollbackDialog({ at, revision, onClose, onDone }: RollbackDialogProps): VNode {
  const [keepNew, setKeepNew] = useState(false);
  const [restoreExpired, setRestoreExpired] = useState(false);
  const [deletesLeased, setDeletesLeased] = useState(false);
  const rules = { keepNew, restoreExpired, deleteLeased: deletesLeased ? ('all' as const) : [] };
  const [usesBackup, setUsesBackup] = useState(false);
  const [done, setDone] = useState<number | null>(null);

  const query = useQuery(
    (client, signal) =>
      previewRollback(client, { prefix: paramToKey(at), revision, usesBackup }, rules, signal),
    [at, revision, keepNew, restoreExpired, deletesLeased, usesBackup],
  );
  const preview = typeof query.value === 'string' ? null : query.value;
  const count = preview?.steps.length ?? 0;
  const run: DialogAction = async (client, signal) => {
    if (preview === null) return;

    setDone(0);
    const { interruption, ...result } = await rollBack(client, preview, setDone, signal);
    const restoresLeased = preview.steps.some((step) => leaseToUndo(step) !== 0n);
    const isCanceled = interruption !== undefined;
    onDone({ ...result, restoresLeased, revision: preview.revision, isCanceled });
    if (isCanceled) throw interruption.error;
  };
  const name = count === 0 ? 'Roll back' : `Roll back ${countOf(count, 'key')}`;
  return (
    <Dialog
      title={`Roll back to revision ${countText(revision)}`}
      isWide
      isReady={count > 0}
      action={{ name, isDestructive: true, run }}
      onClose={onClose}
    >
      <p>
        This returns all keys {describePrefix(at)} to their earlier state by writing new revisions.
        Keys that change after this preview are not overwritten.
      </p>
      {done === null ? (
        <>
          <Checkbox checked={keepNew} onChange={setKeepNew}>
            Keep keys that were created later
          </Checkbox>
          <Checkbox checked={deletesLeased} onChange={setDeletesLeased}>
            {DELETE_LEASED}
          </Checkbox>
          <Checkbox checked={restoreExpired} onChange={setRestoreExpired}>
            Restore keys whose lease has expired, without a lease
          </Checkbox>
        </>
      ) : (
        <progress aria-label="Rollback progress" value={done} max={count} />
      )}
      <QueryView query={query}>
        {(value) =>
          typeof value === 'string' ? (
            <CommandAdvice
              reason={value}
              command={rollbackCommand({ at, revision }, rules)}
              readBackup={() => setUsesBackup(true)}
            />
          ) : (
            <Preview of={value} />
          )
        }
      </QueryView>
    </Dialog>
  );
}

function rollbackCommand({ at, revision }: RollbackTarget, rules: RollbackRules): string {
  return [
    `conclavectl rollback ${shellWord(decodeUtf8(paramToKey(at)))} --to-revision ${revision}`,
    ...(rules.keepNew ? ['--keep-new'] : []),
    ...(rules.deleteLeased === 'all' ? ['--delete-leased all'] : []),
    ...(rules.restoreExpired ? ['--restore-expired'] : []),
  ].join(' ');
}

interface AdviceProps {
  readonly command: string;
  readonly reason: 'compacted' | 'too-large';
  readonly readBackup: () => void;
}

function CommandAdvice({ reason, command, readBackup }: AdviceProps): VNode {
  return reason === 'compacted' ? (
    <div class="stack">
      <Notice
        tone="warn"
        title="This revision has been compacted"
        action={
          <button type="button" onClick={readBackup}>
            Read the backup
          </button>
        }
      >
        If continuous backup is enabled, an administrator can have a member restore the revision
        from it, which can take minutes. This command does the same on your machine.
      </Notice>
      <Command>{`${command} --from BACKUP_URL`}</Command>
    </div>
  ) : (
    <div class="stack">
      <Notice tone="warn" title="This rollback is too large for the console">
        Select a longer prefix, or use this command.
      </Notice>
      <Command>{command}</Command>
    </div>
  );
}

function Preview({ of: { changes, skipped } }: { readonly of: RollbackPreview }): VNode {
  return (
    <div class="stack">
      <p role="status">
        {changes.count === 0
          ? 'Nothing to roll back.'
          : `${countOf(changes.count, 'key')} will change:`}
      </p>
      <ChangeList {...changes} />
      {skipped.count > 0 && <p>{countOf(skipped.count, 'key')} will be skipped:</p>}
      <ChangeList {...skipped} />
    </div>
  );
}

function ChangeList({ first, count }: Sample<PlannedChange>): VNode | null {
  if (count === 0) return null;
  return (
    <>
      <ul class="changed-keys rollback-keys">
        {first.map((change) => (
          <ChangeRow key={keyToParam(change.key)} change={change} />
        ))}
      </ul>
      {count > first.length && <p class="muted">and {countText(count - first.length)} more</p>}
    </>
  );
}

function ChangeRow({ change }: { readonly change: PlannedChange }): VNode {
  const { key, before, after, skipReason } = change;
  const label = skipReason === null ? ACTIONS[differenceKind(change)] : (['skip', 'warn'] as const);
  const note = skipReason === null ? undefined : SKIP_REASON_TEXTS[skipReason];
  return (
    <ChangedKey name={key} label={label} note={note}>
      <div class="stack">
        <ValueDiff before={before?.value ?? null} after={after?.value ?? null} />
      </div>
    </ChangedKey>
  );
}

export function RollbackNotice({ report }: { readonly report: RollbackReport }): VNode {
  const { restored, deleted, revision, isCanceled } = report;
  const reasons = (['conflict', 'lease-expired'] as const).filter((one) => report[one].count > 0);
  const state = isCanceled ? 'Rollback canceled' : 'Rolled back';
  return (
    <Notice
      tone={isCanceled || reasons.length > 0 ? 'warn' : 'good'}
      title={`${state}: ${countOf(restored, 'key')} restored, ${countText(deleted)} deleted`}
    >
      <p>
        To undo this, roll back to revision {countText(revision)}
        {report.restoresLeased && ` and select “${DELETE_LEASED}”`}.
      </p>
      {reasons.map((reason) => (
        <div key={reason}>
          <p>
            Skipped {countOf(report[reason].count, 'key')}{' '}
            {reason === 'conflict' ? 'that changed' : 'whose lease expired'} after the preview:
          </p>
          <KeyNames of={report[reason].first} count={report[reason].count} />
        </div>
      ))}
    </Notice>
  );
}

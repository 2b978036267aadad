/** Previews the rollback of a prefix to an earlier revision, and applies it. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { escapeBytes, decodeUtf8, shellWord } from '@conclave/base';
import {
  type PlannedChange,
  type RollbackRules,
  SKIP_REASON_TEXTS,
  differenceKind,
} from '@conclave/diff-export';
import { Command } from '../components/command.js';
import { Checkbox } from '../components/controls.js';
import { Dialog } from '../components/dialog.js';
import { Icon } from '../components/icons.js';
import { KeyNames } from '../components/key-names.js';
import { Notice, Tag } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { ValueDiff } from '../components/value-diff.js';
import { countOf, countText } from '../format/units.js';
import { keyToParam, paramToKey } from '../key-param.js';
import { describePrefix } from '../keys/changes/folder-dialog.js';
import { useQuery } from '../query.js';
import { requireClient } from '../session.js';
import {
  type RollbackPreview,
  type RollbackResult,
  type Sample,
  previewRollback,
  rollBack,
} from './rollback-prefix.js';

const ACTIONS = {
  added: ['restore', 'good'],
  changed: ['revert', 'quiet'],
  deleted: ['delete', 'bad'],
} as const;

export interface RollbackReport extends RollbackResult {
  /** The revision before the rollback. */
  readonly revision: number;
  readonly isCanceled: boolean;
}

interface RollbackTarget {
  /** The prefix, as a URL parameter. */
  readonly at: string;
  readonly revision: number;
}

interface RollbackDialogProps extends RollbackTarget {
  readonly onClose: () => void;
  readonly onDone: (report: RollbackReport) => void;
}

export function RollbackDialog({ at, revision, onClose, onDone }: RollbackDialogProps): VNode {
  const [rules, setRules] = useState<RollbackRules>({ keepNew: false, restoreExpired: false });
  const [done, setDone] = useState<number | null>(null);
  const stop = useRef(new AbortController());
  useEffect(() => () => stop.current.abort(), []);
  const query = useQuery(
    (client, signal) =>
      previewRollback(client, { prefix: paramToKey(at), revision }, rules, signal),
    [at, revision, rules.keepNew, rules.restoreExpired],
  );
  const preview = typeof query.value === 'string' ? null : query.value;
  const count = preview?.steps.length ?? 0;
  const run = async (): Promise<void> => {
    if (preview === null) return;
    const { signal } = stop.current;
    setDone(0);
    const result = await rollBack(requireClient(), preview, setDone, signal);
    onDone({ ...result, revision: preview.revision, isCanceled: signal.aborted });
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
        <RuleChoices rules={rules} onChange={setRules} />
      ) : (
        <progress aria-label="Rollback progress" value={done} max={count} />
      )}
      <QueryView query={query}>
        {(value) =>
          typeof value === 'string' ? (
            <CommandAdvice reason={value} at={at} revision={revision} />
          ) : (
            <Preview of={value} />
          )
        }
      </QueryView>
    </Dialog>
  );
}

interface RuleChoicesProps {
  readonly rules: RollbackRules;
  readonly onChange: (rules: RollbackRules) => void;
}

function RuleChoices({ rules, onChange }: RuleChoicesProps): VNode {
  return (
    <>
      <Checkbox checked={rules.keepNew} onChange={(keepNew) => onChange({ ...rules, keepNew })}>
        Keep keys that were created later
      </Checkbox>
      <Checkbox
        checked={rules.restoreExpired}
        onChange={(restoreExpired) => onChange({ ...rules, restoreExpired })}
      >
        Restore keys whose lease has expired, without a lease
      </Checkbox>
    </>
  );
}

function CommandAdvice(props: RollbackTarget & { reason: 'compacted' | 'too-large' }): VNode {
  const { reason, at, revision } = props;
  const keys = shellWord(decodeUtf8(paramToKey(at)));
  const command = `conclavectl rollback ${keys} --to-revision ${revision}`;
  return reason === 'compacted' ? (
    <div class="stack">
      <Notice tone="warn" title="This revision has been compacted">
        If continuous backup is enabled, roll back from the backup with this command.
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
      <ChangeList of={changes} />
      {skipped.count > 0 && <p>{countOf(skipped.count, 'key')} will be skipped:</p>}
      <ChangeList of={skipped} />
    </div>
  );
}

function ChangeList({
  of: { first, count },
}: {
  readonly of: Sample<PlannedChange>;
}): VNode | null {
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
  const [isOpen, setOpen] = useState(false);
  const { key, before, after, skipReason } = change;
  const [word, tone] =
    skipReason === null ? ACTIONS[differenceKind(change)] : (['skip', 'warn'] as const);
  return (
    <li>
      <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
        <summary>
          <Icon name="open" />
          <Tag tone={tone}>{word}</Tag> <code>{escapeBytes(key)}</code>
          {skipReason !== null && <span class="muted">{SKIP_REASON_TEXTS[skipReason]}</span>}
        </summary>
        {isOpen && (
          <div class="stack">
            <ValueDiff before={before?.value ?? null} after={after?.value ?? null} />
          </div>
        )}
      </details>
    </li>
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
      <p>To undo this, roll back to revision {countText(revision)}.</p>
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

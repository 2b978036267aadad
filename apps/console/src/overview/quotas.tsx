/** Lists, creates, edits and removes quotas by prefix. */
import { encodeUtf8, equalBytes, escapeBytes, toHex } from '@conclave/base';
import {
  type PrefixQuota,
  type QuotaMeter,
  formatBinaryBytes,
  mergeQuotas,
  meterText,
  priorityName,
  quotaWarnings,
} from '@conclave/diagnostics';
import { QuotaLimits, type QuotaListResponse, QuotaPriority, QuotaService } from '@conclave/wire';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Field, Select } from '../components/controls.js';
import { Dialog, type DialogAction } from '../components/dialog.js';
import { PrefixLink } from '../components/key-names.js';
import { Card, Tag, UsageMeter } from '../components/layout.js';
import { countText } from '../format/units.js';
import { type QuotaForm, formOf, requestOf } from './quota-form.js';

const TITLE = 'Quotas by prefix';
const COLUMNS = [
  'Prefix',
  'Status',
  'Size without history',
  'Keys',
  'Write limit',
  'Priority',
  'History',
  'Actions',
];
const PRIORITIES = [
  [String(QuotaPriority.INHERIT), 'Same as the enclosing prefix'],
  [String(QuotaPriority.HIGH), 'High'],
  [String(QuotaPriority.NORMAL), 'Normal'],
  [String(QuotaPriority.LOW), 'Low'],
] as const;

interface PrefixQuotasProps {
  readonly of: QuotaListResponse;
  readonly refresh: () => void;
}

export function PrefixQuotasCard({ of, refresh }: PrefixQuotasProps): VNode {
  const quotas = mergeQuotas([of]);
  const [dialog, setDialog] = useState<VNode | null>(null);
  const close = (): void => {
    setDialog(null);
    refresh();
  };
  const edit = (limits: QuotaLimits | null): void =>
    setDialog(<QuotaDialog limits={limits} quotas={quotas} onClose={close} />);
  return (
    <Card
      title={TITLE}
      class="prefix-quotas"
      actions={
        <button class="small" onClick={() => edit(null)}>
          Add quota
        </button>
      }
    >
      {quotas.length === 0 ? (
        <p class="muted">
          No quotas are set. A quota limits the size, keys or write rate of a prefix.
        </p>
      ) : (
        <div class="scroll" tabIndex={0} role="region" aria-label={TITLE}>
          <table>
            <thead>
              <tr>
                {COLUMNS.map((column) => (
                  <th key={column}>{column}</th>
                ))}
              </tr>
            </thead>
            <tbody>
              {quotas.map((quota) => (
                <QuotaRow
                  key={toHex(quota.limits.prefix)}
                  quota={quota}
                  onEdit={() => edit(quota.limits)}
                  onRemove={() => setDialog(<RemoveDialog limits={quota.limits} onClose={close} />)}
                />
              ))}
            </tbody>
          </table>
        </div>
      )}
      {dialog}
    </Card>
  );
}

interface QuotaRowProps {
  readonly quota: PrefixQuota;
  readonly onEdit: () => void;
  readonly onRemove: () => void;
}

function QuotaRow({ quota, onEdit, onRemove }: QuotaRowProps): VNode {
  const { prefix, writesPerSecond, priority } = quota.limits;
  const warnings = quotaWarnings(quota);
  // `PrefixLink` displays text with escapes as it is, without a link.
  const name = escapeBytes(prefix);
  return (
    <tr>
      <td>
        <PrefixLink of={name} />
      </td>
      <td>
        {warnings.length === 0 && <Tag tone="good">ok</Tag>}
        {warnings.map((warning) => (
          <Tag key={warning} tone={warning === 'full' ? 'bad' : 'warn'}>
            {warning}
          </Tag>
        ))}
      </td>
      <MeterCell meter={quota.bytes} />
      <MeterCell meter={quota.keys} />
      <td>{writesPerSecond === 0 ? '–' : `${countText(writesPerSecond)}/s`}</td>
      <td>{priorityName(priority) ?? '–'}</td>
      <td>{formatBinaryBytes(quota.historyBytes)}</td>
      <td class="number">
        <button class="small" aria-label={`Edit the quota of ${name}`} onClick={onEdit}>
          Edit
        </button>{' '}
        <button class="small" aria-label={`Remove the quota of ${name}`} onClick={onRemove}>
          Remove
        </button>
      </td>
    </tr>
  );
}

function MeterCell({ meter }: { readonly meter: QuotaMeter }): VNode {
  const { unit, used, limit } = meter;
  return (
    <td>
      {meterText(meter)}
      {limit > 0 && (
        <UsageMeter label={`Usage of the limit on ${unit}`} used={used} limit={limit} />
      )}
    </td>
  );
}

interface QuotaDialogProps<Limits> {
  readonly limits: Limits;
  readonly onClose: () => void;
}

/** Creates a quota if `limits` is null. If the prefix is among `quotas`, that quota is edited instead. */
function QuotaDialog({
  limits,
  quotas,
  onClose,
}: QuotaDialogProps<QuotaLimits | null> & { readonly quotas: readonly PrefixQuota[] }): VNode {
  const [typed, setTyped] = useState('');
  const prefix = encodeUtf8(typed.trim());
  const [known, setKnown] = useState(quotas.map((one) => one.limits));
  const hasPrefix = (one: QuotaLimits): boolean => equalBytes(one.prefix, prefix);
  const existing = limits ?? known.find(hasPrefix);
  const before = existing ?? QuotaLimits.create({ prefix });
  const [edits, setEdits] = useState<Partial<QuotaForm>>({});
  const form = { ...formOf(before), ...edits };
  const field = (name: 'bytes' | 'keys' | 'rate') => ({
    value: form[name],
    placeholder: 'No limit',
    onInput: (text: string) => setEdits((last) => ({ ...last, [name]: text })),
  });
  const run: DialogAction = async (client) => {
    const request = requestOf(before, form);
    if (typeof request === 'string') throw new Error(request);
    if (existing === undefined) {
      const listed = await client.request(QuotaService.list, {});
      const current = listed.quotas.flatMap((one) => one.limits ?? []);
      setKnown(current);
      if (current.some(hasPrefix)) {
        throw new Error('Another client has set a quota on this prefix. Review it and try again.');
      }
    }
    await client.request(QuotaService.set, request);
  };
  const title = limits === null ? 'Add quota' : `Edit the quota of ${escapeBytes(limits.prefix)}`;
  return (
    <Dialog
      title={title}
      onClose={onClose}
      isReady={limits !== null || prefix.length > 0}
      action={{ name: 'Save quota', run }}
    >
      {limits === null && (
        <Field label="Prefix" placeholder="app/" value={typed} onInput={setTyped} required />
      )}
      {limits === null && existing !== undefined && (
        <p role="status">
          This prefix already has a quota. It keeps the limits that you do not change.
        </p>
      )}
      <Field
        label="Size limit"
        hint="Current keys and values, without history, such as 512 MiB."
        {...field('bytes')}
      />
      <Field label="Key limit" inputMode="numeric" {...field('keys')} />
      <Field label="Writes per second" inputMode="numeric" {...field('rate')} />
      <label>
        Priority
        <Select
          value={String(form.priority)}
          options={PRIORITIES}
          onChange={(value) => setEdits({ ...edits, priority: Number(value) as QuotaPriority })}
        />
      </label>
      <p class="muted">
        A prefix that exceeds a limit keeps its keys, and rejects writes that would grow it.
      </p>
    </Dialog>
  );
}

function RemoveDialog({ limits: { prefix }, onClose }: QuotaDialogProps<QuotaLimits>): VNode {
  const run: DialogAction = (client) => client.request(QuotaService.remove, { prefix });
  return (
    <Dialog
      title={`Remove the quota of ${escapeBytes(prefix)}`}
      onClose={onClose}
      action={{ name: 'Remove quota', isDestructive: true, run }}
    >
      <p>This removes the limits and the priority of the prefix. It deletes no keys.</p>
    </Dialog>
  );
}

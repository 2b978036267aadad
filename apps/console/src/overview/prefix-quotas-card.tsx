/** Shows the limits and usage of quotas by prefix. The card is hidden if there are none. */
import type { VNode } from 'preact';
import { escapeBytes, toHex } from '@conclave/base';
import {
  type ClusterFacts,
  type PrefixQuota,
  type QuotaMeter,
  formatBinaryBytes,
  mergeQuotas,
  meterText,
  priorityName,
  quotaWarnings,
} from '@conclave/diagnostics';
import { Card, Tag } from '../components/layout.js';
import { PrefixLink } from '../components/prefix-link.js';
import { countText } from '../format/units.js';

const TITLE = 'Quotas by prefix';
const COLUMNS = ['Prefix', 'Status', 'Size', 'Keys', 'Write limit', 'Priority', 'History'];

export function PrefixQuotasCard({ facts }: { readonly facts: ClusterFacts }): VNode | null {
  const quotas = mergeQuotas(facts.quotas);
  if (quotas.length === 0) return null;
  return (
    <Card title={TITLE} class="prefix-quotas">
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
              <QuotaRow key={toHex(quota.limits.prefix)} quota={quota} />
            ))}
          </tbody>
        </table>
      </div>
    </Card>
  );
}

function QuotaRow({ quota }: { readonly quota: PrefixQuota }): VNode {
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
    </tr>
  );
}

function MeterCell({ meter }: { readonly meter: QuotaMeter }): VNode {
  const { unit, used, limit } = meter;
  return (
    <td>
      {meterText(meter)}
      {limit > 0 && (
        <meter
          min={0}
          max={limit}
          low={limit * 0.8}
          high={limit * 0.95}
          optimum={0}
          value={used}
          aria-label={`Usage of the limit on ${unit}`}
        />
      )}
    </td>
  );
}

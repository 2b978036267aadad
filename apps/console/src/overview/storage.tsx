/** Storage usage: the database quota, the largest prefixes, and reclaiming space. */
import {
  type ClusterFacts,
  formatBinaryBytes,
  highestQuotaUsage,
  memberDisplayName,
  spaceRemedy,
} from '@conclave/diagnostics';
import { type Client, ClientError } from '@conclave/sdk';
import type { VNode } from 'preact';
import { Dialog, type DialogAction } from '../components/dialog.js';
import { PrefixLink } from '../components/key-names.js';
import { Card, UsageMeter } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { countOf, countText, formatBytes } from '../format/units.js';
import type { QueryState } from '../query.js';
import { type KeyspaceUsage, type PrefixUsage, totalBytes } from './cluster-snapshot.js';

const ROWS = 8;
/** The card offers a compaction if history exceeds this fraction of the usage. */
const HISTORY_FRACTION_MIN = 0.2;

interface QuotaCardProps {
  readonly facts: ClusterFacts;
  readonly usage: QueryState<KeyspaceUsage>;
  /** Null if the user may not compact. */
  readonly onReclaim: (() => void) | null;
}

export function QuotaCard({ facts, usage, onReclaim }: QuotaCardProps): VNode {
  const space = highestQuotaUsage(facts.members);
  return (
    <Card title="Storage usage">
      {space !== null && (
        <p class="used">
          <UsageMeter label="Quota usage" used={space.used} limit={space.quota} />
          <strong>{formatBytes(space.used)}</strong> of {formatBytes(space.quota)} quota (
          {percentText(space.used / space.quota)}) on {memberDisplayName(space.one)}, including
          history
        </p>
      )}
      <QueryView query={usage}>
        {(value) => (
          <>
            <Prefixes of={value} />
            {value.historyBytes > HISTORY_FRACTION_MIN * usedBytes(value) && (
              <div class="row">
                <p class="muted">Key history uses {formatBinaryBytes(value.historyBytes)}.</p>
                {onReclaim !== null && (
                  <button class="small" onClick={onReclaim}>
                    Reclaim space
                  </button>
                )}
              </div>
            )}
          </>
        )}
      </QueryView>
    </Card>
  );
}

function Prefixes({ of }: { readonly of: KeyspaceUsage }): VNode {
  if (of.keys === 0) return <p class="muted">The cluster has no keys.</p>;
  const shown = of.prefixes.slice(0, ROWS);
  const all = usedBytes(of);
  const rest = of.prefixes.slice(ROWS);
  return (
    <>
      <ol class="prefixes">
        {shown.map((one) => (
          <PrefixRow key={one.prefix} one={one} all={all} />
        ))}
      </ol>
      {rest.length > 0 && (
        <p class="muted">
          {countOf(rest.length, 'smaller prefix is', 'smaller prefixes are')} not shown.
        </p>
      )}
    </>
  );
}

function usedBytes({ prefixes }: KeyspaceUsage): number {
  return prefixes.reduce((sum, one) => sum + one.ownBytes, 0);
}

function PrefixRow({ one, all }: { readonly one: PrefixUsage; readonly all: number }): VNode {
  const fraction = all === 0 ? 0 : Math.min(1, totalBytes(one) / all);
  return (
    <li>
      <PrefixLink of={one.prefix} />
      <span class="size">
        {formatBinaryBytes(one.total.bytes)}{' '}
        <span class="muted">
          in {countOf(one.total.keys, 'key')}, plus {formatBinaryBytes(one.total.historyBytes)} of
          history
        </span>
      </span>
      <span class="bar" aria-hidden="true">
        <span style={{ width: percentText(fraction) }} />
      </span>
    </li>
  );
}

function percentText(fraction: number): string {
  return `${(fraction * 100).toFixed(fraction < 0.0995 ? 1 : 0)}%`;
}

// Dialogs that reclaim storage space and disarm the NOSPACE alarm.

export type SpaceRemedy = NonNullable<ReturnType<typeof spaceRemedy>>;

interface SpaceButtonProps {
  readonly facts: ClusterFacts;
  readonly onClick: (remedy: SpaceRemedy) => void;
}

/**
 * The alarm stays active after space is freed. Offers to disarm it, or to reclaim space if that is
 * still needed.
 */
export function SpaceButton({ facts, onClick }: SpaceButtonProps): VNode | null {
  const remedy = spaceRemedy(facts.members);
  if (remedy === null) return null;
  return (
    <button class={remedy === 'reclaim' ? 'small' : 'small main'} onClick={() => onClick(remedy)}>
      {remedy === 'reclaim' ? 'Reclaim space' : 'Disarm alarm'}
    </button>
  );
}

interface SpaceProps {
  readonly facts: ClusterFacts;
  readonly onClose: () => void;
}

export function SpaceDialog({
  remedy,
  ...props
}: SpaceProps & { readonly remedy: SpaceRemedy }): VNode {
  return remedy === 'reclaim' ? <ReclaimSpaceDialog {...props} /> : <AlarmDialog {...props} />;
}

function AlarmDialog({ onClose }: SpaceProps): VNode {
  return (
    <Dialog
      title="Disarm the NOSPACE alarm"
      onClose={onClose}
      action={{ name: 'Disarm alarm', run: disarm }}
    >
      <p>
        Storage usage is below the quota, and the data fits into memory. Disarm the alarm so that
        the cluster accepts writes again.
      </p>
    </Dialog>
  );
}

function ReclaimSpaceDialog({ facts, onClose }: SpaceProps): VNode {
  const revision = Math.max(...facts.members.map(({ status }) => status?.header?.revision ?? 0));
  const run: DialogAction = (client) => reclaimSpace(client, revision);
  return (
    <Dialog
      title="Compact and defragment"
      onClose={onClose}
      action={{ name: 'Compact and defragment', isDestructive: true, run }}
    >
      <p>
        This compacts the keyspace to the current revision ({countText(revision)}), defragments
        storage, and disarms any NOSPACE alarm.
      </p>
      <p>
        Compaction keeps current values and permanently deletes history. Clients that watch from an
        earlier revision must resynchronize.
      </p>
      <p class="muted">
        If you need more space, delete unused keys or restart the members with a larger{' '}
        <code>--quota-backend-bytes</code> or, if their memory is full, a higher memory limit.
      </p>
    </Dialog>
  );
}

async function reclaimSpace(client: Client, revision: number): Promise<void> {
  try {
    await client.kv.compact(revision, { physical: true, timeoutMs: 60_000 });
  } catch (error) {
    // Another client has already compacted this revision.
    if (!(error instanceof ClientError) || error.code !== 'compacted') throw error;
  }
  await client.maintenance.defragment({ timeoutMs: 60_000 });
  await disarm(client);
}

async function disarm(client: Client): Promise<void> {
  for (const alarm of await client.maintenance.alarms()) {
    if (alarm.type === 'no-space') await client.maintenance.disarm(alarm);
  }
}

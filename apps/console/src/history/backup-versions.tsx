/** Reads a key's compacted versions from the continuous backup, and offers to restore them. */
import type { SeriesName } from '@conclave/diagnostics';
import type { Client } from '@conclave/sdk';
import { InsightService, type KeyValue } from '@conclave/wire';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Field, parseRevision } from '../components/controls.js';
import { Card } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { ValueDiff } from '../components/value-diff.js';
import { countText } from '../format/units.js';
import { useQuery } from '../query.js';
import { archivedKey } from './rollback-prefix.js';

interface BackupVersionsProps {
  readonly name: Uint8Array;
  /** The oldest revision at which the cluster still has the key's state. */
  readonly retainedFrom: number;
  readonly onRestore: (version: KeyValue) => void;
}

/** Renders nothing unless the cluster has a continuous backup that the user may read. */
export function BackupVersions({
  name,
  retainedFrom,
  onRestore,
}: BackupVersionsProps): VNode | null {
  const isReadable = useQuery(canReadBackup, []).value === true;
  const [typed, setTyped] = useState(String(retainedFrom - 1));
  const [shown, setShown] = useState<number | null>(null);
  const revision = parseRevision(typed);
  const read = (at: number | null): void => {
    setTyped(String(at));
    setShown(at);
  };
  if (!isReadable) return null;
  return (
    <Card title="Earlier values">
      <div class="stack">
        <p>
          A member can read compacted values from the continuous backup, which can take minutes.
        </p>
        <Field label="At revision" inputMode="numeric" value={typed} onInput={setTyped} />
        <div class="actions">
          <button type="button" disabled={revision === null} onClick={() => read(revision)}>
            Read the backup
          </button>
        </div>
        {shown !== null && shown === revision && (
          <Version name={name} revision={shown} onRead={read} onRestore={onRestore} />
        )}
      </div>
    </Card>
  );
}

async function canReadBackup(client: Client): Promise<boolean> {
  const request = { metrics: ['conclave_archive_state' satisfies SeriesName] };
  const { callerIsAdmin, metrics } = await client.request(InsightService.report, request);
  return callerIsAdmin && metrics !== '';
}

interface VersionProps extends Omit<BackupVersionsProps, 'retainedFrom'> {
  readonly revision: number;
  readonly onRead: (revision: number) => void;
}

function Version({ name, revision, onRead, onRestore }: VersionProps): VNode {
  const query = useQuery(
    async (client, signal) => ({ kv: await archivedKey(client, { key: name, revision }, signal) }),
    [revision],
  );
  return (
    <QueryView query={query}>
      {({ kv }) =>
        kv === null ? (
          <p>The key did not exist at revision {countText(revision)}.</p>
        ) : (
          <>
            <p>Written at revision {countText(kv.modRevision)}:</p>
            <ValueDiff before={null} after={kv.value} />
            <div class="actions">
              <button type="button" onClick={() => onRestore(kv)}>
                Restore this value
              </button>
              {kv.version > 1 && (
                <button type="button" onClick={() => onRead(kv.modRevision - 1)}>
                  Read the previous value
                </button>
              )}
            </div>
          </>
        )
      }
    </QueryView>
  );
}

/** The Backups page: the continuous backup, its restorable ranges, and the backup files. */
import { continuousBackup } from '@conclave/diagnostics';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Field, parseRevision } from '../components/controls.js';
import { Card, Page } from '../components/layout.js';
import { QueryView } from '../components/query-view.js';
import { RollbackButton } from '../history/rollback-dialog.js';
import { fieldToParam } from '../key-param.js';
import { type ClusterSnapshot, POLL_INTERVAL_MS } from '../overview/cluster-snapshot.js';
import { fetchSnapshot } from '../overview/requests.js';
import { useQuery } from '../query.js';
import { BackupsCard } from './backups-card.js';
import { ContinuousBackupCard } from './continuous-backup.js';
import { RestorableRanges } from './restorable-ranges.js';

export function BackupsPage(): VNode {
  const snapshot = useQuery(fetchSnapshot, [], POLL_INTERVAL_MS);
  return (
    <Page title="Backups">
      <QueryView query={snapshot}>{(value) => <Cards of={value} />}</QueryView>
    </Page>
  );
}

function Cards({ of: snapshot }: { readonly of: ClusterSnapshot }): VNode {
  const { members, nowMs } = snapshot.cluster;
  const continuous = continuousBackup(members);
  const source = members.find((one) => continuousBackup([one]) !== null);
  return (
    <>
      {continuous !== null && <ContinuousBackupCard of={continuous} nowMs={nowMs} />}
      {source !== undefined && snapshot.isAdmin && (
        <>
          <RestorableRanges memberID={source.member.ID} />
          <RollbackCard />
        </>
      )}
      <BackupsCard
        members={members.map(({ member }) => member)}
        isAdmin={snapshot.isAdmin}
        isContinuous={continuous !== null}
      />
    </>
  );
}

function RollbackCard(): VNode {
  const [prefix, setPrefix] = useState('');
  const [revision, setRevision] = useState('');
  return (
    <Card title="Roll back a prefix">
      <div class="stack">
        <Field label="Key prefix" value={prefix} onInput={setPrefix} />
        <Field
          label="Revision"
          inputMode="numeric"
          hint="The History page shows when each revision was written."
          value={revision}
          onInput={setRevision}
        />
        <RollbackButton at={fieldToParam(prefix)} revision={parseRevision(revision)} />
      </div>
    </Card>
  );
}

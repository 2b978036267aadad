/** The backups that members keep: taken, read through, downloaded; and how one becomes a cluster again. */
import { nameOf } from '@conclave/diagnostics';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { hexId, shownText } from '@conclave/base';
import { ClientError, type Client } from '@conclave/sdk';
import { InsightService, type Member } from '@conclave/wire';
import { failureOf, useAsked } from '../asked.js';
import { Select } from '../parts/controls.js';
import { Failure, Shown } from '../parts/failure.js';
import { Card, Notice, Tag } from '../parts/layout.js';
import { agoText, bytesText, countOf, countText, spanText, timeText } from '../parts/units.js';
import { session } from '../session.js';
import {
  type BackupRow,
  type Kept,
  type Schedule,
  type Work,
  backupRows,
  keptBy,
  scheduleOf,
  underWay,
} from './backup-rows.js';
import { download, startDownload } from './download.js';
import { backupPieces } from './pieces.js';
import { HowToRestore } from './restoring.js';
import { DownloadLine, Progress, SaveNow } from './saving.js';

const LOOK_MS = 2_000;
const ASK_MS = 4_000;
/** Before somebody wants to see them all. */
const ROWS_SHOWN = 5;

interface CardProps {
  readonly members: readonly Member[];
  /** Backups are for those alone who may see everything. */
  readonly isAdmin: boolean;
}

export function BackupsCard({ members, isAdmin }: CardProps): VNode {
  const everyMs = isAdmin ? LOOK_MS : 0;
  const ids = members.map(({ ID }) => hexId(ID)).join();
  const kept = useAsked((client, signal) => askBackups(client, signal, members), [ids], everyMs);
  const [failure, setFailure] = useState<ClientError | null>(null);
  /** What is begun here shows in the next answer. */
  const begin = (ask: (client: Client) => Promise<unknown>): void => {
    const { value: now } = session;
    if (now.type !== 'open') return;
    setFailure(null);
    ask(now.client).then(kept.again, (error: unknown) => setFailure(failureOf(error)));
  };
  return (
    <Card title="Backups" actions={isAdmin && <SaveNow />}>
      {failure !== null && <Failure of={failure} />}
      <DownloadLine />
      <Shown of={kept}>{(value) => <Backups of={value} members={members} begin={begin} />}</Shown>
    </Card>
  );
}

async function askBackups(
  client: Client,
  signal: AbortSignal,
  members: readonly Member[],
): Promise<readonly Kept[]> {
  return Promise.all(
    members.map(async (member) => {
      try {
        const about = { memberID: member.ID };
        const options = { signal, timeoutMs: ASK_MS };
        const answer = await client.request(InsightService.backups, about, options);
        return { member, answer };
      } catch (error) {
        // Who may not ask one may ask none.
        if (!(error instanceof ClientError) || error.code === 'permission-denied') throw error;
        return { member, answer: error };
      }
    }),
  );
}

interface BackupsProps {
  readonly of: readonly Kept[];
  readonly members: readonly Member[];
  readonly begin: (ask: (client: Client) => Promise<unknown>) => void;
}

function Backups({ of, members, begin }: BackupsProps): VNode {
  const [isWhole, setWhole] = useState(false);
  const schedule = scheduleOf(of);
  if (schedule === null) return <NoDirectory members={members} />;
  const rows = backupRows(of);
  const taking = underWay(of, 'taking');
  const checking = underWay(of, 'checking');
  return (
    <>
      <div class="backup-head">
        <p class="muted">{scheduleText(schedule)}</p>
        <TakeOne schedule={schedule} isTaking={taking.length > 0} begin={begin} />
      </div>
      <Faults of={of} />
      <ul class="safety-rows">
        {taking.map(({ member, work }) => (
          <li key={`taking ${member.ID}`}>
            <p>Backup in progress on {nameOf({ member })}…</p>
            <Progress label="Backup progress" {...work} />
          </li>
        ))}
        {(isWhole ? rows : rows.slice(0, ROWS_SHOWN)).map((row) => (
          <Row key={row.name} of={row} checking={checking} begin={begin} />
        ))}
      </ul>
      {rows.length === 0 && taking.length === 0 && <p>No backups yet.</p>}
      {rows.length > ROWS_SHOWN && !isWhole && (
        <button class="plain" onClick={() => setWhole(true)}>
          Show all {countText(rows.length)}
        </button>
      )}
      <HowToRestore file={rows[0]?.name ?? 'FILE'} members={members} />
    </>
  );
}

function scheduleText({ keepers, without, intervalMs, retention }: Schedule): string {
  const every = spanText(intervalMs).replace(/^1 /, '');
  const who = keepers.length === 1 ? `While ${namesOf(keepers)} is the leader, it` : 'The leader';
  const kept = `Retention: ${countOf(retention, 'backup')}.`;
  const none = without.length === 0 ? '' : ` Backups are not configured on ${namesOf(without)}.`;
  return `${who} takes a backup every ${every}. ${kept}${none}`;
}

function namesOf(members: readonly Member[]): string {
  return members.map((member) => nameOf({ member })).join(', ');
}

function Faults({ of }: { readonly of: readonly Kept[] }): VNode {
  const failed = of.flatMap((one) => {
    const answer = keptBy(one);
    return answer === null || answer.fault === '' ? [] : [{ member: one.member, answer }];
  });
  return (
    <>
      {failed.map(({ member, answer }) => (
        <Notice
          key={member.ID}
          tone="bad"
          title={`The last backup on ${nameOf({ member })} failed ${agoText(answer.faultMs)}`}
        >
          {shownText(answer.fault)}
        </Notice>
      ))}
    </>
  );
}

function TakeOne({
  schedule: { keepers },
  isTaking,
  begin,
}: {
  readonly schedule: Schedule;
  readonly isTaking: boolean;
  readonly begin: BackupsProps['begin'];
}): VNode {
  const [chosen, setChosen] = useState('');
  const member = keepers.find(({ ID }) => hexId(ID) === chosen) ?? keepers[0];
  return (
    <div class="actions">
      {keepers.length > 1 && (
        <Select
          label="Member to back up"
          value={member === undefined ? '' : hexId(member.ID)}
          of={keepers.map((one) => [hexId(one.ID), nameOf({ member: one })])}
          onChange={setChosen}
        />
      )}
      <button
        disabled={isTaking || member === undefined}
        onClick={() => {
          const about = { memberID: member?.ID ?? 0n };
          begin((client) => client.request(InsightService.takeBackup, about));
        }}
      >
        Back up now
      </button>
    </div>
  );
}

interface RowProps {
  readonly of: BackupRow;
  readonly checking: readonly Work[];
  readonly begin: BackupsProps['begin'];
}

function Row({ of, checking, begin }: RowProps): VNode {
  const [holder] = of.at;
  const about = { memberID: holder?.ID ?? 0n, name: of.name };
  const work = checking.find((one) => one.work.name === of.name)?.work;
  const isComing = download.value?.state === 'coming';
  const when = agoText(of.timeMs);
  return (
    <li>
      <div>
        <h3>
          <time dateTime={new Date(of.timeMs).toISOString()} title={timeText(of.timeMs)}>
            {when}
          </time>{' '}
          <Found of={of} />
        </h3>
        <p class="muted">
          Revision {countText(of.revision)} · {bytesText(of.bytes)} on {namesOf(of.at)}
        </p>
      </div>
      {work !== undefined && <Progress label="Verification progress" {...work} />}
      <div class="actions">
        <button
          class="small"
          aria-label={`Verify the backup from ${when}`}
          disabled={checking.length > 0}
          onClick={() => begin((client) => client.request(InsightService.checkBackup, about))}
        >
          Verify
        </button>
        <button
          class="small"
          aria-label={`Download the backup from ${when}`}
          disabled={isComing}
          onClick={() => {
            const { value: now } = session;
            if (now.type !== 'open') return;
            void startDownload(of.name, (signal) => backupPieces(now.client, about, signal));
          }}
        >
          Download
        </button>
      </div>
    </li>
  );
}

function Found({ of: { check } }: { readonly of: BackupRow }): VNode | null {
  if (check === null) return null;
  if (check.fault !== '') return <Tag tone="bad">corrupt: {shownText(check.fault)}</Tag>;
  const title = `Verified ${agoText(check.timeMs)}: ${countOf(check.versions, 'key version')}`;
  return (
    <span title={title}>
      <Tag tone="good">verified</Tag>
    </span>
  );
}

function NoDirectory({ members }: { readonly members: readonly Member[] }): VNode {
  return (
    <>
      <Notice tone="warn" title="Scheduled backups are not configured">
        Start the members with <code>--backup-dir DIR</code>. By default, the leader then takes a
        backup every hour.
      </Notice>
      <HowToRestore file="FILE" members={members} />
    </>
  );
}

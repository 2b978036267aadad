/** Lists, takes, verifies and downloads backups, and explains how to restore one. */
import { escapeText, hexId } from '@conclave/base';
import {
  ACCESS_RETURNS,
  RESTART_CLIENTS,
  memberDisplayName,
  restoreBackup,
} from '@conclave/diagnostics';
import type { Client, ClientError } from '@conclave/sdk';
import { InsightService, type Member } from '@conclave/wire';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { Select } from '../components/controls.js';
import { Card, Notice, Tag } from '../components/layout.js';
import { ErrorNotice, QueryView } from '../components/query-view.js';
import { agoText, countOf, countText, formatBytes, spanText, timeText } from '../format/units.js';
import { toClientError, useQuery } from '../query.js';
import { errorMessage, requireClient } from '../login-session.js';
import { backupChunks } from './backup-chunks.js';
import {
  type BackupRow,
  type BackupSchedule,
  type BackupTask,
  type MemberBackups,
  backupRows,
  backupSchedule,
  configuredBackups,
  lastUsableBackup,
  tasksInProgress,
  unlistedMembers,
} from './backup-rows.js';
import {
  DownloadSnapshotButton,
  DownloadStatus,
  Progress,
  download,
  startDownload,
} from './download.js';
import { Procedure } from '../components/procedure.js';
import { fetchBackups } from './requests.js';

const POLL_INTERVAL_MS = 2_000;
/** The rest are shown on request. */
const ROWS_SHOWN = 5;

interface CardProps {
  readonly members: readonly Member[];
  /** Only administrators may access backups. */
  readonly isAdmin: boolean;
  /** The cluster has a continuous backup, so it does not need a backup directory. */
  readonly isContinuous: boolean;
}

export function BackupsCard({ members, isAdmin, isContinuous }: CardProps): VNode {
  const intervalMs = isAdmin ? POLL_INTERVAL_MS : 0;
  const ids = members.map(({ ID }) => hexId(ID)).join();
  const listings = useQuery(
    (client, signal) => fetchBackups(client, signal, members),
    [ids],
    intervalMs,
  );
  const [failure, setFailure] = useState<ClientError | null>(null);
  /** Starts an operation, whose progress appears in the next poll. */
  const start = (send: (client: Client) => Promise<unknown>): void => {
    setFailure(null);
    send(requireClient()).then(listings.refresh, (error: unknown) =>
      setFailure(toClientError(error)),
    );
  };
  return (
    <Card title="Backup files" actions={isAdmin && <DownloadSnapshotButton />}>
      {failure !== null && <ErrorNotice error={failure} />}
      <DownloadStatus />
      <QueryView query={listings}>
        {(value) => (
          <>
            <UnlistedMembers of={value} />
            <Backups of={value} isContinuous={isContinuous} start={start} />
          </>
        )}
      </QueryView>
    </Card>
  );
}

function UnlistedMembers({ of }: Pick<BackupsProps, 'of'>): VNode {
  return (
    <>
      {of.map(
        ({ member, response }) =>
          response instanceof Error && (
            <Notice
              key={member.ID}
              tone="warn"
              title={`The backups on ${namesOf([member])} are unknown`}
            >
              {escapeText(errorMessage(response))}
            </Notice>
          ),
      )}
    </>
  );
}

interface BackupsProps extends Pick<CardProps, 'isContinuous'> {
  readonly of: readonly MemberBackups[];
  readonly start: (send: (client: Client) => Promise<unknown>) => void;
}

function Backups({ of, isContinuous, start }: BackupsProps): VNode {
  const [showsAll, setShowAll] = useState(false);
  const schedule = backupSchedule(of);
  const isComplete = unlistedMembers(of).length === 0;
  if (schedule === null) {
    return isComplete ? <NoDirectory isContinuous={isContinuous} /> : <HowToRestore file="FILE" />;
  }
  const rows = backupRows(of);
  const taking = tasksInProgress(of, 'taking');
  const checking = tasksInProgress(of, 'checking');
  return (
    <>
      <div class="backup-head">
        <p class="muted">{scheduleText(schedule)}</p>
        <BackUpNow members={schedule.configured} isTaking={taking.length > 0} start={start} />
      </div>
      <BackupFailures of={of} />
      <ul class="safety-rows">
        {taking.map(({ member, work }) => (
          <li key={`taking ${member.ID}`}>
            <p>Backup in progress on {memberDisplayName({ member })}…</p>
            <Progress label="Backup progress" {...work} />
          </li>
        ))}
        {(showsAll ? rows : rows.slice(0, ROWS_SHOWN)).map((row) => (
          <Row key={row.name} of={row} checking={checking} start={start} />
        ))}
      </ul>
      {rows.length === 0 && taking.length === 0 && isComplete && <p>No backups yet.</p>}
      {rows.length > ROWS_SHOWN && !showsAll && (
        <button class="plain" onClick={() => setShowAll(true)}>
          Show all {countText(rows.length)}
        </button>
      )}
      <OtherBackups of={of} />
      <HowToRestore file={lastUsableBackup(of)?.name ?? 'FILE'} />
    </>
  );
}

function OtherBackups({ of }: Pick<BackupsProps, 'of'>): VNode | null {
  const rows = backupRows(of, 'otherBackups');
  if (rows.length === 0) return null;
  return (
    <details>
      <summary>
        {countOf(rows.length, 'backup')} from before a restore, or of another cluster
      </summary>
      <p>
        These files in <code>--backup-dir</code> have another cluster ID, so this cluster does not
        read or delete them. To restore one, copy it from its member's host.
      </p>
      <ul class="names" tabIndex={0} aria-label="Other backups">
        {rows.map(({ name, bytes, at }) => (
          <li key={name}>
            {name}{' '}
            <span class="muted">
              {formatBytes(bytes)} on {namesOf(at)}
            </span>
          </li>
        ))}
      </ul>
    </details>
  );
}

function scheduleText({ configured, unconfigured, intervalMs, retention }: BackupSchedule): string {
  const every = spanText(intervalMs).replace(/^1 /, '');
  const subject =
    configured.length === 1 ? `While ${namesOf(configured)} is the leader, it` : 'The leader';
  const retentionText = `Retention: ${countOf(retention, 'backup')}.`;
  const none =
    unconfigured.length === 0 ? '' : ` Backups are not configured on ${namesOf(unconfigured)}.`;
  return `${subject} takes a backup every ${every}. ${retentionText}${none}`;
}

function namesOf(members: readonly Member[]): string {
  return members.map((member) => memberDisplayName({ member })).join(', ');
}

function BackupFailures({ of }: { readonly of: readonly MemberBackups[] }): VNode {
  const failed = of.flatMap((one) => {
    const response = configuredBackups(one);
    return response === null || response.fault === '' ? [] : [{ member: one.member, response }];
  });
  return (
    <>
      {failed.map(({ member, response }) => (
        <Notice
          key={member.ID}
          tone="bad"
          title={`The last backup on ${memberDisplayName({ member })} failed ${agoText(response.faultMs)}`}
        >
          {escapeText(response.fault)}
        </Notice>
      ))}
    </>
  );
}

interface BackUpNowProps extends Pick<BackupsProps, 'start'> {
  readonly members: readonly Member[];
  readonly isTaking: boolean;
}

/** `members` have a backup directory. */
function BackUpNow({ members: configured, isTaking, start }: BackUpNowProps): VNode {
  const [selected, setChosen] = useState('');
  const member = configured.find(({ ID }) => hexId(ID) === selected) ?? configured[0];
  return (
    <div class="actions">
      {configured.length > 1 && (
        <Select
          label="Member to back up"
          value={member === undefined ? '' : hexId(member.ID)}
          options={configured.map((one) => [hexId(one.ID), memberDisplayName({ member: one })])}
          onChange={setChosen}
        />
      )}
      <button
        disabled={isTaking || member === undefined}
        onClick={() => {
          const request = { memberID: member?.ID ?? 0n };
          start((client) => client.request(InsightService.takeBackup, request));
        }}
      >
        Back up now
      </button>
    </div>
  );
}

interface RowProps {
  readonly of: BackupRow;
  readonly checking: readonly BackupTask[];
  readonly start: BackupsProps['start'];
}

function Row({ of, checking, start }: RowProps): VNode {
  const [holder] = of.at;
  const request = { memberID: holder?.ID ?? 0n, name: of.name };
  const work = checking.find((one) => one.work.name === of.name)?.work;
  const isDownloading = download.value?.state === 'downloading';
  const when = agoText(of.timeMs);
  return (
    <li>
      <div>
        <h3>
          <time dateTime={new Date(of.timeMs).toISOString()} title={timeText(of.timeMs)}>
            {when}
          </time>{' '}
          <VerificationTag of={of} />
        </h3>
        <p class="muted">
          Revision {countText(of.revision)} · {formatBytes(of.bytes)} on {namesOf(of.at)}
        </p>
      </div>
      {work !== undefined && <Progress label="Verification progress" {...work} />}
      <div class="actions">
        <button
          class="small"
          aria-label={`Verify the backup from ${when}`}
          disabled={checking.length > 0}
          onClick={() => start((client) => client.request(InsightService.checkBackup, request))}
        >
          Verify
        </button>
        <button
          class="small"
          aria-label={`Download the backup from ${when}`}
          disabled={isDownloading}
          onClick={() =>
            void startDownload(of.name, (signal) => backupChunks(requireClient(), request, signal))
          }
        >
          Download
        </button>
      </div>
    </li>
  );
}

function VerificationTag({ of: { check } }: { readonly of: BackupRow }): VNode | null {
  if (check === null) return null;
  if (check.fault !== '') return <Tag tone="bad">corrupt: {escapeText(check.fault)}</Tag>;
  const title = `Verified ${agoText(check.timeMs)}: ${countOf(check.versions, 'key version')}`;
  return (
    <span title={title}>
      <Tag tone="good">verified</Tag>
    </span>
  );
}

function NoDirectory({ isContinuous }: Pick<CardProps, 'isContinuous'>): VNode {
  if (isContinuous) {
    return (
      <p class="muted">
        No member has <code>--backup-dir</code>, so there are no local backup files.
      </p>
    );
  }
  return (
    <>
      <Notice tone="warn" title="Scheduled backups are not configured">
        Start the members with <code>--backup-url URL</code> for a continuous backup, or with{' '}
        <code>--backup-dir DIR</code> for a local backup every hour.
      </Notice>
      <HowToRestore file="FILE" />
    </>
  );
}

/** Shows the commands that restore a backup. */
function HowToRestore({ file }: { readonly file: string }): VNode {
  return (
    <details class="restoring">
      <summary>How to restore a backup</summary>
      <div class="stack">
        <p>
          A restore loses all writes after the backup, and moves each member's data aside. Copy the
          file to every member's host or container first.
        </p>
        <Procedure of={restoreBackup(file)} />
        <p>{ACCESS_RETURNS}</p>
        <p>{RESTART_CLIENTS}</p>
      </div>
    </details>
  );
}

/** The selected key's value and metadata, at the selected revision. */
import { escapeBytes, hexId } from '@conclave/base';
import type { Entry } from '@conclave/sdk';
import { LeaseService } from '@conclave/wire';
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { useWriteButton } from '../../access/own-permissions.js';
import { keySelection } from '../../access/permissions.js';
import { useAuthor } from '../../authors/use-author.js';
import { useTick } from '../../components/hooks.js';
import { Fact, Notice } from '../../components/layout.js';
import { QueryView } from '../../components/query-view.js';
import {
  agoText,
  countOf,
  countText,
  countdownText,
  formatBytes,
  timeText,
} from '../../format/units.js';
import { keyToParam, paramToKey } from '../../key-param.js';
import { lacksLeader } from '../../leader.js';
import { useQuery } from '../../query.js';
import { route, routeHref, routeRevision, updateParams } from '../../route.js';
import { permissionsVersion, useClientEffect } from '../../login-session.js';
import { ChangeLease, CopyOrMoveKey, DeleteKey } from '../changes/key-dialogs.js';
import { EditValue } from '../edit/edit-value.js';
import { beginDraft, drafts } from '../edit/open-drafts.js';
import { ValueView } from './value-view.js';

export function KeyView(): VNode {
  const { key = '' } = route.value.params;
  return (
    <section class="key-view" aria-label="Key details">
      {key === '' ? (
        <p class="card nothing">Select a key to view its value.</p>
      ) : (
        <KeyDetails key={key} param={key} revision={routeRevision()} />
      )}
    </section>
  );
}

interface KeyDetailsProps {
  readonly param: string;
  /** 0 for the latest revision. */
  readonly revision: number;
}

function KeyDetails({ param, revision }: KeyDetailsProps): VNode {
  const key = useMemo(() => paramToKey(param), [param]);
  const query = useQuery(
    async (client, signal) => ({
      entry: await client.kv.get(key, { revision, signal, serializable: lacksLeader.peek() }),
    }),
    [param, revision],
  );
  useKeyWatch(key, revision === 0, query.refresh);
  const draft = revision === 0 ? drafts.value.get(keyToParam(key)) : undefined;
  const entry = query.value?.entry ?? null;
  return (
    <article class="card one">
      <header>
        <a class="back" href={routeHref('keys', { ...route.value.params, key: '' })}>
          All keys
        </a>
        <h2 class="mono">{escapeBytes(key)}</h2>
      </header>
      {revision > 0 && <PastRevisionNotice revision={revision} />}
      {draft !== undefined ? (
        <EditValue key={param} name={key} draft={draft} />
      ) : (
        <>
          {revision === 0 && entry !== null && <KeyActions entry={entry} />}
          <QueryView query={query}>
            {(found) => (found.entry === null ? <Missing /> : <Content entry={found.entry} />)}
          </QueryView>
        </>
      )}
    </article>
  );
}

function Content({ entry }: { readonly entry: Entry }): VNode {
  return (
    <>
      <KeyMetadata entry={entry} />
      <ValueView name={entry.keyBytes} value={entry.value} />
    </>
  );
}

function PastRevisionNotice({ revision }: { readonly revision: number }): VNode {
  return (
    <Notice
      tone="quiet"
      title={`Viewing revision ${countText(revision)}`}
      action={
        <button type="button" class="small" onClick={() => updateParams({ rev: '' })}>
          View latest
        </button>
      }
    />
  );
}

function Missing(): VNode {
  const { key = '' } = route.value.params;
  const isLatest = routeRevision() === 0;
  return (
    <Notice
      tone="quiet"
      title={isLatest ? 'Key not found' : 'The key did not exist at this revision'}
    >
      <a href={routeHref('history', { key })}>View its history</a>
    </Notice>
  );
}

/** Watches the key, and calls `refresh` on every change, and after a compaction or a recovery. */
function useKeyWatch(key: Uint8Array, isLatest: boolean, refresh: () => void): void {
  useClientEffect(
    (client, signal) => {
      if (!isLatest) return;
      // Keep reconnecting for as long as the cluster is unavailable.
      const options = { signal, timeoutMs: Infinity };
      const follow = async (): Promise<void> => {
        // The first result covers a change between the view's read and the start of the watch.
        for await (const _ of client.follow(key, options)) refresh();
      };
      // The query for the value reports errors, such as a denied permission.
      follow().catch(() => undefined);
    },
    [key, isLatest, permissionsVersion.value],
  );
}

/** The actions for the selected key. */
export function KeyActions({ entry }: { readonly entry: Entry }): VNode {
  /** The dialog keeps the entry that it was opened with, even if the key changes. */
  const [dialog, setDialog] = useState<VNode | null>(null);
  const props = { entry, onClose: () => setDialog(null) };
  const writeButtonProps = useWriteButton(keySelection(entry.keyBytes));
  const button = (label: string, opened: VNode, attributes: object = writeButtonProps): VNode => (
    <button type="button" class="small" {...attributes} onClick={() => setDialog(opened)}>
      {label}
    </button>
  );
  return (
    <div class="actions">
      <button
        type="button"
        class="small main"
        {...writeButtonProps}
        onClick={() => beginDraft(entry)}
      >
        Edit
      </button>
      <a
        class="button small"
        href={routeHref('history', { key: keyToParam(entry.keyBytes) })}
        title="View the change history of this key"
      >
        History
      </a>
      {button('Copy', <CopyOrMoveKey verb="Copy" {...props} />, {})}
      {button('Move', <CopyOrMoveKey verb="Move" {...props} />)}
      {button('Lease', <ChangeLease {...props} />)}
      {button('Delete', <DeleteKey {...props} />)}
      {dialog}
    </div>
  );
}

// A key's size, revision, version, author and lease.

const LEASE_REFRESH_MS = 10_000;

export function KeyMetadata({ entry }: { readonly entry: Entry }): VNode {
  const { value, revision, createRevision, version, lease } = entry;
  const key = keyToParam(entry.keyBytes);
  return (
    <dl class="key-facts">
      <Fact name="Value size">
        <span title={countOf(value.length, 'byte')}>{formatBytes(value.length)}</span>
      </Fact>
      <Fact name="Revision">
        <a
          href={routeHref('history', { key })}
          title={`Created at revision ${countText(createRevision)}. Click to view the history.`}
        >
          {countText(revision)}
        </a>
      </Fact>
      <Fact name="Version">{countText(version)}</Fact>
      <LastModified key={revision} entry={entry} />
      {lease !== 0n && (
        <Fact name="Lease">
          <LeaseCountdown id={lease} />
        </Fact>
      )}
    </dl>
  );
}

/** Renders nothing if no member has a record of the change. */
function LastModified({ entry: { keyBytes, revision } }: { readonly entry: Entry }): VNode | null {
  const value = useAuthor(keyBytes, revision);
  if (value === null || value.timeMs === 0) return null;
  const { timeMs, user, address } = value;
  return (
    <Fact name="Modified">
      <span title={`${timeText(timeMs)}${address === '' ? '' : `, from ${address}`}`}>
        {agoText(timeMs)}
        {user !== '' && ` by ${user}`}
      </span>
    </Fact>
  );
}

/** Counts down locally, and polls the TTL to detect renewals. */
function LeaseCountdown({ id }: { readonly id: bigint }): VNode {
  const query = useQuery(
    async (client) => {
      const { TTL } = await client.request(LeaseService.leaseTimeToLive, { ID: id });
      return { endMs: Date.now() + 1_000 * TTL, isExpired: TTL < 0 };
    },
    [id],
    LEASE_REFRESH_MS,
  );
  useTick();
  const { value } = query;
  const name = hexId(id);
  if (value === null) return <code>{name}</code>;
  const leftMs = Math.max(0, value.endMs - Date.now());
  return (
    <span title={`Lease ${name}. The key is deleted when the lease expires.`}>
      {value.isExpired ? 'expired' : `${countdownText(leftMs / 1_000)} left`}
    </span>
  );
}

/** The selected key's value and metadata, at the selected revision. */
import type { VNode } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { escapeBytes } from '@conclave/base';
import type { Entry } from '@conclave/sdk';
import { useQuery } from '../../query.js';
import { keyToParam, paramToKey } from '../../key-param.js';
import { QueryView } from '../../components/query-view.js';
import { Notice } from '../../components/layout.js';
import { countText } from '../../format/units.js';
import { updateParams, route, routeHref, routeRevision } from '../../route.js';
import { currentClient } from '../../session.js';
import { drafts } from '../edit/open-drafts.js';
import { EditValue } from '../edit/edit-value.js';
import { KeyActions } from './key-actions.js';
import { KeyMetadata } from './key-metadata.js';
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
    async (client, signal) => ({ entry: await client.kv.get(key, { revision, signal }) }),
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

/** Watches the key, and calls `refresh` on every change. */
function useKeyWatch(key: Uint8Array, isLatest: boolean, refresh: () => void): void {
  const client = currentClient();
  useEffect(() => {
    if (client === null || !isLatest) return undefined;
    const end = new AbortController();
    // Keep reconnecting for as long as the cluster is unavailable.
    const options = { signal: end.signal, timeoutMs: Infinity };
    const follow = async (): Promise<void> => {
      const watch = client.watch(key, options);
      // The key may have changed between the first read and the start of the watch.
      await watch.started;
      refresh();
      for await (const _ of watch) refresh();
    };
    // The query for the value reports errors, such as a denied permission.
    follow().catch(() => undefined);
    return () => end.abort();
  }, [client, key, isLatest]);
}

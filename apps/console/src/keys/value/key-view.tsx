/** What the chosen key holds: now, or as it was at the revision that one looks at. */
import type { VNode } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { shownBytes } from '@conclave/base';
import type { Entry } from '@conclave/sdk';
import { useAsked } from '../../asked.js';
import { keyToParam, paramToKey } from '../../key-text.js';
import { Shown } from '../../parts/failure.js';
import { Notice } from '../../parts/layout.js';
import { countText } from '../../parts/units.js';
import { goWith, place, placeHref, revisionOfPlace } from '../../place.js';
import { currentClient } from '../../session.js';
import { drafts } from './drafts.js';
import { EditValue } from './edit-value.js';
import { KeyActions } from './key-actions.js';
import { KeyFacts } from './key-facts.js';
import { ValueView } from './value-view.js';

export function KeyView(): VNode {
  const { key = '' } = place.value.params;
  return (
    <section class="key-view" aria-label="Key details">
      {key === '' ? (
        <p class="card nothing">Select a key to view its value.</p>
      ) : (
        <OneKey key={key} param={key} revision={revisionOfPlace()} />
      )}
    </section>
  );
}

interface OneKeyProps {
  readonly param: string;
  /** 0: now. */
  readonly revision: number;
}

function OneKey({ param, revision }: OneKeyProps): VNode {
  const key = useMemo(() => paramToKey(param), [param]);
  const asked = useAsked(
    async (client, signal) => ({ entry: await client.kv.get(key, { revision, signal }) }),
    [param, revision],
  );
  useChanges(key, revision === 0, asked.again);
  const draft = revision === 0 ? drafts.value.get(keyToParam(key)) : undefined;
  const entry = asked.value?.entry ?? null;
  return (
    <article class="card one">
      <header>
        <a class="back" href={placeHref('keys', { ...place.value.params, key: '' })}>
          All keys
        </a>
        <h2 class="mono">{shownBytes(key)}</h2>
      </header>
      {revision > 0 && <AsItWas revision={revision} />}
      {draft !== undefined ? (
        <EditValue key={param} name={key} draft={draft} />
      ) : (
        <>
          {revision === 0 && entry !== null && <KeyActions entry={entry} />}
          <Shown of={asked}>
            {(found) => (found.entry === null ? <Missing /> : <Content entry={found.entry} />)}
          </Shown>
        </>
      )}
    </article>
  );
}

function Content({ entry }: { readonly entry: Entry }): VNode {
  return (
    <>
      <KeyFacts entry={entry} />
      <ValueView name={entry.keyBytes} value={entry.value} />
    </>
  );
}

function AsItWas({ revision }: { readonly revision: number }): VNode {
  return (
    <Notice
      tone="quiet"
      title={`Viewing revision ${countText(revision)}`}
      action={
        <button type="button" class="small" onClick={() => goWith({ rev: '' })}>
          View latest
        </button>
      }
    />
  );
}

function Missing(): VNode {
  const { key = '' } = place.value.params;
  const isNow = revisionOfPlace() === 0;
  return (
    <Notice tone="quiet" title={isNow ? 'Key not found' : 'The key did not exist at this revision'}>
      <a href={placeHref('history', { key })}>View its history</a>
    </Notice>
  );
}

/** Looks again as soon as somebody changes the key. */
function useChanges(key: Uint8Array, isNow: boolean, again: () => void): void {
  const client = currentClient();
  useEffect(() => {
    if (client === null || !isNow) return undefined;
    const end = new AbortController();
    // However long the cluster is away.
    const options = { signal: end.signal, timeoutMs: Infinity };
    const follow = async (): Promise<void> => {
      for await (const _ of client.watch(key, options)) again();
    };
    // Who may not read the key is told so in the place of its value.
    follow().catch(() => undefined);
    return () => end.abort();
  }, [client, key, isNow]);
}

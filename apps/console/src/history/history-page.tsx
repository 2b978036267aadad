/** The History page, for one key or for a prefix. */
import type { VNode } from 'preact';
import { escapeBytes } from '@conclave/base';
import { OwnPermissionsProvider } from '../access/own-permissions.js';
import { fieldToParam, paramToKey } from '../key-param.js';
import { Page } from '../components/layout.js';
import { TimeBar } from '../components/time-bar.js';
import { parentFolder, navigate, route, routeHref, routeRevision } from '../route.js';
import { Comparison } from './comparison.js';
import { KeyHistory } from './key-history.js';
import { formText } from '../components/form-text.js';

export function HistoryPage(): VNode {
  const { at = '', key = '' } = route.value.params;
  return key === '' ? <PrefixHistoryPage at={at} /> : <KeyHistoryPage name={key} />;
}

function KeyHistoryPage({ name }: { readonly name: string }): VNode {
  const key = paramToKey(name);
  return (
    <Page
      title="History"
      description={
        <a href={routeHref('keys', { at: parentFolder(name), key: name })}>
          <code class="key">{escapeBytes(key)}</code>
        </a>
      }
      actions={
        <a class="button" href={routeHref('history', { at: parentFolder(name) })}>
          View changes in this folder
        </a>
      }
    >
      <OwnPermissionsProvider>
        <KeyHistory key={name} name={key} />
      </OwnPermissionsProvider>
    </Page>
  );
}

function PrefixHistoryPage({ at }: { readonly at: string }): VNode {
  const revision = routeRevision();
  const rev = revision === 0 ? '' : String(revision);
  return (
    <Page
      title="History"
      description="View the change history of a key, or compare two revisions."
      actions={
        <a class="button" href={routeHref('keys', { at, rev })}>
          {revision === 0 ? 'Browse keys' : 'Browse keys at this revision'}
        </a>
      }
    >
      <form
        class="card row question"
        onSubmit={(event) => {
          event.preventDefault();
          const key = formText(event.currentTarget, 'key');
          if (key !== '') navigate('history', { key: fieldToParam(key) });
        }}
      >
        <label class="grow">
          Key
          <input name="key" placeholder="app/config" autoComplete="off" />
        </label>
        <button>View history</button>
      </form>
      <TimeBar />
      <OwnPermissionsProvider>
        <Comparison />
      </OwnPermissionsProvider>
    </Page>
  );
}

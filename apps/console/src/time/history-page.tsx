/** What was: of one key, or of all below a prefix. */
import type { VNode } from 'preact';
import { shownBytes } from '@conclave/base';
import { OwnRights } from '../access/own-rights.js';
import { fieldToParam, paramToKey } from '../key-text.js';
import { Page } from '../parts/layout.js';
import { TimeBar } from '../parts/time-bar.js';
import { folderOf, go, place, placeHref, revisionOfPlace } from '../place.js';
import { Comparison } from './comparison.js';
import { KeyHistory } from './key-history.js';
import { textIn } from '../parts/text-in.js';

export function HistoryPage(): VNode {
  const { at = '', key = '' } = place.value.params;
  return key === '' ? <All at={at} /> : <OfKey name={key} />;
}

function OfKey({ name }: { readonly name: string }): VNode {
  const key = paramToKey(name);
  return (
    <Page
      title="History"
      about={
        <a href={placeHref('keys', { at: folderOf(name), key: name })}>
          <code class="key">{shownBytes(key)}</code>
        </a>
      }
      actions={
        <a class="button" href={placeHref('history', { at: folderOf(name) })}>
          View changes in this folder
        </a>
      }
    >
      <OwnRights>
        <KeyHistory key={name} name={key} />
      </OwnRights>
    </Page>
  );
}

function All({ at }: { readonly at: string }): VNode {
  const revision = revisionOfPlace();
  const rev = revision === 0 ? '' : String(revision);
  return (
    <Page
      title="History"
      about="View the change history of a key, or compare two revisions."
      actions={
        <a class="button" href={placeHref('keys', { at, rev })}>
          {revision === 0 ? 'Browse keys' : 'Browse keys at this revision'}
        </a>
      }
    >
      <form
        class="card row question"
        onSubmit={(event) => {
          event.preventDefault();
          const key = textIn(event.currentTarget, 'key');
          if (key !== '') go('history', { key: fieldToParam(key) });
        }}
      >
        <label class="grow">
          Key
          <input name="key" placeholder="app/config" autoComplete="off" />
        </label>
        <button>View history</button>
      </form>
      <TimeBar />
      <Comparison />
    </Page>
  );
}

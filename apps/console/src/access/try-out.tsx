/** "May ann read app/x?": answered while one types, with the reason. */
import type { VNode } from 'preact';
import { fieldToParam, paramToField, paramToKey } from '../key-text.js';
import { Checkbox } from '../parts/controls.js';
import { Card } from '../parts/layout.js';
import { goWith, place } from '../place.js';
import { useDesk } from './parts.js';
import { keysBelow, oneKey } from './range-words.js';
import { type Deed, type Verdict, verdictOf } from './rights.js';

/** A browser shows no more of them well. */
const NAMES_MAX = 500;

export function TryOut(): VNode {
  const { state, me } = useDesk();
  const { params } = place.value;
  // As everywhere: `key` is one key, `at` all that begin with it.
  const { at = '', key = at, may = 'read', user = '', who = user || me } = params;
  const isBelow = at !== '';
  const bytes = paramToKey(key);
  const deed: Deed = may === 'write' ? 'write' : 'read';
  const ask = (param: string, below: boolean): void => {
    goWith(below ? { at: param, key: '' } : { key: param, at: '' }, 'replace');
  };
  const isAsked = who !== '' && bytes.length > 0;
  const verdict = isAsked
    ? verdictOf(state, who, deed, isBelow ? keysBelow(bytes) : oneKey(bytes))
    : null;
  return (
    <Card title="Check permissions">
      <form class="try" onSubmit={(event) => event.preventDefault()}>
        <span>Can</span>
        <input
          aria-label="User"
          placeholder="user"
          list="access-users"
          autocomplete="off"
          autocapitalize="none"
          value={who}
          disabled={!state.isWhole}
          onInput={({ currentTarget }) => goWith({ who: currentTarget.value }, 'replace')}
        />
        <datalist id="access-users">
          {state.users.slice(0, NAMES_MAX).map(({ name }) => (
            <option key={name} value={name} />
          ))}
        </datalist>
        <select
          aria-label="Operation"
          value={deed}
          onChange={({ currentTarget }) => goWith({ may: currentTarget.value }, 'replace')}
        >
          <option value="read">read</option>
          <option value="write">write</option>
        </select>
        <input
          class="mono key"
          aria-label="Key"
          placeholder="app/x"
          autocomplete="off"
          autocapitalize="none"
          spellcheck={false}
          value={paramToField(key)}
          onInput={({ currentTarget: { value } }) => ask(fieldToParam(value, key), isBelow)}
        />
        <Checkbox checked={isBelow} disabled={key === ''} onChange={(checked) => ask(key, checked)}>
          Treat as prefix
        </Checkbox>
      </form>
      {verdict === null ? (
        <p class="verdict muted">{who === '' ? 'Enter a user and a key.' : 'Enter a key.'}</p>
      ) : (
        <Answer of={verdict} isOn={state.enabled} />
      )}
    </Card>
  );
}

function Answer({ of, isOn }: { readonly of: Verdict; readonly isOn: boolean }): VNode {
  return (
    <p class="verdict" role="status">
      <strong class={of.isAllowed ? 'good-text' : 'bad-text'}>
        {of.isAllowed ? 'Allowed' : 'Denied'}
      </strong>
      : {of.reason}.
      {!isOn && (
        <span class="muted"> Permissions are not enforced while authentication is disabled.</span>
      )}
    </p>
  );
}

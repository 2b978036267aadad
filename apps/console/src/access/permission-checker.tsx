/** Checks a permission ("Can ann read app/x?") as the user types, and explains the result. */
import type { VNode } from 'preact';
import { fieldToParam, paramToField, paramToKey } from '../key-param.js';
import { Checkbox, Select } from '../components/controls.js';
import { Card } from '../components/layout.js';
import { updateParams, route } from '../route.js';
import { useAccess } from './shared.js';
import { prefixSelection, keySelection } from './key-ranges.js';
import { type KeyOperation, type PermissionDecision, checkPermission } from './permissions.js';

/** Browsers handle longer suggestion lists poorly. */
const NAMES_MAX = 500;

export function PermissionChecker(): VNode {
  const { state, me } = useAccess();
  const { params } = route.value;
  // As on other pages, `key` is a single key and `at` is a prefix.
  const { at = '', key = at, may = 'read', user = '', who = user || me } = params;
  const isPrefix = at !== '';
  const bytes = paramToKey(key);
  const operation: KeyOperation = may === 'write' ? 'write' : 'read';
  const setKey = (param: string, asPrefix: boolean): void => {
    updateParams(asPrefix ? { at: param, key: '' } : { key: param, at: '' }, 'replace');
  };
  const hasInput = who !== '' && bytes.length > 0;
  const range = isPrefix ? prefixSelection(bytes) : keySelection(bytes);
  const decision = hasInput ? checkPermission(state, who, operation, range) : null;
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
          disabled={!state.isComplete}
          onInput={({ currentTarget }) => updateParams({ who: currentTarget.value }, 'replace')}
        />
        <datalist id="access-users">
          {state.users.slice(0, NAMES_MAX).map(({ name }) => (
            <option key={name} value={name} />
          ))}
        </datalist>
        <Select
          label="Operation"
          value={operation}
          options={[
            ['read', 'read'],
            ['write', 'write'],
          ]}
          onChange={(value) => updateParams({ may: value }, 'replace')}
        />
        <input
          class="mono key"
          aria-label="Key"
          placeholder="app/x"
          autocomplete="off"
          autocapitalize="none"
          spellcheck={false}
          value={paramToField(key)}
          onInput={({ currentTarget: { value } }) => setKey(fieldToParam(value, key), isPrefix)}
        />
        <Checkbox
          checked={isPrefix}
          disabled={key === ''}
          onChange={(checked) => setKey(key, checked)}
        >
          Treat as prefix
        </Checkbox>
      </form>
      {decision === null ? (
        <p class="verdict muted">{who === '' ? 'Enter a user and a key.' : 'Enter a key.'}</p>
      ) : (
        <Decision of={decision} isAuthEnabled={state.enabled} />
      )}
    </Card>
  );
}

function Decision({
  of,
  isAuthEnabled,
}: {
  readonly of: PermissionDecision;
  readonly isAuthEnabled: boolean;
}): VNode {
  return (
    <p class="verdict" role="status">
      <strong class={of.isAllowed ? 'good-text' : 'bad-text'}>
        {of.isAllowed ? 'Allowed' : 'Denied'}
      </strong>
      : {of.reason}.
      {!isAuthEnabled && (
        <span class="muted"> Permissions are not enforced while authentication is disabled.</span>
      )}
    </p>
  );
}

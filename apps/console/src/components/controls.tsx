/** Form controls, which pass their new value instead of an event to their callbacks, and form helpers. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { route, routeHref, updateParams } from '../route.js';
import { useCommitOnClick } from './commit-on-click.js';
import { useDebounced } from './hooks.js';

export interface SelectProps<T extends string> {
  readonly value: T;
  readonly options: readonly (readonly [value: T, text: string])[];
  readonly onChange: (value: T) => void;
  /** The accessible name. Required unless the control is inside a `<label>`. */
  readonly label?: string;
}

export function Select<T extends string>({
  value,
  options,
  onChange,
  label,
}: SelectProps<T>): VNode {
  return (
    <select
      aria-label={label}
      value={value}
      onChange={({ currentTarget }) => onChange(currentTarget.value as T)}
    >
      {options.map(([option, text]) => (
        <option key={option} value={option}>
          {text}
        </option>
      ))}
    </select>
  );
}

interface CheckboxProps {
  readonly checked: boolean;
  readonly onChange: (checked: boolean) => void;
  readonly disabled?: boolean;
  readonly children: string;
}

export function Checkbox({ onChange, children, ...rest }: CheckboxProps): VNode {
  return (
    <label class="check">
      <input
        type="checkbox"
        {...rest}
        onChange={(event) => onChange(event.currentTarget.checked)}
      />
      {children}
    </label>
  );
}

export function LabeledSelect<T extends string>({
  label,
  ...props
}: Required<SelectProps<T>>): VNode {
  return (
    <label>
      {' '}
      {label} <Select {...props} />
    </label>
  );
}

interface FieldProps {
  readonly label: string;
  readonly value: string;
  readonly onInput: (value: string) => void;
  readonly isSecret?: boolean;
  /** Shown below the input. */
  readonly hint?: string;
  readonly name?: string;
  readonly class?: string;
  readonly placeholder?: string;
  readonly inputMode?: 'numeric' | 'url';
  readonly required?: boolean;
  readonly autofocus?: boolean;
}

/** A labeled input, with the browser's automatic corrections disabled. */
export function Field({ label, onInput, isSecret = false, hint, ...rest }: FieldProps): VNode {
  const all = {
    ...rest,
    autocapitalize: 'none',
    spellcheck: false,
    onInput: (event: { readonly currentTarget: HTMLInputElement }) =>
      onInput(event.currentTarget.value),
  } as const;
  return (
    <label>
      {label}
      {isSecret ? (
        <input type="password" autocomplete="new-password" {...all} />
      ) : (
        <input autocomplete="off" {...all} />
      )}
      {hint !== undefined && <span class="muted">{hint}</span>}
    </label>
  );
}

// An input that commits its value on blur or Enter. Uncommitted text survives rendering, but not
// navigation.

interface CommitInputProps {
  readonly type: 'search' | 'number';
  readonly value: string;
  readonly onCommit: (text: string) => void;
  readonly placeholder?: string;
  /** Only for number inputs. */
  readonly min?: number;
  readonly max?: number;
}

export function CommitInput({ type, value, onCommit, ...rest }: CommitInputProps): VNode {
  const [typed, setTyped] = useState<string | null>(null);
  const href = currentHref();
  useEffect(() => setTyped(null), [href]);
  useCommitOnClick(typed !== null);
  // `value` may change during an edit, as the newest revision does.
  const before = useRef(value);
  if (typed === null) before.current = value;
  const commit = (isExplicit = false): void => {
    // The browser also fires `blur` when a navigation removes the field.
    if (typed === null || currentHref() !== href) return;
    setTyped(null);
    if (isExplicit || typed !== before.current) onCommit(typed);
  };
  const all = {
    ...rest,
    value: typed ?? value,
    onInput: (event: { readonly currentTarget: HTMLInputElement }) => {
      setTyped(event.currentTarget.value);
    },
    onChange: () => commit(),
    // The browser omits `change` if the text is the same as before the first edit.
    onBlur: () => commit(),
    onKeyDown: (event: KeyboardEvent) => {
      if (event.key === 'Enter' && !event.isComposing) commit(true);
    },
  };
  if (type === 'number') return <input type="number" {...all} />;
  return <input type="search" autocapitalize="none" spellcheck={false} {...all} />;
}

function currentHref(): string {
  return routeHref(route.value.page, route.value.params);
}

// A debounced search field, bound to the `find` URL parameter.

const DEBOUNCE_MS = 250;

export function SearchField({ label }: { readonly label: string }): VNode {
  const [typed, setTyped] = useDebounced(DEBOUNCE_MS, (find: string) =>
    updateParams({ find }, 'replace'),
  );
  return (
    <input
      type="search"
      class="find"
      aria-label={label}
      placeholder={label}
      value={typed ?? route.value.params['find'] ?? ''}
      onInput={({ currentTarget }) => setTyped(currentTarget.value)}
    />
  );
}

/** Returns the value of the form field `name`. */
export function formText(form: HTMLFormElement, name: string): string {
  const value = new FormData(form).get(name);
  return typeof value === 'string' ? value : '';
}

/** Returns null unless the text is a positive integer. */
export function parseRevision(text: string): number | null {
  return /^[1-9]\d{0,14}$/.test(text.trim()) ? Number(text) : null;
}

/** Reports whether a keyboard event comes from a form field or the editor. */
export function isTyping(event: Event): boolean {
  // The editor is in a shadow root, so `event.target` would be its host element.
  const [target] = event.composedPath();
  return (
    target instanceof HTMLElement &&
    (target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName))
  );
}

/** Form controls that pass their new value, instead of an event, to `onChange`. */
import type { VNode } from 'preact';

export interface SelectProps<T extends string> {
  readonly value: T;
  readonly of: readonly (readonly [value: T, text: string])[];
  readonly onChange: (value: T) => void;
  /** The accessible name. Required unless the control is inside a `<label>`. */
  readonly label?: string;
}

export function Select<T extends string>({ value, of, onChange, label }: SelectProps<T>): VNode {
  return (
    <select
      aria-label={label}
      value={value}
      onChange={({ currentTarget }) => onChange(currentTarget.value as T)}
    >
      {of.map(([option, text]) => (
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
